/* apply_sql.c: writes the statements that apply one change or a set of changes. */
#include "base/logical/apply_sql.h"

#include "base/quote.h"
#include "base/runtime/task.h"

struct change_set {
    struct apply_batch *batch;
    const struct apply_table *table;
    const struct apply_change *changes;
    size_t count;
    bool sets_identity;
};

void apply_batch_put_literal(struct buf *out, const char *text, size_t len)
{
    if (!text) {
        buf_put_text(out, "NULL");
        return;
    }
    quote_put(out, text, len, '\'', '\'');
}

bool apply_sql_sets_identity(const struct apply_change *update)
{
    bool has_other_column = false;
    for (uint32_t i = 0; i < update->table->column_count; i++) {
        const struct pgoutput_value *old = &update->old_row[i], *value = &update->new_row[i];
        if (!apply_sql_is_identity(update->table, i))
            has_other_column |= !value->is_unchanged;
        else if (!old->text || !value->text || old->len != value->len ||
                 memcmp(old->text, value->text, old->len) != 0)
            return true;
    }
    return !has_other_column;
}

bool apply_sql_sets_fixed(const struct apply_change *update)
{
    const struct apply_table *t = update->table;
    for (uint32_t i = 0; i < t->column_count; i++)
        if (t->columns[i].is_fixed &&
            (!apply_sql_is_identity(t, i) || apply_sql_sets_identity(update)))
            return true;
    return false;
}

static const char *get_only(const struct apply_table *t)
{
    return t->is_partitioned ? "" : "ONLY ";
}

static void put_value(struct apply_batch *b, const struct pgoutput_value *value, const char *type)
{
    if (apply_sql_is_parameter(b, value)) {
        buf_put(&b->parameters, value, sizeof *value);
        buf_printf(&b->sql, "$%zu", b->parameters.len / sizeof *value);
    } else {
        apply_batch_put_literal(&b->sql, value->text, value->len);
    }
    buf_printf(&b->sql, "::%s", type);
}

/* ---- tables without a key ---- */

static void put_column_filter(const struct change_set *set, uint32_t column)
{
    const struct apply_column *c = &set->table->columns[column];
    struct buf *sql = &set->batch->sql;
    size_t listed_count = 0;
    buf_put_text(sql, " AND (");
    for (size_t i = 0; i < set->count; i++) {
        const struct pgoutput_value *value = &set->changes[i].old_row[column];
        if (sql->task)
            task_tick(sql->task, 1 + value->len / 32);
        if (!value->text)
            continue;
        if (listed_count++)
            buf_put_u8(sql, ',');
        else
            buf_printf(sql, "t.%s %s ANY (ARRAY[", c->name, c->equals);
        put_value(set->batch, value, c->type);
    }
    buf_put_text(sql, listed_count ? "])" : "");
    if (listed_count < set->count)
        buf_printf(sql, "%st.%s IS NULL", listed_count ? " OR " : "", c->name);
    buf_put_u8(sql, ')');
}

static bool is_cheap_to_compare(const struct apply_column *c)
{
    static const char *const types[] = {"integer",
                                        "bigint",
                                        "uuid",
                                        "text",
                                        "timestamp with time zone",
                                        "timestamp without time zone"};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(c->type, types[i]) == 0)
            return true;
    return false;
}

/* Appends conditions that all old rows satisfy. They let the statement use an index, or at least
 * reject most rows without printing them. */
static void put_filter(const struct change_set *set)
{
    const struct apply_table *t = set->table;
    size_t start = set->batch->sql.len;
    for (uint32_t i = 0; i < t->column_count; i++)
        if (t->columns[i].is_indexed)
            put_column_filter(set, i);
    for (uint32_t i = 0; i < t->column_count && set->batch->sql.len == start; i++)
        if (is_cheap_to_compare(&t->columns[i]))
            put_column_filter(set, i);
}

/* ---- one change ---- */

/* Appends a WHERE clause that finds the old row, or one of its duplicates. */
static void put_lookup(struct apply_batch *b, const struct apply_change *change)
{
    const struct apply_table *t = change->table;
    const struct change_set set = {b, t, change, 1};
    const char *address = t->is_partitioned ? "tableoid, ctid" : "ctid";
    struct buf *sql = &b->sql;
    buf_put_text(sql, " WHERE true");
    if (!t->has_key) {
        put_filter(&set);
        buf_printf(sql, " AND (%s) IN (SELECT %s FROM %s%s t WHERE true", address, address,
                   get_only(t), t->name);
        put_filter(&set);
    }
    for (uint32_t i = 0; i < t->column_count; i++) {
        const struct apply_column *c = &t->columns[i];
        if (!apply_sql_is_identity(t, i))
            continue;
        if (t->has_key)
            buf_printf(sql, " AND t.%s %s ", c->name, c->equals);
        else
            buf_printf(sql, " AND ROW(t.%s)::text COLLATE \"C\" = ROW(", c->name);
        put_value(b, &change->old_row[i], c->type);
        buf_put_text(sql, t->has_key ? "" : ")::text");
    }
    buf_put_text(sql, t->has_key ? "" : " LIMIT 1)");
}

static void put_delete(struct apply_batch *b, const struct apply_change *change)
{
    buf_printf(&b->sql, "DELETE FROM %s%s t", get_only(change->table), change->table->name);
    put_lookup(b, change);
}

/* If the change has an old row, the caller appends a FROM clause with the unchanged values. */
static void put_insert(struct apply_batch *b, const struct apply_change *change)
{
    const struct apply_table *t = change->table;
    bool is_query = change->old_row || !t->column_count;
    buf_printf(&b->sql, "INSERT INTO %s %s OVERRIDING SYSTEM VALUE %s", t->name, t->column_list,
               is_query ? "SELECT " : "VALUES (");
    for (uint32_t i = 0; i < t->column_count; i++) {
        buf_put_text(&b->sql, i ? ", " : "");
        if (change->old_row && change->new_row[i].is_unchanged)
            buf_put_text(&b->sql, t->columns[i].name);
        else
            put_value(b, &change->new_row[i], t->columns[i].input_type);
    }
    buf_put_text(&b->sql, is_query ? "" : ")");
}

/* As in PostgreSQL, a trigger for UPDATE OF sees all columns that the source has sent. */
static void put_update(struct apply_batch *b, const struct apply_change *change)
{
    const struct apply_table *t = change->table;
    bool sets_identity = t->is_ordered || apply_sql_sets_identity(change);
    const char *separator = "";
    buf_printf(&b->sql, "UPDATE %s%s t SET ", get_only(t), t->name);
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (apply_sql_is_identity(t, i) ? !sets_identity : change->new_row[i].is_unchanged)
            continue;
        buf_printf(&b->sql, "%s%s = ", separator, t->columns[i].name);
        put_value(b, &change->new_row[i], t->columns[i].input_type);
        separator = ", ";
    }
    put_lookup(b, change);
}

void apply_sql_put_change(struct apply_batch *b, const struct apply_change *change)
{
    if (!change->old_row) {
        put_insert(b, change);
    } else if (!change->new_row) {
        put_delete(b, change);
    } else if (change->table->column_count && !apply_sql_sets_fixed(change)) {
        put_update(b, change);
    } else {
        buf_put_text(&b->sql, "WITH d AS (");
        put_delete(b, change);
        buf_put_text(&b->sql, change->table->column_count ? " RETURNING *) " : " RETURNING true) ");
        put_insert(b, change);
        buf_put_text(&b->sql, " FROM d");
    }
}

/* ---- sets of changes ---- */

/* A column's old values, its new values, or the flags that say which new values are unchanged. */
enum array_kind { ARRAY_OLD, ARRAY_NEW, ARRAY_KEEP, ARRAY_KIND_COUNT };

static void put_element(struct buf *sql, const struct pgoutput_value *value)
{
    if (sql->task)
        task_tick(sql->task, 1 + value->len / 32);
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

static bool needs_array(const struct change_set *set, uint32_t column, enum array_kind kind)
{
    enum apply_action action = apply_sql_get_action(set->changes);
    bool is_identity = apply_sql_is_identity(set->table, column);
    if (kind == ARRAY_OLD)
        return action != APPLY_INSERT && is_identity;
    if (action != APPLY_UPDATE)
        return action == APPLY_INSERT && kind == ARRAY_NEW;
    if (is_identity)
        return set->sets_identity && kind == ARRAY_NEW;
    for (size_t i = 0; i < set->count; i++)
        if (set->changes[i].new_row[column].is_unchanged == (kind == ARRAY_KEEP))
            return true;
    return false;
}

static void put_array(const struct change_set *set, uint32_t column, enum array_kind kind)
{
    struct buf *sql = &set->batch->sql;
    buf_put_text(sql, "'{");
    for (size_t i = 0; i < set->count; i++) {
        const struct apply_change *change = &set->changes[i];
        buf_put_text(sql, i ? "," : "");
        if (kind == ARRAY_KEEP)
            buf_put_u8(sql, change->new_row[column].is_unchanged ? 't' : 'f');
        else
            put_element(sql, (kind == ARRAY_OLD ? change->old_row : change->new_row) + column);
    }
    buf_put_text(sql, kind == ARRAY_KEEP ? "}'::boolean[]" : "}'::text[]");
}

/* Appends the changes as the relation u. */
static void put_rows(const struct change_set *set)
{
    static const char *const prefixes[ARRAY_KIND_COUNT] = {"old", "new", "keep"};
    struct buf *sql = &set->batch->sql, names = {0};
    for (uint32_t i = 0; i < set->table->column_count; i++) {
        for (enum array_kind kind = ARRAY_OLD; kind < ARRAY_KIND_COUNT; kind++) {
            if (!needs_array(set, i, kind))
                continue;
            buf_put_text(sql, names.len ? ", " : "unnest(");
            put_array(set, i, kind);
            buf_printf(&names, "%s%s%u", names.len ? ", " : "", prefixes[kind], i);
        }
    }
    buf_printf(sql, ") u (%s)", buf_text(&names));
    buf_done(&names);
}

/* Pairs the nth change that has some old row with the nth duplicate of that row. */
static void put_join_without_key(const struct change_set *set)
{
    static const char numbered[] =
        "(SELECT *, pg_catalog.row_number() OVER (PARTITION BY image) nth FROM (SELECT ROW(";
    const struct apply_table *t = set->table;
    struct buf *sql = &set->batch->sql;
    buf_put_text(sql, numbered);
    for (uint32_t i = 0; i < t->column_count; i++)
        buf_printf(sql, "%sold%u::%s", i ? ", " : "", i, t->columns[i].type);
    buf_put_text(sql, ")::text COLLATE \"C\" image, * FROM ");
    put_rows(set);
    buf_printf(sql, ") u) u JOIN %s", numbered);
    for (uint32_t i = 0; i < t->column_count; i++)
        buf_printf(sql, "%st.%s", i ? ", " : "", t->columns[i].name);
    buf_printf(sql,
               ")::text COLLATE \"C\" image, tableoid part, ctid address FROM %s%s t WHERE true",
               get_only(t), t->name);
    put_filter(set);
    buf_printf(sql, ") m) m USING (image, nth) WHERE t.ctid = m.address%s",
               t->is_partitioned ? " AND t.tableoid = m.part" : "");
    put_filter(set);
}

/* Appends the relation u, and the condition that joins it to t. */
static void put_join(const struct change_set *set)
{
    if (!set->table->has_key) {
        put_join_without_key(set);
        return;
    }
    put_rows(set);
    buf_put_text(&set->batch->sql, " WHERE true");
    for (uint32_t i = 0; i < set->table->column_count; i++) {
        const struct apply_column *c = &set->table->columns[i];
        if (c->is_key)
            buf_printf(&set->batch->sql, " AND t.%s %s u.old%u::%s", c->name, c->equals, i,
                       c->type);
    }
}

static void put_assignments(const struct change_set *set)
{
    struct buf *sql = &set->batch->sql;
    const char *separator = "";
    for (uint32_t i = 0; i < set->table->column_count; i++) {
        const struct apply_column *c = &set->table->columns[i];
        if (!needs_array(set, i, ARRAY_NEW))
            continue;
        buf_printf(sql, "%s%s = ", separator, c->name);
        if (needs_array(set, i, ARRAY_KEEP))
            buf_printf(sql, "CASE WHEN u.keep%u THEN t.%s ELSE u.new%u::%s END", i, c->name, i,
                       c->input_type);
        else
            buf_printf(sql, "u.new%u::%s", i, c->input_type);
        separator = ", ";
    }
}

void apply_sql_put_changes(struct apply_batch *b, const struct apply_change *changes, size_t count)
{
    const struct apply_table *t = changes->table;
    struct change_set set = {b, t, changes, count};
    struct buf *sql = &b->sql;
    if (!changes->old_row) {
        buf_printf(sql, "INSERT INTO %s %s OVERRIDING SYSTEM VALUE SELECT", t->name,
                   t->column_list);
        for (uint32_t i = 0; i < t->column_count; i++)
            buf_printf(sql, "%s u.new%u::%s", i ? "," : "", i, t->columns[i].input_type);
        buf_put_text(sql, " FROM ");
        put_rows(&set);
        return;
    }
    if (changes->new_row) {
        for (size_t i = 0; i < count && !set.sets_identity; i++)
            set.sets_identity = apply_sql_sets_identity(&changes[i]);
        buf_printf(sql, "UPDATE %s%s t SET ", get_only(t), t->name);
        put_assignments(&set);
        buf_put_text(sql, " FROM ");
    } else {
        buf_printf(sql, "DELETE FROM %s%s t USING ", get_only(t), t->name);
    }
    put_join(&set);
}
