/* select.c: writes the query of a foreign scan, with its joins and aggregates. */
#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/write.h"
#include "planner/catalog/collation.h"
#include "planner/plan/plan.h"

struct writer {
    const struct foreign_query *query;
    struct foreign_text *out;
    bool omits_inputs; /* The text only serves to check one level. */
    bool has_failed;
};

static void write_level(struct writer *w);

static void put(struct writer *w, const char *text)
{
    buf_put_text(&w->out->sql, text);
}

static void write_expr(struct writer *w, struct expr *e)
{
    w->has_failed |= !fdw_deparse_expr(w->query, e, w->out);
}

static void write_table_column(struct writer *w, int32_t attnum)
{
    if (attnum == REL_KEY)
        put(w, FDW_ROW_IDENTITY);
    else if (attnum == CATALOG_ROWID || !attnum)
        put(w, attnum ? "0" : "NULL");
    else
        fdw_deparse_column(&w->out->sql, cat_column_at(w->query->rel->object->relation, attnum));
}

/* The remote column may have another type. Unlike a cast, concat gives the text of a scan. */
static void write_text_key(struct writer *w, const struct expr *column)
{
    put(w, "CASE WHEN ");
    fdw_deparse_input_column(&w->out->sql, column->rel, column->index);
    put(w, "::text IS NOT NULL THEN concat(");
    fdw_deparse_input_column(&w->out->sql, column->rel, column->index);
    put(w, ") END");
}

static bool is_text_column(const struct expr *e)
{
    return e->op == EXPR_COLUMN && (e->type == TYPE_TEXT || e->type == TYPE_VARCHAR);
}

/* A column that is only passed on may have any type, and keeps the text of its remote type. */
static void write_select_list(struct writer *w)
{
    const struct foreign_query *q = w->query;
    put(w, q->column_count ? "SELECT " : "SELECT NULL");
    for (uint32_t i = 0; i < q->column_count; i++) {
        put(w, i ? ", " : "");
        if (q->rel)
            write_table_column(w, q->attnums[i]);
        else if (q->columns[i]->op == EXPR_COLUMN && !q->is_aggregate)
            fdw_deparse_input_column(&w->out->sql, q->columns[i]->rel, q->columns[i]->index);
        else if (is_text_column(q->columns[i]))
            write_text_key(w, q->columns[i]);
        else
            write_expr(w, q->columns[i]);
    }
}

static void write_input(struct writer *w, uint32_t number)
{
    struct writer inner = {w->query->inputs[number], w->out};
    if (w->omits_inputs)
        return;

    put(w, "(");
    write_level(&inner);
    buf_printf(&w->out->sql, ") r%u", number + 1);
    for (uint32_t i = 0; i < inner.query->column_count; i++)
        buf_printf(&w->out->sql, "%sc%u", i ? ", " : " (", i + 1);
    put(w, inner.query->column_count ? ")" : "");
}

/* Returns the collation of the table's column that `e` passes on, or 0. */
static uint32_t find_declared_collation(const struct foreign_query *q, const struct expr *e)
{
    for (;; e = q->columns[e->index]) {
        while (e->op == EXPR_RELABEL)
            e = e->args[0];
        if (e->op != EXPR_COLUMN)
            return 0;
        q = q->inputs[e->rel];
        if (q->rel)
            break;
    }

    int32_t attnum = q->attnums[e->index];
    bool is_stored = attnum > 0 && attnum < CATALOG_ROWID;
    return is_stored ? cat_column_at(q->rel->object->relation, attnum)->collation : 0;
}

/* The server could not choose between the collations of two columns, so the query names one. That
 * would hide the indexes of columns that are declared with the same other collation. */
static void write_join_key(struct writer *w, uint32_t i)
{
    struct expr *left = w->query->join_keys[0][i], *right = w->query->join_keys[1][i];
    uint32_t collation = find_declared_collation(w->query, left);
    bool share_collation = collation && collation != COLLATION_DEFAULT &&
                           collation == find_declared_collation(w->query, right);

    write_expr(w, left);
    put(w, " = ");
    write_expr(w, right);
    put(w, fdw_deparse_is_string(right->type) && !share_collation ? " COLLATE \"default\"" : "");
}

static void write_conditions(struct writer *w, const char *keyword)
{
    const struct foreign_query *q = w->query;
    for (uint32_t i = 0; i < q->join_key_count + q->term_count; i++) {
        put(w, i ? " AND " : keyword);
        if (i < q->join_key_count)
            write_join_key(w, i);
        else
            write_expr(w, q->terms[i - q->join_key_count]);
    }
}

static void write_join(struct writer *w)
{
    const struct foreign_query *q = w->query;
    write_input(w, q->tested_input);
    if (q->join_type == PLAN_JOIN_SEMI || q->join_type == PLAN_JOIN_ANTI) {
        put(w, q->join_type == PLAN_JOIN_SEMI ? " WHERE" : " WHERE NOT");
        put(w, " EXISTS (SELECT 1 FROM ");
        write_input(w, !q->tested_input);
        write_conditions(w, " WHERE ");
        put(w, ")");
        return;
    }

    put(w, q->join_type == PLAN_JOIN_INNER  ? " JOIN "
           : q->join_type == PLAN_JOIN_LEFT ? " LEFT JOIN "
                                            : " FULL JOIN ");
    write_input(w, 1);
    write_conditions(w, " ON ");
    put(w, q->join_key_count || q->term_count ? "" : " ON true");
}

static void write_order(struct writer *w)
{
    const struct foreign_query *q = w->query;
    struct buf *sql = &w->out->sql;
    for (const struct foreign_sort_key *key = q->keys; key < q->keys + q->key_count; key++) {
        put(w, key == q->keys ? " ORDER BY " : ", ");
        if (q->rel) {
            write_table_column(w, key->column);
            put(w, key->type == TYPE_TEXT ? "::text" : ""); /* The column may be an enum. */
        } else {
            write_expr(w, q->columns[key->column]);
        }
        buf_printf(sql, "%s %s NULLS %s", fdw_deparse_is_string(key->type) ? " COLLATE \"C\"" : "",
                   key->is_descending ? "DESC" : "ASC", key->has_nulls_first ? "FIRST" : "LAST");
    }
}

static bool is_small_count(const struct expr *e)
{
    return !e || (e->op == EXPR_CONST && !e->value.null && e->value.u.i64 >= 0 &&
                  e->value.u.i64 <= INT32_MAX);
}

/* LEAST turns a null into a count that is as good as none, and keeps the sum from overflowing. */
static void write_clamped(struct writer *w, struct expr *count)
{
    put(w, "LEAST(");
    fdw_deparse_value(w->query, count, w->out);
    put(w, ", 1000000000000000000)");
}

static void write_limit(struct writer *w, struct expr *limit, struct expr *offset)
{
    put(w, " LIMIT ");
    if (is_small_count(limit) && is_small_count(offset)) {
        buf_printf(&w->out->sql, "%lld",
                   (long long)limit->value.u.i64 + (offset ? offset->value.u.i64 : 0));
    } else if (!offset) {
        fdw_deparse_value(w->query, limit, w->out);
    } else {
        write_clamped(w, limit);
        put(w, " + ");
        write_clamped(w, offset);
    }
}

static void write_lock(struct writer *w, const struct rel *rel)
{
    put(w, rel->lock <= KV_LOCK_SHARE ? " FOR SHARE" : " FOR UPDATE");
    if (rel->wait != KV_WAIT)
        put(w, rel->wait == KV_SKIP_LOCKED ? " SKIP LOCKED" : " NOWAIT");
}

static void write_level(struct writer *w)
{
    const struct foreign_query *q = w->query;
    write_select_list(w);
    put(w, " FROM ");
    if (q->rel) {
        fdw_deparse_table(&w->out->sql, q->view, q->rel->object);
        write_conditions(w, " WHERE ");
    } else if (q->inputs[1]) {
        write_join(w);
    } else {
        write_input(w, 0);
    }

    for (uint32_t i = 0; i < q->group_count; i++) {
        buf_printf(&w->out->sql, "%s%u", i ? ", " : " GROUP BY ", i + 1);
        w->has_failed |= !fdw_deparse_is_key(q->columns[i]->type);
    }
    write_order(w);
    if (q->limit)
        write_limit(w, q->limit, q->offset);
    if (q->rel && q->rel->lock && !q->is_locked_by_write)
        write_lock(w, q->rel);
}

static void write_query(const struct foreign_query *query, struct foreign_text *out)
{
    write_level(&(struct writer){query, out});
}

static bool accepts_level(const struct foreign_query *query)
{
    struct foreign_text text = {0};
    struct writer w = {query, &text, .omits_inputs = true};
    write_level(&w);
    buf_done(&text.sql);
    return !w.has_failed;
}

static bool accepts_term(const struct foreign_query *query, struct expr *term)
{
    struct foreign_text text = {0};
    bool is_sent = fdw_deparse_expr(query, term, &text);
    buf_done(&text.sql);
    return is_sent;
}

const struct foreign_planner fdw_planner = {accepts_term, fdw_deparse_is_key, accepts_level,
                                            write_query, fdw_deparse_change};
