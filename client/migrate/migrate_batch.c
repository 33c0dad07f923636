/* migrate_batch.c: folds changes into their net effect for each key, and sends each table one
 * DELETE, one UPDATE and one INSERT. The order of rows does not matter, because foreign keys are
 * off and Cairn checks unique keys at the end of a statement. */
#include <stdlib.h>

#include "client/migrate/migrate_int.h"

enum { UNSENT_ROWS_MAX = 10000, UNSENT_BYTES_MAX = 16 << 20 };
enum action { DELETE, UPDATE, INSERT, ACTION_COUNT };

/* In a table without a key, the whole row serves as the key, and the counts can exceed 1. */
struct net_change {
    int counts[ACTION_COUNT];
    struct pgoutput_value row[];
};

static int fail_missing_row(const struct migrate_table *t, struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "the source changed a row of %s that is missing in Cairn",
            t->name);
    return err_hint(err, "Nothing else may write to the database during the import. Restore the "
                         "row, or use --abandon and start again.");
}

static int run_statement(struct migrate *m, const struct migrate_table *t, int row_count,
                         struct err *err)
{
    int rc = migrate_sql_run(&m->target, err, "%s", buf_text(&m->batch.sql));
    buf_reset(&m->batch.sql);
    if (!rc && strtol(PQcmdTuples(m->target.result), NULL, 10) != row_count)
        return fail_missing_row(t, err);
    return rc;
}

/* Appends a FROM and a WHERE clause that find one row, or all its duplicates. */
static void put_lookup(struct buf *sql, const struct migrate_table *t,
                       const struct pgoutput_value *row)
{
    buf_printf(sql, " FROM ONLY %s WHERE true", t->name);
    for (uint32_t i = 0; i < t->column_count; i++) {
        const struct migrate_column *c = &t->columns[i];
        if (t->has_key && !c->is_key)
            continue;
        /* Some types have no equality, and others treat different values as equal. */
        buf_printf(sql, t->has_key ? " AND %s = " : " AND ROW(%s)::text COLLATE \"C\" = ROW(",
                   c->name);
        migrate_sql_put_literal(sql, row[i].text, row[i].len);
        buf_printf(sql, "::%s%s", c->type, t->has_key ? "" : ")::text");
    }
}

static void put_element(struct buf *sql, const struct pgoutput_value *value)
{
    if (!value->text) {
        buf_put_text(sql, "NULL");
        return;
    }
    buf_put_u8(sql, '"');
    for (uint32_t i = 0; i < value->len; i++) {
        char c = value->text[i];
        if (c == '"' || c == '\\' || c == '\'')
            buf_put_u8(sql, c == '\'' ? '\'' : '\\');
        buf_put_u8(sql, (uint8_t)c);
    }
    buf_put_u8(sql, '"');
}

/* Appends an array of a column's values, or of the flags that say which ones are unchanged. */
static void put_array(struct buf *sql, const struct migrate_table *t, enum action action,
                      uint32_t column, bool is_flags)
{
    const char *separator = "";
    buf_put_text(sql, "'{");
    for (size_t i = 0; i < t->changes.count; i++) {
        const struct net_change *change = t->changes.entries[i].value;
        for (int k = 0; k < change->counts[action]; k++, separator = ",") {
            buf_put_text(sql, separator);
            if (is_flags)
                buf_put_u8(sql, change->row[column].is_unchanged ? 't' : 'f');
            else
                put_element(sql, &change->row[column]);
        }
    }
    buf_put_text(sql, is_flags ? "}'::boolean[]" : "}'::text[]");
}

static bool has_unchanged_value(const struct migrate_table *t, uint32_t column)
{
    for (size_t i = 0; i < t->changes.count; i++)
        if (((const struct net_change *)t->changes.entries[i].value)->row[column].is_unchanged)
            return true;
    return false;
}

/* Appends the changed rows as the relation u, and the condition that joins them to t. */
static void put_rows(struct buf *sql, const struct migrate_table *t, enum action action)
{
    struct buf names = {0};
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (action == DELETE && !t->columns[i].is_key)
            continue;
        buf_put_text(sql, names.len ? ", " : "unnest(");
        put_array(sql, t, action, i, false);
        buf_printf(&names, "%svalue%u", names.len ? ", " : "", i);
        if (action == UPDATE && has_unchanged_value(t, i)) {
            buf_put_text(sql, ", ");
            put_array(sql, t, action, i, true);
            buf_printf(&names, ", keep%u", i);
        }
    }
    buf_printf(sql, ") u (%s) WHERE true", buf_text(&names));
    buf_done(&names);
    for (uint32_t i = 0; i < t->column_count && action != INSERT; i++)
        if (t->columns[i].is_key)
            buf_printf(sql, " AND t.%s = u.value%u::%s", t->columns[i].name, i, t->columns[i].type);
}

static void put_assignments(struct buf *sql, const struct migrate_table *t)
{
    const char *separator = "";
    for (uint32_t i = 0; i < t->column_count; i++) {
        const struct migrate_column *c = &t->columns[i];
        if (c->is_key)
            continue;
        buf_printf(sql, "%s%s = ", separator, c->name);
        if (has_unchanged_value(t, i))
            buf_printf(sql, "CASE WHEN u.keep%u THEN t.%s ELSE u.value%u::%s END", i, c->name, i,
                       c->type);
        else
            buf_printf(sql, "u.value%u::%s", i, c->type);
        separator = ", ";
    }
}

static int delete_without_key(struct migrate *m, const struct migrate_table *t, struct err *err)
{
    for (size_t i = 0; i < t->changes.count; i++) {
        const struct net_change *change = t->changes.entries[i].value;
        if (!change->counts[DELETE])
            continue;
        buf_printf(&m->batch.sql, "DELETE FROM ONLY %s WHERE ctid IN (SELECT ctid", t->name);
        put_lookup(&m->batch.sql, t, change->row);
        buf_printf(&m->batch.sql, " LIMIT %d)", change->counts[DELETE]);
        if (run_statement(m, t, change->counts[DELETE], err))
            return err->code;
    }
    return 0;
}

static int send_action(struct migrate *m, const struct migrate_table *t, enum action action,
                       struct err *err)
{
    struct buf *sql = &m->batch.sql;
    int count = 0;
    for (size_t i = 0; i < t->changes.count; i++)
        count += ((const struct net_change *)t->changes.entries[i].value)->counts[action];
    if (!count)
        return 0;
    if (action == DELETE) {
        if (!t->has_key)
            return delete_without_key(m, t, err);
        buf_printf(sql, "DELETE FROM ONLY %s t", t->name);
    } else if (action == UPDATE) {
        buf_printf(sql, "UPDATE ONLY %s t SET ", t->name);
        put_assignments(sql, t);
    } else {
        buf_printf(sql, "INSERT INTO %s %s OVERRIDING SYSTEM VALUE SELECT", t->name,
                   t->column_list);
        for (uint32_t i = 0; i < t->column_count; i++)
            buf_printf(sql, "%s u.value%u::%s", i ? "," : "", i, t->columns[i].type);
    }
    buf_put_text(sql, action == DELETE ? " USING " : " FROM ");
    if (t->column_count)
        put_rows(sql, t, action);
    else
        buf_printf(sql, "generate_series(1, %d)", count);
    return run_statement(m, t, count, err);
}

int migrate_batch_send(struct migrate *m, struct err *err)
{
    if (!m->batch.is_open &&
        migrate_sql_run(&m->target, err, "BEGIN; SET CONSTRAINTS ALL DEFERRED"))
        return err->code;
    m->batch.is_open = true;
    for (size_t i = 0; i < m->tables.count; i++) {
        struct migrate_table *t = m->tables.entries[i].value;
        if (!t->changes.count)
            continue;
        for (enum action action = DELETE; action < ACTION_COUNT; action++)
            if (send_action(m, t, action, err))
                return err->code;
        hashmap_clear(&t->changes);
    }
    m->batch.unsent_count = 0;
    arena_reset(&m->batch.arena);
    return 0;
}

static void fold(struct migrate_batch *b, struct migrate_table *t, enum action action,
                 const struct pgoutput_value *row)
{
    buf_reset(&b->key);
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (t->has_key && !t->columns[i].is_key)
            continue;
        buf_put_u8(&b->key, row[i].text != NULL);
        buf_put_sized(&b->key, row[i].text, row[i].len);
    }
    struct net_change *change = hashmap_get(&t->changes, buf_text(&b->key), b->key.len);
    bool is_first = !change;
    if (is_first) {
        change = arena_zalloc(&b->arena, sizeof *change + t->column_count * sizeof *row);
        hashmap_put(&t->changes, arena_memdup(&b->arena, b->key.data, b->key.len + 1), b->key.len,
                    change);
    }
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (is_first || !row[i].is_unchanged)
            change->row[i] = row[i];
        if (row[i].text)
            change->row[i].text = arena_strndup(&b->arena, row[i].text, row[i].len);
    }
    change->counts[UPDATE] = action == UPDATE && !change->counts[INSERT];
    if (action == DELETE && change->counts[INSERT])
        change->counts[INSERT]--;
    else if (action != UPDATE)
        change->counts[action]++;
    b->unsent_count++;
}

/* Reads the values that the source did not send. They are valid until the next statement. */
static int fetch_unchanged(struct migrate *m, const struct migrate_table *t,
                           const struct pgoutput_value *old, struct pgoutput_value *row,
                           struct err *err)
{
    if (migrate_batch_send(m, err))
        return err->code;
    buf_printf(&m->batch.sql, "SELECT %s", t->sent_columns);
    put_lookup(&m->batch.sql, t, old);
    if (run_statement(m, t, 1, err))
        return err->code;
    for (uint32_t i = 0; i < t->column_count; i++) {
        const char *text = migrate_sql_text(&m->target, 0, (int)i);
        if (row[i].is_unchanged)
            row[i] = (struct pgoutput_value){.text = text, .len = (uint32_t)strlen(text)};
    }
    return 0;
}

static int add_update(struct migrate *m, struct migrate_table *t, struct pgoutput *change,
                      struct err *err)
{
    struct pgoutput_value *row = change->new_row;
    const struct pgoutput_value *old = change->has_old_row ? change->old_row : row;
    bool is_in_place = t->may_update;
    bool is_complete = true;
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (row[i].is_unchanged && old[i].text)
            row[i] = old[i];
        is_complete &= !row[i].is_unchanged;
        if (t->columns[i].is_key)
            is_in_place &= row[i].text && old[i].text && row[i].len == old[i].len &&
                           memcmp(row[i].text, old[i].text, row[i].len) == 0;
    }
    if (is_in_place) {
        fold(&m->batch, t, UPDATE, row);
        return 0;
    }
    if (!is_complete && fetch_unchanged(m, t, old, row, err))
        return err->code;
    fold(&m->batch, t, DELETE, old);
    fold(&m->batch, t, INSERT, row);
    return 0;
}

int migrate_batch_add(struct migrate *m, struct migrate_table *t, struct pgoutput *change,
                      struct err *err)
{
    struct migrate_batch *b = &m->batch;
    if (change->kind == PGOUTPUT_INSERT)
        fold(b, t, INSERT, change->new_row);
    else if (change->kind == PGOUTPUT_DELETE)
        fold(b, t, DELETE, change->old_row);
    else if (add_update(m, t, change, err))
        return err->code;
    bool is_full = b->unsent_count >= UNSENT_ROWS_MAX || b->arena.total_bytes >= UNSENT_BYTES_MAX;
    return is_full ? migrate_batch_send(m, err) : 0;
}
