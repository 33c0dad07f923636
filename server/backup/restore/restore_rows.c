/* restore_rows.c: checks and converts the rows of a backup, and writes them in a transaction. */
#include "server/backup/restore/restore_rows.h"

#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/physical.h"
#include "server/session/row_id.h"
#include "storage/kv_row.h"
#include "storage/kv_schema.h"

enum { VALUES_AT_ONCE = 65536 };

int restore_rows_fail(storage_id saved_id, const char *what, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "rows of physical table %llu in the backup %s",
                   (unsigned long long)saved_id, what);
}

static void find_oid_columns(struct restore_target *t)
{
    for (uint32_t c = 0; c < t->schema->n_columns; c++) {
        const struct cat_column *column =
            cat_column_at(t->saved->relation, (int32_t)t->schema->columns[c].id);
        if (!column || column->dropped)
            continue;
        bool is_owner =
            t->saved->namespace_oid == OID_PG_CATALOG && strcmp(column->name, "lomowner") == 0;
        uint32_t type = is_owner ? TYPE_REGROLE : column->type_oid;
        if (!cat_conversion_affects(&t->plan->conversion, type))
            continue;
        if (!t->oid_types)
            t->oid_types = arena_array(t->plan->d->arena, uint32_t, t->schema->n_columns);
        t->oid_types[c] = type;
    }
}

void restore_rows_prepare(struct restore_target *t)
{
    struct ddl *d = t->plan->d;
    struct phys_part *parts;
    uint32_t n = phys_key(t->table->relation, NULL, d->arena, &parts);
    t->schema = t->table->relation->schema;
    if (t->plan->request->scope == RESTORE_DATABASE || restore_plan_joins_database(t->plan))
        find_oid_columns(t);
    struct phys_part *saved;
    uint32_t saved_count = phys_key(t->saved->relation, NULL, d->arena, &saved);
    for (uint32_t k = 0; k < n; k++) {
        if (k < saved_count && !parts[k].collation != !saved[k].collation)
            t->old_layout = t->saved->relation->schema;
        if (parts[k].collation || t->old_layout ||
            (t->oid_types && (cat_type_has_oids(parts[k].type) || type_is_enum(parts[k].type))))
            t->parts = parts;
        if (parts[k].collation && !t->rules)
            t->rules = arena_alloc(d->arena, n * sizeof *t->rules);
        if (parts[k].collation)
            t->rules[k] = collation_key_rules(d->view, parts[k].collation, parts[k].type, d->arena);
    }
}

/* ---- decoding ---- */

static bool decode_key(const struct kv_schema *schema, const struct key_part *parts,
                       const struct history_version *v, struct restore_rows *rows,
                       struct arena *arena)
{
    const uint8_t *at = v->key;
    for (uint32_t k = 0; k < schema->n_key; k++) {
        struct datum value;
        if (!key_decode(&at, v->key + v->key_len, &parts[k], &value, arena))
            return false;
        struct vec *column = &rows->columns[schema->key[k].column];
        if (value.kind == PHYS_INT64 && !value.null)
            ((int64_t *)column->data)[rows->count] = value.u.i64;
        else if (value.kind == PHYS_INT32 && !value.null)
            ((int32_t *)column->data)[rows->count] = value.u.i32;
        else
            vec_put(column, rows->count, &value, arena);
    }
    return at == v->key + v->key_len;
}

static void encode_values(struct task *task, const struct row_columns *values,
                          struct restore_rows *rows, uint32_t row, struct arena *arena)
{
    struct buf bytes = {.task = task};
    row_encode(values, row, &bytes);
    rows->versions[row].row = arena_memdup(arena, bytes.data, bytes.len);
    rows->versions[row].row_len = bytes.len;
    buf_done(&bytes);
}

/* A backup reads a row with the columns that its tablet has then, which may have been added after
 * the restored point in time. They are removed, because ADD COLUMN will use their IDs again. */
static bool decode_values(struct task *task, const struct row_columns *values,
                          struct restore_rows *rows, struct arena *arena)
{
    const struct history_version *v = &rows->versions[rows->count];
    if (row_decode_whole(values, rows->count, v->row, v->row_len, arena))
        return true;
    if (!row_decode(values, rows->count, v->row, v->row_len, arena))
        return false;
    encode_values(task, values, rows, rows->count, arena);
    return true;
}

static bool decode_rows(struct task *task, const struct kv_schema *schema,
                        struct buf_reader *versions, struct arena *arena, struct restore_rows *rows,
                        struct row_columns *values)
{
    uint32_t rows_max = 1 + VALUES_AT_ONCE / (schema->n_columns + 1u);
    struct key_part *parts = arena_array(arena, struct key_part, schema->n_key);
    rows_max = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    *values = (struct row_columns){arena_array(arena, struct row_column, schema->n_columns)};
    *rows =
        (struct restore_rows){.columns = arena_array(arena, struct vec, schema->n_columns),
                              .versions = arena_alloc(arena, rows_max * sizeof *rows->versions)};
    for (uint32_t k = 0; k < schema->n_key; k++)
        parts[k] = kv_schema_key_part(schema, k);
    for (uint32_t c = 0; c < schema->n_columns; c++) {
        struct vec *column = &rows->columns[c];
        vec_alloc(column, schema->columns[c].kind, rows_max, arena);
        column->dec_scale = schema->columns[c].dec_scale;
        if (!kv_schema_is_key(schema, c))
            values->items[values->n++] = (struct row_column){schema->columns[c].id, column, column,
                                                             &schema->columns[c].absent};
    }
    row_columns_sort(values);
    for (; rows->count < rows_max && history_take(versions, &rows->versions[rows->count]);
         rows->count++) {
        const struct history_version *v = &rows->versions[rows->count];
        if (v->kind != HISTORY_PUT || !decode_key(schema, parts, v, rows, arena) ||
            !decode_values(task, values, rows, arena))
            return false;
        task_tick(task, schema->n_columns);
    }
    for (uint32_t c = 0; c < schema->n_columns; c++)
        rows->columns[c].n = rows->count;
    return !versions->bad;
}

/* ---- converting ---- */

/* Recomputes a row's key from its values. The collation sort keys in a backup may come from another
 * version of ICU, whatever version the backup records. Only write_duplicate passes a `suffix`. */
static int compute_key(const struct restore_target *t, struct restore_rows *rows, uint32_t row,
                       uint32_t suffix, struct arena *arena, struct err *err)
{
    struct buf key = {0}, sort_key = {0};
    int rc = 0;
    for (uint32_t k = 0; !rc && k < t->schema->n_key; k++) {
        const struct phys_part *p = t->parts ? &t->parts[k] : NULL;
        struct key_part part = kv_schema_key_part(t->schema, k);
        struct datum value = vec_datum(&rows->columns[t->schema->key[k].column], row);
        struct datum source =
            p ? vec_datum(&rows->columns[kv_schema_column(t->schema, (uint32_t)p->attnum)], row)
              : value;
        if (source.null || value.null) {
            rc = restore_rows_fail(t->saved_id, "have no primary key", err);
        } else if (p && p->collation) {
            buf_reset(&sort_key);
            rc = collator_put_stored_key(t->rules[k], p->sort_version, p->type, &source.u.bytes,
                                         &sort_key, err);
            if (suffix)
                buf_printf(&sort_key, "%c%u", 0, suffix);
            struct datum computed = datum_bytes(sort_key.data, (uint32_t)sort_key.len);
            rows->has_new_sort_key |= view_compare(&computed.u.bytes, &value.u.bytes) != 0;
            value = computed;
        } else if (p && p->opaque &&
                   (t->old_layout || (t->oid_types && cat_type_has_oids(p->type)))) {
            value = type_key_bytes(p->type, &source, arena);
        }
        if (!rc)
            key_append(&key, &part, &value);
    }
    if (!rc) {
        rows->versions[row].key = arena_memdup(arena, key.data, key.len);
        rows->versions[row].key_len = key.len;
    }
    buf_done(&key);
    buf_done(&sort_key);
    return rc;
}

static int renumber_row(const struct restore_target *t, struct restore_rows *rows, uint32_t row,
                        const struct row_columns *values, struct arena *arena, struct err *err)
{
    struct task *task = t->plan->d->task;
    for (uint32_t c = 0; c < t->schema->n_columns; c++) {
        if (!t->oid_types[c] || vec_is_null(&rows->columns[c], row))
            continue;
        struct datum value = vec_datum(&rows->columns[c], row);
        if (cat_convert_value(&t->plan->conversion, t->oid_types[c], &value, arena, err))
            return err->code;
        vec_put_slowly(task, &rows->columns[c], row, &value, arena);
    }
    encode_values(task, values, rows, row, arena);
    return 0;
}

/* Arranges the decoded columns as the new schema has them. A key column starts as a copy of the old
 * one at its position, until compute_key replaces the key. */
static void change_layout(const struct restore_target *t, struct restore_rows *rows,
                          struct arena *arena)
{
    const struct kv_schema *from = t->old_layout, *to = t->schema;
    struct vec *columns = arena_array(arena, struct vec, to->n_columns);
    for (uint32_t k = 0; k < to->n_key; k++)
        columns[to->key[k].column] = rows->columns[from->key[k].column];
    for (uint32_t c = 0; c < to->n_columns; c++)
        if (cat_column_at(t->table->relation, (int32_t)to->columns[c].id) ||
            to->columns[c].id == CATALOG_BIRTH || to->columns[c].id == CATALOG_WRITER)
            columns[c] = rows->columns[kv_schema_column(from, to->columns[c].id)];
    rows->columns = columns;
    rows->has_new_sort_key = true; /* Such rows are written from their columns. */
}

/* Replaces a hidden ID that this cluster might generate again (resharding.md, H3). Returns whether
 * it has changed. */
static bool shift_row_id(const struct restore_target *t, struct restore_rows *rows, uint32_t row)
{
    uint64_t *ids = rows->columns[t->schema->key[0].column].data, before = ids[row];
    ids[row] = row_id_shift(before, t->row_id_shift);
    return ids[row] != before;
}

int restore_rows_take(const struct restore_target *t, struct buf_reader *versions,
                      struct arena *arena, struct restore_rows *out, struct err *err)
{
    struct task *task = t->plan->d->task;
    struct row_columns values;
    if (!decode_rows(task, t->old_layout ? t->old_layout : t->schema, versions, arena, out,
                     &values))
        return restore_rows_fail(t->saved_id, "do not match the table definition", err);
    if (t->old_layout)
        change_layout(t, out, arena);
    bool shifts = t->row_id_shift && t->table->relation->hidden_rowid;
    for (uint32_t row = 0; (shifts || t->parts || t->oid_types) && row < out->count; row++) {
        if (t->oid_types && renumber_row(t, out, row, &values, arena, err))
            return err->code;
        if ((t->parts || (shifts && shift_row_id(t, out, row))) &&
            compute_key(t, out, row, 0, arena, err))
            return err->code;
        task_tick(task, t->schema->n_columns);
    }
    return 0;
}

/* ---- writing in a transaction ---- */

/* Writes all rows, or the row *only. */
static int write_rows(const struct restore_target *t, const struct restore_rows *rows,
                      const uint32_t *only, uint8_t *results, struct arena *arena, struct err *err)
{
    struct vec *columns = arena_array(arena, struct vec, t->schema->n_columns);
    for (uint32_t c = 0, n = 0; c < t->schema->n_columns; c++) {
        if (kv_schema_is_key(t->schema, c))
            continue;
        columns[n] = rows->columns[c];
        if (only) {
            struct datum value = vec_datum(&rows->columns[c], *only);
            vec_const(&columns[n], &value, 1, arena);
        }
        n++;
    }
    uint32_t count = only ? 1 : rows->count;
    const struct history_version *versions = rows->versions + (only ? *only : 0);
    struct bytes_view *keys = arena_array(arena, struct bytes_view, count);
    for (uint32_t i = 0; i < count; i++)
        keys[i] = view_of(versions[i].key, (uint32_t)versions[i].key_len);
    struct kv_write write = {.schema = t->schema,
                             .op = t->table ? KV_INSERT : KV_PUT,
                             .read_ts = HLC_MAX,
                             .n_rows = count,
                             .keys = keys,
                             .columns = columns};
    return (t->table ? kv_bulk_write : kv_write)(t->plan->d->task, t->plan->d->txn, &write, results,
                                                 err);
}

/* Stores a row whose collated key is already taken. This can happen if an earlier release let a
 * duplicate in, or if this version of ICU treats two strings as equal that another did not. The row
 * gets a sort key with a suffix that no real string produces. It is thus not lost, and
 * cairn_check() reports it. */
static int write_duplicate(const struct restore_target *t, struct restore_rows *rows, uint32_t row,
                           struct arena *arena, struct err *err)
{
    uint8_t result = KV_ROW_EXISTS;
    for (uint32_t suffix = 1; result == KV_ROW_EXISTS; suffix++)
        if (compute_key(t, rows, row, suffix, arena, err) ||
            write_rows(t, rows, &row, &result, arena, err))
            return err->code;
    return 0;
}

/* Writes the values of the planned sequences under their new OIDs, and skips all others. */
static int write_sequences(const struct restore_target *t, struct restore_rows *rows,
                           struct arena *arena, struct err *err)
{
    int64_t *db_oids = rows->columns[0].data, *oids = rows->columns[1].data;
    for (uint32_t row = 0; row < rows->count; row++) {
        const struct cat_object *sequence = intmap_get(&t->plan->objects, (uint64_t)oids[row]);
        if (!sequence)
            continue;
        uint8_t result;
        db_oids[row] = sequence->db_oid;
        oids[row] = sequence->oid;
        if (compute_key(t, rows, row, 0, arena, err) ||
            write_rows(t, rows, &row, &result, arena, err))
            return err->code;
    }
    return 0;
}

static int write_batch(const struct restore_target *t, struct buf_reader *versions,
                       struct arena *arena, struct err *err)
{
    struct ddl *d = t->plan->d;
    struct restore_rows rows;
    if (restore_rows_take(t, versions, arena, &rows, err))
        return err->code;
    if (!t->table && t->plan->request->scope != RESTORE_CLUSTER)
        return write_sequences(t, &rows, arena, err);
    uint8_t *results = arena_array(arena, uint8_t, rows.count);
    int rc = write_rows(t, &rows, NULL, results, arena, err);
    if (rc || !memchr(results, KV_ROW_EXISTS, rows.count))
        return rc;
    if (!t->table || !t->rules)
        return restore_rows_fail(t->saved_id, "have duplicate keys", err);
    session_notice(d->s, "WARNING", ERR_UNIQUE_VIOLATION,
                   "table \"%s\" has rows with duplicate primary keys: run \"cairnctl check\"",
                   t->table->name);
    for (uint32_t row = 0; row < rows.count; row++)
        if (results[row] == KV_ROW_EXISTS && write_duplicate(t, &rows, row, arena, err))
            return err->code;
    return 0;
}

int restore_rows_write(const struct restore_target *t, struct buf_reader *versions, struct err *err)
{
    int rc = 0;
    while (!rc && buf_reader_left(versions)) {
        struct arena arena;
        arena_init(&arena, &t->plan->d->s->account);
        rc = write_batch(t, versions, &arena, err);
        arena_done(&arena);
    }
    return rc;
}
