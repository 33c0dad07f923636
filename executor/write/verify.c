/* verify.c: checks a table's indexes against its rows. */
#include "executor/write/verify.h"

#include "base/runtime/compute.h"
#include "executor/vector_method.h"
#include "executor/write/exclusion.h"
#include "executor/write/fill_target.h"
#include "executor/write/index_ops.h"
#include "executor/write/postings.h"

/* The number of rows whose inverted index keys are extracted at once. One row may have thousands.
 */
enum { INVERTED_ROWS = 64 };

struct verifier {
    struct target *target;
    struct table_verification *result;
    struct kv_read read;
    struct arena arena; /* Scratch memory for one batch and one index. */
    uint32_t index;     /* The index that is being verified. */
};

/* The entries that an index must have for a set of rows. */
struct expected {
    uint32_t count;
    struct kv_span *keys;
    uint32_t *rows;           /* For each key, its row number in `values`. */
    const struct vec *values; /* The index's non-key columns, or NULL if it has none. */
};

static int open_scan(const struct verifier *v, const struct kv_scan_spec *spec,
                     struct kv_scan **scan, struct err *err)
{
    struct exec *x = v->target->x;
    return kv_scan_open(x->env.task, x->env.kv, x->env.txn, &v->read, spec, scan, err);
}

static struct kv_span point_of(const struct bytes_view *key)
{
    return (struct kv_span){.start = view_data(key), .start_len = key->len, .point = true};
}

static bool is_key_column(const struct kv_schema *schema, uint32_t column)
{
    for (uint32_t k = 0; k < schema->n_key; k++)
        if (schema->key[k].column == column)
            return true;
    return false;
}

static bool has_values(const struct batch *entries, uint32_t entry, const struct vec *values,
                       uint32_t row, uint32_t column_count)
{
    for (uint32_t c = 0; c < column_count; c++) {
        struct datum stored = vec_datum(&entries->cols[c], entry),
                     wanted = vec_datum(&values[c], row);
        if (stored.null != wanted.null ||
            (!stored.null && (stored.kind != wanted.kind || datum_compare(&stored, &wanted) != 0)))
            return false;
    }
    return true;
}

static int look_up(struct verifier *v, const struct expected *e, struct err *err)
{
    struct task *task = v->target->x->env.task;
    const struct kv_schema *schema = v->target->indexes[v->index].schema;
    uint32_t *ids = arena_array(&v->arena, uint32_t, schema->n_columns), matched = 0;
    struct kv_scan_spec spec = {.schema = schema,
                                .column_ids = ids,
                                .spans = e->keys,
                                .n_spans = e->count,
                                .with_span = true};
    for (uint32_t c = 0; e->values && c < schema->n_columns; c++)
        if (!is_key_column(schema, c))
            ids[spec.n_columns++] = schema->columns[c].id;
    struct kv_scan *scan;
    struct batch *found;
    if (!e->count)
        return 0;
    int rc = open_scan(v, &spec, &scan, err);
    if (rc)
        return rc;
    while (!(rc = kv_scan_next(task, scan, BATCH_ROWS, &found, err)) && found) {
        for (uint32_t c = 0; c < found->n_cols; c++)
            vec_flatten(&found->cols[c], found->sel, found->n_sel, found->arena);
        for (uint32_t i = 0; i < batch_count(found); i++) {
            uint32_t entry = batch_row(found, i);
            int32_t span = vec_datum(&found->cols[spec.n_columns], entry).u.i32;
            matched +=
                !e->values || has_values(found, entry, e->values, e->rows[span], spec.n_columns);
        }
        batch_destroy(found);
    }
    kv_scan_close(task, scan);
    v->result->indexes[v->index].matched += matched;
    v->result->indexes[v->index].missing += e->count - matched;
    return rc ? rc : compute_check(e->count, err);
}

int index_verify_ordered(struct verifier *v, struct batch *rows, struct err *err)
{
    struct bytes_view *keys = arena_array(&v->arena, struct bytes_view, rows->n_rows);
    struct expected e = {.keys = arena_array(&v->arena, struct kv_span, rows->n_rows),
                         .rows = arena_array(&v->arena, uint32_t, rows->n_rows)};
    struct vec *values;
    if (target_keys(v->target, v->index, rows, NULL, keys, &v->arena, err) ||
        target_values(v->target, v->index, rows, &values, &v->arena, err))
        return err->code;
    e.values = values;
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        if (!keys[i].len) /* The predicate of a partial index excludes this row. */
            continue;
        e.rows[e.count] = i;
        e.keys[e.count++] = point_of(&keys[i]);
    }
    return look_up(v, &e, err);
}

static int look_up_postings(void *ctx, const struct item_list *keys, struct err *err)
{
    struct verifier *v = ctx;
    arena_reset(&v->arena);
    struct expected e = {.count = keys->n,
                         .keys = arena_array(&v->arena, struct kv_span, keys->n + 1)};
    for (uint32_t i = 0; i < keys->n; i++)
        e.keys[i] = point_of(&keys->items[i]);
    return look_up(v, &e, err);
}

int index_verify_inverted(struct verifier *v, struct batch *rows, struct err *err)
{
    bool picked[BATCH_ROWS];
    int rc = 0;
    for (uint32_t from = 0; !rc && from < rows->n_rows; from += INVERTED_ROWS) {
        struct postings entries;
        for (uint32_t i = 0; i < rows->n_rows; i++)
            picked[i] = i >= from && i < from + INVERTED_ROWS;
        postings_init(&entries, v->target->x->env.account);
        rc = target_postings(v->target, v->index, rows, picked, &entries, err);
        if (!rc)
            rc = postings_write(&entries, BATCH_ROWS, look_up_postings, v, err);
        postings_clear(&entries);
    }
    return rc;
}

static struct vector_check describe_check(struct verifier *v)
{
    struct index_verification *result = &v->result->indexes[v->index];
    return (struct vector_check){v->target, v->index,         &v->read,
                                 &v->arena, &result->matched, &result->missing};
}

int index_verify_vector(struct verifier *v, struct batch *rows, struct err *err)
{
    struct vector_check check = describe_check(v);
    return vector_method()->verify_rows(&check, rows, err);
}

int index_verify_vector_metadata(struct verifier *v, struct err *err)
{
    struct vector_check check = describe_check(v);
    return vector_method()->verify_metadata(&check, err);
}

/* Checks the rows against the index's exclusion constraint, if any, with the search that ADD
 * CONSTRAINT uses. The search takes no locks. It reads the rows again, together with those that
 * they may conflict with. */
static int verify_exclusion(struct verifier *v, struct batch *rows, struct err *err)
{
    struct exclusion *e = v->target->indexes[v->index].exclusion;
    struct index_verification *result = &v->result->indexes[v->index];
    if (!e || result->has_conflict)
        return 0;
    e->written = (struct item_list){.arena = &v->arena};
    int rc = target_note_rows(v->target, v->index, rows, NULL, err);
    if (!rc)
        rc = exclusion_check_written(v->target, EXCLUSION_BUILD, err);
    if (rc != ERR_EXCLUSION_VIOLATION && rc != ERR_UNIQUE_VIOLATION)
        return rc;
    result->has_conflict = true;
    err_clear(err);
    return 0;
}

static int verify_own_keys(struct verifier *v, struct batch *rows, const struct vec *stored_keys,
                           struct err *err)
{
    struct bytes_view *keys = arena_array(&v->arena, struct bytes_view, rows->n_rows);
    if (target_keys(v->target, 0, rows, NULL, keys, &v->arena, err))
        return err->code;
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        struct datum stored = vec_datum(stored_keys, i);
        bool is_same = view_equal(&stored.u.bytes, &keys[i]);
        v->result->indexes[0].matched += is_same;
        v->result->indexes[0].missing += !is_same;
    }
    return 0;
}

/* Verifies one dense batch against all indexes. `rows` has all columns of the table, followed by
 * the key under which each row is stored. */
static int verify_rows(struct verifier *v, struct batch *rows, struct err *err)
{
    struct target *t = v->target;
    rows->n_cols = t->n_row;
    for (uint32_t c = 0; c < t->n_row; c++)
        for (uint32_t i = 0; i < rows->n_rows; i++)
            v->result->null_counts[c] += vec_is_null(&rows->cols[c], i);
    int rc = verify_own_keys(v, rows, &rows->cols[t->n_row], err);
    for (v->index = 1; !rc && v->index < t->n_indexes; v->index++) {
        arena_reset(&v->arena);
        rc = t->indexes[v->index].ops->verify(v, rows, err);
        if (!rc)
            rc = verify_exclusion(v, rows, err);
    }
    arena_reset(&v->arena);
    v->result->row_count += rows->n_rows;
    if (!rc && v->result->progress)
        rc = v->result->progress(v->result->progress_ctx, v->result, err);
    return rc ? rc : compute_check(rows->n_rows, err);
}

void tablet_cursor_restrict(const struct tablet_cursor *cursor, struct kv_read *read,
                            struct kv_scan_spec *spec, struct arena *arena)
{
    struct kv_span *rest = arena_new(arena, struct kv_span);
    *rest = cursor->span;
    if (cursor->next.len) {
        rest->start = arena_memdup(arena, cursor->next.data, cursor->next.len);
        rest->start_len = (uint32_t)cursor->next.len;
    }

    spec->spans = rest;
    spec->shards = &cursor->shard;
    spec->n_spans = spec->n_shards = 1;
    spec->ordered = spec->with_key = true;
    read->read_ts = read->uncertain_limit = cursor->ts;
    read->n_opened = read->n_pending = 0;
}

bool tablet_cursor_advance(struct tablet_cursor *cursor, struct batch *rows)
{
    cursor->is_at_end = !rows;
    if (rows && batch_count(rows)) {
        struct vec *keys = &rows->cols[rows->n_cols - 1];
        vec_flatten(keys, rows->sel, rows->n_sel, rows->arena);
        const struct bytes_view *last =
            (const struct bytes_view *)keys->data + batch_row(rows, batch_count(rows) - 1);
        buf_reset(&cursor->next);
        buf_put(&cursor->next, view_data(last), last->len);
        buf_put_u8(&cursor->next, 0); /* This gives the smallest key after it. */
    }
    return rows != NULL;
}

static int scan_table(struct verifier *v, struct arena *arena, struct err *err)
{
    struct exec *x = v->target->x;
    struct tablet_cursor *cursor = v->result->cursor;
    struct kv_scan_spec spec = {.schema = v->target->indexes[0].schema,
                                .column_ids = target_ids(v->target),
                                .n_columns = (uint16_t)v->target->n_row,
                                .with_key = true};
    struct kv_scan *scan;
    struct batch *found;
    if (cursor)
        tablet_cursor_restrict(cursor, &v->read, &spec, arena);
    int rc = open_scan(v, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && !(cursor && cursor->should_stop)) {
        rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &found, err);
        if (rc || !(cursor ? tablet_cursor_advance(cursor, found) : found != NULL))
            break;
        struct batch *rows = batch_compact(found, x->env.account);
        batch_destroy(found);
        rc = rows->n_rows ? verify_rows(v, rows, err) : 0;
        batch_destroy(rows);
    }
    kv_scan_close(x->env.task, scan);
    return rc;
}

static int count_surplus(struct verifier *v, uint32_t index, struct err *err)
{
    struct task *task = v->target->x->env.task;
    struct kv_scan_spec spec = {.schema = v->target->indexes[index].schema};
    struct index_verification *result = &v->result->indexes[index];
    struct kv_scan *scan;
    struct batch *found;
    uint64_t count = 0;
    int rc = open_scan(v, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && !(rc = kv_scan_next(task, scan, BATCH_ROWS, &found, err)) && found) {
        count += batch_count(found);
        batch_destroy(found);
        rc = compute_check(100, err);
    }
    kv_scan_close(task, scan);
    index_verification_set_entries(result, count);
    return rc;
}

static int verify_table(struct target *target, void *result, struct err *err)
{
    struct verifier v = {.target = target, .result = result, .read = target->x->read};
    struct arena scan_arena;
    arena_init(&scan_arena, target->x->env.account);
    arena_init(&v.arena, target->x->env.account);
    int rc = scan_table(&v, &scan_arena, err);
    arena_done(&scan_arena);
    const struct tablet_cursor *cursor = v.result->cursor;
    /* The metadata counts once, at the end of the first shard. */
    bool has_metadata = !cursor || (!cursor->shard && !cursor->span.end && cursor->is_at_end);
    for (v.index = 1; !rc && has_metadata && v.index < target->n_indexes; v.index++)
        if (target->indexes[v.index].ops->verify_metadata)
            rc = target->indexes[v.index].ops->verify_metadata(&v, err);
    for (uint32_t i = 1; !rc && !v.result->cursor && i < target->n_indexes; i++)
        rc = count_surplus(&v, i, err);
    arena_done(&v.arena);
    return rc;
}

int exec_verify(const struct plan *plan, const struct exec_env *env,
                struct table_verification *result, struct err *err)
{
    return fill_target_run(plan, env, verify_table, result, err);
}
