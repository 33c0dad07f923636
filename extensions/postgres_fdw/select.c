/* select.c: writes the query of a foreign scan, with its joins and aggregates. */
#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/mark.h"
#include "extensions/postgres_fdw/write.h"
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

static void write_conditions(struct writer *w, const char *keyword)
{
    const struct foreign_query *q = w->query;
    for (uint32_t i = 0; i < q->join_key_count + q->term_count; i++) {
        put(w, i ? " AND " : keyword);
        if (i < q->join_key_count)
            w->has_failed |=
                !fdw_deparse_join_key(q, q->join_keys[0][i], q->join_keys[1][i], w->out);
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
        if (!q->rel)
            write_expr(w, q->columns[key->column]);
        else if (fdw_deparse_is_string(key->type))
            fdw_deparse_declared(q, key->column, sql);
        else
            write_table_column(w, key->column);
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
                                            write_query,  fdw_deparse_change, fdw_mark_strip};
