/* bind_ordered_set.c: binds ordered-set and hypothetical-set aggregates (WITHIN GROUP).
 *
 * percentile_cont, percentile_disc and mode are rewritten as expressions over cairn_sorted_value
 * (agg_sorted_value.h). Percentiles whose fractions can vary, or are very many, index a sorted
 * array_agg instead. rank, dense_rank, percent_rank and cume_dist compute the position of a
 * hypothetical row, and are rewritten as filtered counts.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/binder.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "types/func/aggregate/agg_sorted_value.h"
#include "types/type/array.h"

/* Each fraction adds columns to the aggregation, so a longer list uses the array. */
enum { SORTED_VALUE_FRACTIONS_MAX = 128 };

/* The SQL texts for the values of a group. */
struct sorted_values {
    const char *array; /* The sorted array of the non-null values. */
    const char *value; /* One row's value, or NULL if the array must be used. */
    const char *direction;
    uint32_t type;
    bool are_arrays; /* An array cannot contain arrays, so `array` has their text forms. */
};

enum ordered {
    ORDERED_CONT,
    ORDERED_DISC,
    ORDERED_MODE,
    ORDERED_RANK, /* This and the following values are the hypothetical-set aggregates. */
    ORDERED_DENSE_RANK,
    ORDERED_PERCENT_RANK,
    ORDERED_CUME_DIST,
    ORDERED_COUNT
};

static const char *const names[ORDERED_COUNT] = {
    "percentile_cont", "percentile_disc", "mode",     "rank",
    "dense_rank",      "percent_rank",    "cume_dist"};

static enum ordered find_name(const struct ast_func_call *call)
{
    const char *name = ast_string_at(call->name, ast_count(call->name) - 1);
    uint32_t i = 0;
    while (i < ORDERED_COUNT && strcmp(names[i], name) != 0)
        i++;
    return (enum ordered)i;
}

/* Appends the SQL for percentile_cont. The fraction selects a zero-based position in the sorted
 * array, and a position between two elements is interpolated linearly. */
static void put_cont(const char *values, const char *fraction, struct buf *sql)
{
    struct buf place = {0};
    buf_printf(&place, "(%s::pg_catalog.float8 * (pg_catalog.cardinality(%s) - 1))", fraction,
               values);
    const char *p = buf_text(&place);
    buf_printf(sql,
               "CASE WHEN pg_catalog.floor(%s) = %s THEN %s[%s::int4 + 1] ELSE "
               "%s[pg_catalog.floor(%s)::int4 + 1] + (%s[pg_catalog.ceil(%s)::int4 + 1] - "
               "%s[pg_catalog.floor(%s)::int4 + 1]) * (%s - pg_catalog.floor(%s)) END",
               p, p, values, p, values, p, values, p, values, p, p, p);
    buf_done(&place);
}

static void put_disc(const char *values, const char *fraction, struct buf *sql)
{
    buf_printf(sql,
               "%s[CASE %s WHEN 0 THEN 1 ELSE pg_catalog.ceil(%s::pg_catalog.float8 * "
               "pg_catalog.cardinality(%s))::int4 END]",
               values, fraction, fraction, values);
}

static void put_percentile(enum ordered which, const char *values, const char *fraction,
                           struct buf *sql)
{
    if (which == ORDERED_CONT)
        put_cont(values, fraction, sql);
    else
        put_disc(values, fraction, sql);
}

static void put_sorted_value(const struct sorted_values *values, enum sorted_value_method method,
                             const char *fraction, struct buf *sql)
{
    buf_printf(sql, "pg_catalog.cairn_sorted_value(%s, %d, '%s' ORDER BY %s%s)", values->value,
               (int)method, fraction, values->value, values->direction);
}

/* Appends the same interpolation as put_cont, without an array. */
static void put_interpolation(const struct sorted_values *values, const char *fraction,
                              struct buf *sql)
{
    struct buf place = {0}, lower = {0};
    buf_printf(&place, "(%s::pg_catalog.float8 * (pg_catalog.count(%s) - 1))", fraction,
               values->value);
    put_sorted_value(values, SORTED_VALUE_LOWER, fraction, &lower);
    const char *p = buf_text(&place), *low = buf_text(&lower);
    buf_printf(sql, "CASE WHEN pg_catalog.floor(%s) = %s THEN %s ELSE %s + (", p, p, low, low);
    put_sorted_value(values, SORTED_VALUE_UPPER, fraction, sql);
    buf_printf(sql, " - %s) * (%s - pg_catalog.floor(%s)) END", low, p, p);
    buf_done(&place);
    buf_done(&lower);
}

/* Appends the SQL for a percentile with a constant fraction. Fails if the fraction is not between 0
 * and 1. */
static int put_constant(enum ordered which, const struct sorted_values *values,
                        const struct datum *fraction, struct buf *sql, struct err *err)
{
    char text[40];
    if (fraction->null) {
        buf_printf(sql, "%s[NULL::int4]", values->array);
        return 0;
    }
    if (!(fraction->u.f64 >= 0 && fraction->u.f64 <= 1))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       isnan(fraction->u.f64) ? "percentile value NaN is not between 0 and 1"
                                              : "percentile value %g is not between 0 and 1",
                       fraction->u.f64);
    snprintf(text, sizeof text, "%.17g", fraction->u.f64);
    if (!values->value)
        put_percentile(which, values->array, text, sql);
    else if (which == ORDERED_CONT)
        put_interpolation(values, text, sql);
    else
        put_sorted_value(values, SORTED_VALUE_DISCRETE, text, sql);
    return 0;
}

/* Returns the number of dimensions of the array in which element `at` starts a new subarray. */
static uint32_t count_beginnings(const struct array *a, uint32_t at)
{
    uint32_t n = 0;
    for (; n < a->n_dims && at % (uint32_t)a->dims[a->n_dims - 1 - n] == 0; n++)
        at /= (uint32_t)a->dims[a->n_dims - 1 - n];
    return n;
}

/* Appends the SQL for a constant array of fractions. The result has one percentile for each
 * fraction, in an array of the same shape, and is null if the group has no values. */
static int put_constants(enum ordered which, struct sorted_values values,
                         const struct datum *fractions, struct buf *sql, struct err *err)
{
    struct array a;
    struct datum fraction;
    int rc = 0;
    if (fractions->null || !array_open(&fractions->u.bytes, &a) || a.n == 0) {
        buf_printf(sql, fractions->null ? "%s[NULL::int4:1]" : "%s[2:1]", values.array);
        return 0;
    }
    buf_printf(sql, "CASE WHEN pg_catalog.count(%s) > 0 THEN ", values.value);
    if (a.n > SORTED_VALUE_FRACTIONS_MAX)
        values.value = NULL;
    for (uint32_t i = 0; rc == 0 && array_next(&a, &fraction); i++) {
        buf_put_text(sql, i ? ", " : "");
        for (uint32_t k = count_beginnings(&a, i); k > 0; k--)
            buf_put_text(sql, "ARRAY[");
        rc = put_constant(which, &values, &fraction, sql, err);
        for (uint32_t k = count_beginnings(&a, i + 1); k > 0; k--)
            buf_put_text(sql, "]");
    }
    buf_put_text(sql, " END");
    return rc;
}

/* Appends the SQL for a percentile whose fraction is known only at execution time. If the fraction
 * is out of range, the SQL provokes a numeric overflow, which has the same SQLSTATE as PostgreSQL's
 * error. */
static int put_computed(struct binder *b, enum ordered which, const struct sorted_values *values,
                        const struct ast_node *node, const struct expr *fraction, struct buf *sql,
                        struct err *err)
{
    uint32_t traits = expr_traits(fraction);
    if (traits & EXPR_HAS_AGG) {
        err_set(err, ERR_GROUPING_ERROR, "aggregate function calls cannot be nested");
        return bind_error(b, node, err);
    }
    if (fraction->type != TYPE_FLOAT8 ||
        (traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_HAS_WINDOW | EXPR_HAS_SRF))) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s with a non-constant argument is not supported",
                names[which]);
        return bind_error(b, node, err);
    }
    const char *checked = "(CASE WHEN ($2)::pg_catalog.float8 NOT BETWEEN 0 AND 1 THEN "
                          "pg_catalog.exp(1000::pg_catalog.float8) ELSE ($2) END)";
    if (which == ORDERED_CONT || (traits & (EXPR_HAS_COLUMN | EXPR_HAS_OUTER)))
        put_percentile(which, values->array, checked, sql);
    else
        buf_printf(sql,
                   "CASE WHEN %s IS NOT NULL THEN "
                   "pg_catalog.cairn_sorted_value(%s, %d, coalesce(%s, 0) ORDER BY %s%s) END",
                   checked, values->value, SORTED_VALUE_DISCRETE, checked, values->value,
                   values->direction);
    return 0;
}

static int put_fractions(struct binder *b, enum ordered which, const struct sorted_values *values,
                         const struct ast_node *node, struct expr *fraction, struct buf *sql,
                         struct err *err)
{
    bool many = array_element_type(fraction->type) != 0;
    uint32_t type = many ? TYPE_FLOAT8_ARRAY : TYPE_FLOAT8;
    if (!coerce_possible(fraction->type, type, COERCE_IMPLICIT)) {
        err_set(err, ERR_UNDEFINED_FUNCTION, "function %s(%s) does not exist", names[which],
                type_name(fraction->type, b->arena));
        return bind_error(b, node, err);
    }
    if (many && values->are_arrays) {
        err_set(err, ERR_UNDEFINED_OBJECT, "could not find array type for data type %s",
                type_name(values->type, b->arena));
        return bind_error(b, node, err);
    }
    int rc = coerce_to(b, fraction, type, -1, COERCE_IMPLICIT, &fraction, err);
    if (rc == 0)
        rc = expr_fold(b->arena, fraction, b->opt->env, false, &fraction, err);
    if (rc)
        return rc;
    if (fraction->op != EXPR_CONST)
        return put_computed(b, which, values, node, fraction, sql, err);
    return many ? put_constants(which, *values, &fraction->value, sql, err)
                : put_constant(which, values, &fraction->value, sql, err);
}

static const char *name_sort_operator(const struct ast_sort_by *by)
{
    if (by->dir == AST_SORT_USING)
        return ast_string_at(by->using_op, ast_count(by->using_op) - 1);
    return by->dir == AST_SORT_DESC ? ">" : "<";
}

static bool is_descending(const struct ast_sort_by *by)
{
    return strcmp(name_sort_operator(by), ">") == 0;
}

static int check_sort_operators(struct binder *b, const struct ast_func_call *call, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(call->order_by); i++) {
        const struct ast_sort_by *by = ast_to(sort_by, call->order_by->items[i]);
        if (is_descending(by) || strcmp(name_sort_operator(by), "<") == 0)
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "WITHIN GROUP (ORDER BY ... USING %s) is not supported", name_sort_operator(by));
        return bind_error(b, &by->node, err);
    }
    return 0;
}

/* Makes the SQL texts for the group's values. In the SQL, $1 is the value
 * and $3 is the FILTER condition. percentile_cont accepts only numbers and intervals, because it
 * must interpolate. */
static int describe_values(struct binder *b, const struct ast_func_call *call, enum ordered which,
                           uint32_t type, struct sorted_values *out, struct err *err)
{
    const struct ast_sort_by *by = ast_to(sort_by, call->order_by->items[0]);
    const char *cast = "";
    if (which == ORDERED_CONT && type != TYPE_INTERVAL) {
        if (type != TYPE_UNKNOWN && !coerce_possible(type, TYPE_FLOAT8, COERCE_IMPLICIT)) {
            err_set(err, ERR_UNDEFINED_FUNCTION, "function %s(numeric, %s) does not exist",
                    names[which], type_name(type, b->arena));
            err_hint(err, "No function matches the given name and argument types. You might need "
                          "to add explicit type casts.");
            return bind_error(b, &call->node, err);
        }
        cast = "::pg_catalog.float8";
    }
    out->direction = is_descending(by) ? " DESC" : "";
    out->type = type;
    out->are_arrays = array_element_type(type) != 0;
    /* IS NOT NULL would also reject a composite value that has a null field. */
    out->array = arena_printf(b->arena,
                              "(pg_catalog.array_agg(($1)%s ORDER BY ($1)%s%s) "
                              "FILTER (WHERE %spg_catalog.num_nulls(($1)%s) = 0))",
                              out->are_arrays ? "::pg_catalog.text" : cast, cast, out->direction,
                              call->filter ? "($3) AND " : "", cast);
    /* Calls with a FILTER clause could not share their sort, so the filter makes the value null. */
    out->value =
        arena_printf(b->arena, call->filter ? "CASE WHEN $3 THEN ($1)%s END" : "($1)%s", cast);
    return 0;
}

/* ---- hypothetical-set aggregates: parameters are n sort keys, n values, then the filter ---- */

/* Appends a condition that is true if an input row sorts before the hypothetical row. If `ties` is
 * set, the condition is also true for its peers. */
static void put_before(const struct ast_func_call *call, bool ties, struct buf *sql)
{
    uint32_t n = ast_count(call->order_by);
    if (call->filter)
        buf_printf(sql, "($%u) AND ", 2 * n + 1);
    buf_put_text(sql, "CASE");
    for (uint32_t key = 1; key <= n; key++) {
        const struct ast_sort_by *by = ast_to(sort_by, call->order_by->items[key - 1]);
        bool desc = is_descending(by);
        bool nulls_first = by->nulls == AST_NULLS_DEFAULT ? desc : by->nulls == AST_NULLS_FIRST;
        buf_printf(sql,
                   " WHEN ($%u) IS DISTINCT FROM ($%u) THEN coalesce(($%u) %c ($%u), "
                   "pg_catalog.num_nulls($%u) = %d)",
                   key, n + key, key, desc ? '>' : '<', n + key, key, nulls_first);
    }
    buf_printf(sql, " ELSE %s END", ties ? "true" : "false");
}

static void put_hypothetical(const struct ast_func_call *call, enum ordered which, struct buf *sql)
{
    uint32_t n = ast_count(call->order_by);
    buf_printf(sql, "(%d + pg_catalog.count(%s", which != ORDERED_PERCENT_RANK,
               which == ORDERED_DENSE_RANK ? "DISTINCT ROW(0" : "*");
    for (uint32_t key = 1; which == ORDERED_DENSE_RANK && key <= n; key++)
        buf_printf(sql, ", $%u%s", key, key == n ? ")" : "");
    buf_put_text(sql, ") FILTER (WHERE ");
    put_before(call, which == ORDERED_CUME_DIST, sql);
    buf_put_text(sql, "))");
    if (which != ORDERED_PERCENT_RANK && which != ORDERED_CUME_DIST)
        return;
    buf_printf(sql, "::pg_catalog.float8 / greatest(1, %d + pg_catalog.count(*)",
               which == ORDERED_CUME_DIST);
    if (call->filter)
        buf_printf(sql, " FILTER (WHERE $%u)", 2 * n + 1);
    buf_put_text(sql, ")");
}

static int find_column(struct ast_node *node, void *found)
{
    *(bool *)found |= ast_is(column_ref, node);
    return 0;
}

static int hypothetical_tree(struct binder *b, const struct ast_func_call *call, enum ordered which,
                             struct ast_node **out, struct err *err)
{
    uint32_t n = ast_count(call->order_by);
    struct ast_node **parts = arena_array(b->arena, struct ast_node *, 2 * n + 1);
    struct buf sql = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_sort_by *by = ast_to(sort_by, call->order_by->items[i]);
        bool varies = false;
        parts[i] = by->expr;
        parts[n + i] = call->args->items[i];
        (void)ast_walk(parts[n + i], b->arena, find_column, &varies);
        if (!varies)
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s with a non-constant argument is not supported",
                names[which]);
        return bind_error(b, parts[n + i], err);
    }
    parts[(size_t)2 * n] = call->filter;
    put_hypothetical(call, which, &sql);
    const char *text = arena_strdup(b->arena, buf_text(&sql));
    buf_done(&sql);
    int rc = parse_expression(text, strlen(text), b->arena, out, err);
    if (rc == 0)
        *out = ast_fill(b->arena, *out, parts);
    return rc;
}

/* ---- entry points ---- */

int ordered_argument(struct binder *b, const struct ast_func_call *call,
                     const struct ast_node **out, struct err *err)
{
    enum ordered which = find_name(call);
    uint32_t n = which == ORDERED_MODE ? 0 : 1;
    *out = NULL;
    if (!call->within_group && which <= ORDERED_DISC && ast_count(call->args) == 2 &&
        !bind_find_routines(b, ast_count(call->name) > 1 ? ast_string_at(call->name, 0) : NULL,
                            names[which]))
        err_set(err, ERR_WRONG_OBJECT_TYPE, "WITHIN GROUP is required for ordered-set aggregate %s",
                names[which]);
    else if (!call->within_group || which == ORDERED_COUNT)
        return 0;
    else if (call->over)
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "OVER is not supported for ordered-set aggregate %s", names[which]);
    else if (which >= ORDERED_RANK && ast_count(call->args) != ast_count(call->order_by))
        err_set(err, ERR_UNDEFINED_FUNCTION,
                "%s requires as many direct arguments as ORDER BY expressions", names[which]);
    else if (which < ORDERED_RANK && (ast_count(call->args) != n || ast_count(call->order_by) != 1))
        err_set(err, ERR_UNDEFINED_FUNCTION,
                "%s requires %u direct argument%s and one ORDER BY expression", names[which], n,
                n == 1 ? "" : "s");
    else
        *out = ast_to(sort_by, call->order_by->items[0])->expr;
    return *out ? 0 : bind_error(b, &call->node, err);
}

int ordered_tree(struct binder *b, const struct ast_func_call *call, uint32_t type,
                 struct expr *fraction, struct ast_node **out, struct err *err)
{
    enum ordered which = find_name(call);
    if (check_sort_operators(b, call, err))
        return err->code;
    if (which >= ORDERED_RANK)
        return hypothetical_tree(b, call, which, out, err);
    struct sorted_values values = {0};
    struct buf sql = {0};
    int rc = describe_values(b, call, which, type, &values, err);
    if (rc == 0 && which == ORDERED_MODE)
        put_sorted_value(&values, SORTED_VALUE_MODE, "0", &sql);
    else if (rc == 0)
        rc = put_fractions(b, which, &values, call->args->items[0], fraction, &sql, err);
    const char *text = rc ? NULL : arena_strdup(b->arena, buf_text(&sql));
    buf_done(&sql);
    if (rc == 0)
        rc = parse_expression(text, strlen(text), b->arena, out, err);
    struct ast_node *parts[] = {ast_to(sort_by, call->order_by->items[0])->expr,
                                ast_count(call->args) ? call->args->items[0] : NULL, call->filter};
    if (rc == 0)
        *out = ast_fill(b->arena, *out, parts);
    if (rc == 0 && values.are_arrays && which == ORDERED_DISC) {
        struct ast_type_cast *cast = ast_new(b->arena, type_cast);
        cast->arg = *out;
        cast->type = bound_type_name(b->arena, type);
        *out = &cast->node;
    }
    return rc;
}
