/* query_function_search.c: ts_rewrite with a query of rules, and ts_stat. */
#include <string.h>

#include "server/query/function/query_function.h"
#include "server/query/function/text_query.h"
#include "types/search/query_rewrite.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* ---- ts_rewrite ---- */

struct rewriting {
    struct mem_account *account;
    struct buf query;
};

static int apply_rule(void *ctx, const struct datum *rule, struct err *err)
{
    struct rewriting *r = ctx;
    struct buf next = {0};
    if (rule[0].null || rule[1].null || !r->query.len)
        return 0;
    struct bytes_view query = view_of(r->query.data, (uint32_t)r->query.len);
    int rc =
        query_rewrite_apply(&query, &rule[0].u.bytes, &rule[1].u.bytes, r->account, &next, err);
    buf_done(&r->query);
    r->query = next;
    return rc;
}

int query_function_ts_rewrite(struct host_answer *a, struct err *err)
{
    const struct datum only_sort[] = {datum_bytes("", 0), datum_bytes("", 0)};
    struct rewriting r = {a->arena->account};
    struct result_shape shape;
    const char *sql;
    if (text_query_describe(a, arg_text(a, 1), &shape, &sql, err))
        return err->code;
    if (shape.n != 2 || shape.columns[0].type_oid != TYPE_TSQUERY ||
        shape.columns[1].type_oid != TYPE_TSQUERY)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "ts_rewrite query must return two tsquery columns");
    buf_put(&r.query, view_data(&a->args[0].u.bytes), a->args[0].u.bytes.len);
    int rc =
        text_query_run(a, sql, apply_rule, &r, err) ? err->code : apply_rule(&r, only_sort, err);
    answer_buf(a, &r.query);
    return rc;
}

/* ---- ts_stat ---- */

struct word_list {
    struct arena *arena;
    struct array_builder rows;
    size_t size_bytes;
};

static int add_word(void *ctx, const struct datum *values, struct err *err)
{
    static const char *const names[] = {"word", "ndoc", "nentry"};
    struct word_list *list = ctx;
    struct buf row = {0};
    record_begin(&row, sizeof names / sizeof *names);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        record_add(&row, i ? TYPE_INT4 : TYPE_TEXT, names[i], (uint32_t)strlen(names[i]),
                   &values[i]);
    struct datum record = datum_bytes(row.data, (uint32_t)row.len);
    array_add(&list->rows, &record);
    list->size_bytes += row.len;
    buf_done(&row);
    return type_check_room(list->arena, list->size_bytes, err);
}

/* Returns an expression for the number of times that a document has the word `w`. */
static const char *count_entries(struct host_answer *a)
{
    const char *weights = a->n_args > 1 ? arg_text(a, 1) : "", *kept = "w.weights";
    if (!strpbrk(weights, "ABCDabcd"))
        return "coalesce(pg_catalog.cardinality(w.weights), 1)";
    for (int i = 0; i < 4; i++)
        if (!strchr(weights, 'A' + i) && !strchr(weights, 'a' + i))
            kept = arena_printf(a->arena, "pg_catalog.array_remove(%s, '%c')", kept, 'A' + i);
    return arena_printf(a->arena, "pg_catalog.cardinality(%s)", kept);
}

int query_function_ts_stat(struct host_answer *a, struct err *err)
{
    struct word_list list = {a->arena};
    struct result_shape shape;
    const char *sql;
    if (text_query_describe(a, arg_text(a, 0), &shape, &sql, err))
        return err->code;
    if (shape.n != 1 || shape.columns[0].type_oid != TYPE_TSVECTOR)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "ts_stat query must return one tsvector column");
    sql = arena_printf(a->arena,
                       "SELECT word, pg_catalog.count(*)::int, pg_catalog.sum(n)::int "
                       "FROM (SELECT w.lexeme COLLATE pg_catalog.\"C\", %s "
                       "FROM (%s\n) d (v), pg_catalog.unnest(d.v) w) e (word, n) "
                       "WHERE n OPERATOR(pg_catalog.>) 0 GROUP BY 1 ORDER BY 1 DESC",
                       count_entries(a), sql);
    array_begin(&list.rows, TYPE_RECORD);
    int rc = text_query_run(a, sql, add_word, &list, err);
    *a->out = array_end(&list.rows, a->arena);
    return rc;
}
