/* apply_batch.c: folds changes, and writes the statements that apply them. */
#include "base/logical/apply_batch.h"

#include "base/config/optimization.h"
#include "base/runtime/task.h"

/* In a table without a key, the whole row serves as the key, and the counts can exceed 1. */
struct net_change {
    int counts[APPLY_ACTION_COUNT];
    struct pgoutput_value row[];
};

void apply_batch_put_literal(struct buf *out, const char *text, size_t len)
{
    if (!text) {
        buf_put_text(out, "NULL");
        return;
    }
    buf_put_u8(out, '\'');
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '\'')
            buf_put_u8(out, '\'');
        buf_put_u8(out, (uint8_t)text[i]);
    }
    buf_put_u8(out, '\'');
}

static int run_counting(struct apply_batch *b, const struct apply_table *t,
                        enum apply_action action, int64_t *count, struct err *err)
{
    int rc = b->ops->run(b, t, action, count, err);
    buf_reset(&b->sql);
    buf_reset(&b->parameters);
    return rc;
}

static int run_statement(struct apply_batch *b, const struct apply_table *t,
                         enum apply_action action, int row_count, struct err *err)
{
    int64_t count = 0;
    if (run_counting(b, t, action, &count, err))
        return err->code;
    return count == row_count ? 0 : b->ops->miss(b, t, action, row_count - count, err);
}

static const char *get_only(const struct apply_table *t)
{
    return t->is_partitioned ? "" : "ONLY ";
}

static bool is_parameter(const struct apply_batch *b, const struct pgoutput_value *value)
{
    return b->parameter_bytes_min && value->len >= b->parameter_bytes_min;
}

static void put_value(struct apply_batch *b, const struct pgoutput_value *value, const char *type)
{
    if (is_parameter(b, value)) {
        buf_put(&b->parameters, value, sizeof *value);
        buf_printf(&b->sql, "$%zu", b->parameters.len / sizeof *value);
    } else {
        apply_batch_put_literal(&b->sql, value->text, value->len);
    }
    buf_printf(&b->sql, "::%s", type);
}

/* Appends a WHERE clause that finds one row, or `count` of its duplicates. */
static void put_lookup(struct apply_batch *b, const struct apply_table *t,
                       const struct pgoutput_value *row, int count)
{
    struct buf *sql = &b->sql;
    const char *address = t->is_partitioned ? "tableoid, ctid" : "ctid";
    if (!t->has_key)
        buf_printf(sql, " WHERE (%s) IN (SELECT %s FROM %s%s", address, address, get_only(t),
                   t->name);
    buf_put_text(sql, " WHERE true");
    for (uint32_t i = 0; i < t->column_count; i++) {
        const struct apply_column *c = &t->columns[i];
        if (t->has_key && !c->is_key)
            continue;
        /* Some types have no equality, and others treat different values as equal. */
        buf_printf(sql, t->has_key ? " AND %s = " : " AND ROW(%s)::text COLLATE \"C\" = ROW(",
                   c->name);
        put_value(b, &row[i], c->type);
        buf_put_text(sql, t->has_key ? "" : ")::text");
    }
    if (!t->has_key)
        buf_printf(sql, " LIMIT %d)", count);
}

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

/* Appends an array of a column's values, or of the flags that say which ones are unchanged. */
static void put_array(struct buf *sql, const struct apply_table *t, enum apply_action action,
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

static bool has_unchanged_value(const struct apply_table *t, uint32_t column)
{
    for (size_t i = 0; i < t->changes.count; i++)
        if (((const struct net_change *)t->changes.entries[i].value)->row[column].is_unchanged)
            return true;
    return false;
}

/* Appends the changed rows as the relation u, and the condition that joins them to t. */
static void put_rows(struct buf *sql, const struct apply_table *t, enum apply_action action)
{
    struct buf names = {0};
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (action == APPLY_DELETE && !t->columns[i].is_key)
            continue;
        buf_put_text(sql, names.len ? ", " : "unnest(");
        put_array(sql, t, action, i, false);
        buf_printf(&names, "%svalue%u", names.len ? ", " : "", i);
        if (action == APPLY_UPDATE && has_unchanged_value(t, i)) {
            buf_put_text(sql, ", ");
            put_array(sql, t, action, i, true);
            buf_printf(&names, ", keep%u", i);
        }
    }
    buf_printf(sql, ") u (%s) WHERE true", buf_text(&names));
    buf_done(&names);
    for (uint32_t i = 0; i < t->column_count && action != APPLY_INSERT; i++)
        if (t->columns[i].is_key)
            buf_printf(sql, " AND t.%s = u.value%u::%s", t->columns[i].name, i, t->columns[i].type);
}

static void put_assignments(struct buf *sql, const struct apply_table *t)
{
    const char *separator = "";
    for (uint32_t i = 0; i < t->column_count; i++) {
        const struct apply_column *c = &t->columns[i];
        if (c->is_key)
            continue;
        buf_printf(sql, "%s%s = ", separator, c->name);
        if (has_unchanged_value(t, i))
            buf_printf(sql, "CASE WHEN u.keep%u THEN t.%s ELSE u.value%u::%s END", i, c->name, i,
                       c->input_type);
        else
            buf_printf(sql, "u.value%u::%s", i, c->input_type);
        separator = ", ";
    }
}

static int delete_without_key(struct apply_batch *b, const struct apply_table *t, struct err *err)
{
    for (size_t i = 0; i < t->changes.count; i++) {
        const struct net_change *change = t->changes.entries[i].value;
        if (!change->counts[APPLY_DELETE])
            continue;
        buf_printf(&b->sql, "DELETE FROM %s%s", get_only(t), t->name);
        put_lookup(b, t, change->row, change->counts[APPLY_DELETE]);
        if (run_statement(b, t, APPLY_DELETE, change->counts[APPLY_DELETE], err))
            return err->code;
    }
    return 0;
}

static int send_action(struct apply_batch *b, const struct apply_table *t, enum apply_action action,
                       struct err *err)
{
    struct buf *sql = &b->sql;
    int count = 0;
    for (size_t i = 0; i < t->changes.count; i++)
        count += ((const struct net_change *)t->changes.entries[i].value)->counts[action];
    if (!count)
        return 0;
    if (action == APPLY_DELETE) {
        if (!t->has_key)
            return delete_without_key(b, t, err);
        buf_printf(sql, "DELETE FROM %s%s t", get_only(t), t->name);
    } else if (action == APPLY_UPDATE) {
        buf_printf(sql, "UPDATE %s%s t SET ", get_only(t), t->name);
        put_assignments(sql, t);
    } else {
        buf_printf(sql, "INSERT INTO %s %s OVERRIDING SYSTEM VALUE SELECT", t->name,
                   t->column_list);
        for (uint32_t i = 0; i < t->column_count; i++)
            buf_printf(sql, "%s u.value%u::%s", i ? "," : "", i, t->columns[i].input_type);
    }
    buf_put_text(sql, action == APPLY_DELETE ? " USING " : " FROM ");
    if (t->column_count)
        put_rows(sql, t, action);
    else
        buf_printf(sql, "generate_series(1, %d)", count);
    return run_statement(b, t, action, count, err);
}

static void clear(struct apply_batch *b)
{
    struct apply_table **tables = (void *)b->tables.data;
    for (size_t i = 0; i < b->tables.len / sizeof(void *); i++) {
        hashmap_done(&tables[i]->changes);
        tables[i]->changes = (struct hashmap){0};
    }
    buf_reset(&b->tables);
    b->unsent_count = 0;
    arena_reset(&b->arena);
}

int apply_batch_send(struct apply_batch *b, struct err *err)
{
    struct apply_table **tables = (void *)b->tables.data;
    for (size_t i = 0; i < b->tables.len / sizeof(void *); i++)
        for (enum apply_action action = APPLY_DELETE; action < APPLY_ACTION_COUNT; action++)
            if (send_action(b, tables[i], action, err))
                return err->code;
    clear(b);
    return 0;
}

/* Leaves the row's key in b->key. */
static struct net_change *find_change(struct apply_batch *b, struct apply_table *t,
                                      const struct pgoutput_value *row)
{
    buf_reset(&b->key);
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (t->has_key && !t->columns[i].is_key)
            continue;
        buf_put_u8(&b->key, row[i].text != NULL);
        buf_put_sized(&b->key, row[i].text, row[i].len);
    }
    const char *key = buf_text(&b->key);
    return t->changes.count ? hashmap_get(&t->changes, key, b->key.len) : NULL;
}

static void fold(struct apply_batch *b, struct apply_table *t, enum apply_action action,
                 const struct pgoutput_value *row)
{
    struct net_change *change = find_change(b, t, row);
    bool is_first = !change;
    if (!t->changes.count) {
        hashmap_init(&t->changes);
        buf_put(&b->tables, &t, sizeof(void *));
    }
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
    change->counts[APPLY_UPDATE] = action == APPLY_UPDATE && !change->counts[APPLY_INSERT];
    if (action == APPLY_DELETE && change->counts[APPLY_INSERT])
        change->counts[APPLY_INSERT]--;
    else if (action != APPLY_UPDATE)
        change->counts[action]++;
    b->unsent_count++;
}

/* Appends the condition that all fixed columns already have their new values. */
static void put_fixed_match(struct apply_batch *b, const struct apply_table *t,
                            const struct pgoutput_value *row)
{
    buf_put_text(&b->sql, "(true");
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (!t->columns[i].is_fixed)
            continue;
        buf_printf(&b->sql, " AND %s = ", t->columns[i].name);
        put_value(b, &row[i], t->columns[i].type);
    }
    buf_put_text(&b->sql, ") IS TRUE");
}

/* Changes a fixed column in the only possible way, by deleting the row and inserting it again. It
 * leaves out a row that an earlier UPDATE has matched, whose change a trigger has refused. */
static int replace_row(struct apply_batch *b, const struct apply_table *t,
                       const struct pgoutput_value *old, const struct pgoutput_value *row,
                       bool is_after_update, struct err *err)
{
    struct buf *sql = &b->sql;
    const char *others = t->other_columns ? t->other_columns : "";
    buf_printf(sql, "WITH d AS (DELETE FROM %s%s", get_only(t), t->name);
    put_lookup(b, t, old, 1);
    if (is_after_update) {
        buf_put_text(sql, " AND NOT ");
        put_fixed_match(b, t, row);
    }
    buf_printf(sql, " RETURNING *) INSERT INTO %s %.*s%s) OVERRIDING SYSTEM VALUE SELECT ", t->name,
               (int)strlen(t->column_list) - 1, t->column_list, others);
    for (uint32_t i = 0; i < t->column_count; i++) {
        buf_put_text(sql, i ? ", " : "");
        if (row[i].is_unchanged)
            buf_put_text(sql, t->columns[i].name);
        else
            put_value(b, &row[i], t->columns[i].input_type);
    }
    buf_printf(sql, "%s FROM d", others);
    return run_statement(b, t, APPLY_UPDATE, 1, err);
}

static int update_row(struct apply_batch *b, const struct apply_table *t,
                      const struct pgoutput_value *old, const struct pgoutput_value *row,
                      struct err *err)
{
    struct buf *sql = &b->sql;
    uint32_t assigned = 0;
    int64_t count = 0;
    buf_printf(sql, "UPDATE %s%s SET ", get_only(t), t->name);
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (t->columns[i].is_fixed)
            continue;
        buf_printf(sql, "%s%s = ", assigned++ ? ", " : "", t->columns[i].name);
        if (row[i].is_unchanged)
            buf_put_text(sql, t->columns[i].name);
        else
            put_value(b, &row[i], t->columns[i].input_type);
    }
    put_lookup(b, t, old, 1);
    if (assigned == t->column_count)
        return run_statement(b, t, APPLY_UPDATE, 1, err);
    buf_put_text(sql, " AND ");
    put_fixed_match(b, t, row);
    if (assigned && run_counting(b, t, APPLY_UPDATE, &count, err))
        return err->code;
    buf_reset(sql);
    buf_reset(&b->parameters);
    return count ? 0 : replace_row(b, t, old, row, assigned > 0, err);
}

static int insert_row(struct apply_batch *b, const struct apply_table *t,
                      const struct pgoutput_value *row, struct err *err)
{
    buf_printf(&b->sql, "INSERT INTO %s %s OVERRIDING SYSTEM VALUE VALUES (", t->name,
               t->column_list);
    for (uint32_t i = 0; i < t->column_count; i++) {
        put_value(b, &row[i], t->columns[i].input_type);
        buf_put_text(&b->sql, i + 1 < t->column_count ? ", " : ")");
    }
    return run_statement(b, t, APPLY_INSERT, 1, err);
}

static bool has_parameter(const struct apply_batch *b, const struct apply_table *t,
                          const struct pgoutput_value *row)
{
    for (uint32_t i = 0; i < t->column_count; i++)
        if (is_parameter(b, &row[i]))
            return true;
    return false;
}

static int add_update(struct apply_batch *b, struct apply_table *t, struct pgoutput *change,
                      struct err *err)
{
    struct pgoutput_value *row = change->new_row;
    const struct pgoutput_value *old = change->has_old_row ? change->old_row : row;
    bool is_in_place = t->has_key && !t->is_ordered;
    bool has_assignment = false;
    bool is_complete = true;
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (row[i].is_unchanged && old[i].text)
            row[i] = old[i];
        is_complete &= !row[i].is_unchanged;
        if (t->columns[i].is_key)
            is_in_place &= row[i].text && old[i].text && row[i].len == old[i].len &&
                           memcmp(row[i].text, old[i].text, row[i].len) == 0;
        else
            is_in_place &= !t->columns[i].is_fixed;
        has_assignment |= !t->columns[i].is_key;
    }
    if (is_in_place && has_assignment && !has_parameter(b, t, row)) {
        fold(b, t, APPLY_UPDATE, row);
        return 0;
    }
    if (t->column_count && (!is_complete || t->may_differ))
        return apply_batch_send(b, err) ? err->code : update_row(b, t, old, row, err);
    fold(b, t, APPLY_DELETE, old);
    fold(b, t, APPLY_INSERT, row);
    return 0;
}

/* An INSERT that a DELETE cancels could have conflicted with a row of the target. */
static bool may_hide_conflict(struct apply_batch *b, struct apply_table *t,
                              const struct pgoutput *change)
{
    if (!t->may_differ || change->kind != PGOUTPUT_DELETE)
        return false;
    const struct net_change *earlier = find_change(b, t, change->old_row);
    return earlier && earlier->counts[APPLY_INSERT];
}

int apply_batch_add(struct apply_batch *b, struct apply_table *t, struct pgoutput *change,
                    struct err *err)
{
    if ((t->is_ordered || may_hide_conflict(b, t, change)) && apply_batch_send(b, err))
        return err->code;
    if (change->kind == PGOUTPUT_INSERT && has_parameter(b, t, change->new_row))
        return apply_batch_send(b, err) ? err->code : insert_row(b, t, change->new_row, err);
    if (change->kind == PGOUTPUT_INSERT)
        fold(b, t, APPLY_INSERT, change->new_row);
    else if (change->kind == PGOUTPUT_DELETE)
        fold(b, t, APPLY_DELETE, change->old_row);
    else if (add_update(b, t, change, err))
        return err->code;
    bool is_full = b->unsent_count >= (size_t)OPTIMIZATION(apply_batch_rows) ||
                   b->arena.total_bytes >= (size_t)OPTIMIZATION(apply_batch_bytes);
    return is_full || t->is_ordered ? apply_batch_send(b, err) : 0;
}

void apply_batch_init(struct apply_batch *b, const struct apply_batch_ops *ops,
                      struct mem_account *account)
{
    *b = (struct apply_batch){.ops = ops};
    arena_init(&b->arena, account);
}

void apply_batch_done(struct apply_batch *b)
{
    clear(b);
    buf_done(&b->tables);
    buf_done(&b->key);
    buf_done(&b->sql);
    buf_done(&b->parameters);
    arena_done(&b->arena);
}
