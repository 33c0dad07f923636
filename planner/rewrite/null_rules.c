/* null_rules.c: rewrites null-safe equalities, and counts of columns that are never null. */
#include "planner/rewrite/null_rules.h"

#include "base/config/optimization.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/opt/node/speculation.h"
#include "types/expr/imply.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

/* ---- columns that are never null ---- */

/* Returns whether every row of `j` has a row of the relation. */
static bool is_preserved(const struct join_node *j, uint32_t rel)
{
    for (; j && !j->is_leaf && j->type != PLAN_JOIN_FULL; j = j->left)
        if (j->type == PLAN_JOIN_INNER && is_preserved(j->right, rel))
            return true;
    return j && j->is_leaf && j->rel == rel;
}

/* Returns the stored table of which `e` is a column, and sets *attnum. Returns NULL otherwise. */
static const struct cat_relation *find_table(const struct planner *p, const struct expr *e,
                                             int32_t *attnum)
{
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(p->b, e->rel) : NULL;
    if (!rel || rel->kind != REL_TABLE || (rel->partitioned && !is_partitioned(rel->object)))
        return NULL;

    const struct cat_relation *table = rel->object->relation;
    *attnum = rel->columns[e->index].attnum;
    return table->system || table->is_foreign || *attnum <= 0 ? NULL : table;
}

static bool has_key_column(const struct cat_index *index, int32_t attnum)
{
    for (uint32_t i = 0; i < index->n_keys; i++)
        if (index->keys[i].attnum == attnum)
            return true;
    return false;
}

static bool is_never_null(const struct planner *p, const struct join_node *rows,
                          const struct expr *value)
{
    const struct expr *column = expr_bare(value);
    int32_t attnum;
    const struct cat_relation *table = find_table(p, column, &attnum);
    return table && !table->hidden_rowid && table->n_indexes && table->indexes->primary &&
           has_key_column(table->indexes, attnum) && is_preserved(rows, column->rel);
}

static bool is_indexed(const struct planner *p, const struct expr *value)
{
    int32_t attnum;
    const struct cat_relation *table = find_table(p, expr_bare(value), &attnum);
    for (uint32_t i = 0; table && i < table->n_indexes; i++)
        if (has_key_column(&table->indexes[i], attnum))
            return true;
    return false;
}

/* ---- null-safe equalities ---- */

static bool is_equality_operator(uint32_t oper)
{
    return oper && oper_strategy(oper) == STRATEGY_EQ;
}

static bool tests_null(const struct expr *test, const struct expr *value)
{
    return test->op == EXPR_IS_NULL && !test->sub &&
           expr_equal(expr_bare(test->args[0]), expr_bare(value));
}

static bool tests_both_null(const struct expr *e, struct expr *const *values)
{
    if (e->op != EXPR_AND || e->n_args != 2)
        return false;
    return (tests_null(e->args[0], values[0]) && tests_null(e->args[1], values[1])) ||
           (tests_null(e->args[0], values[1]) && tests_null(e->args[1], values[0]));
}

static struct expr *find_only_element(const struct expr *e)
{
    bool has_one = e->op == EXPR_ARRAY && e->n_args == 1 && !array_element_type(e->args[0]->type);
    return has_one ? e->args[0] : NULL;
}

/* A subquery's arrays are met again once it has become a join, where more is known of its keys. */
static const struct expr *compare_elements(struct planner *p, const struct expr *term)
{
    struct expr *a = find_only_element(term->args[0]), *b = find_only_element(term->args[1]);
    bool are_integers = a && b && type_is_integer(a->type) && type_is_integer(b->type);
    bool are_uuids = a && b && a->type == TYPE_UUID && b->type == TYPE_UUID;
    return are_integers || are_uuids ? expr_oper(p->arena, oper_exact("=", a->type, b->type), a, b)
                                     : NULL;
}

/* Returns the comparison within a null-safe equality, or NULL if `term` is none. */
static const struct expr *find_comparison(struct planner *p, const struct expr *term)
{
    if (term->op == EXPR_FUNC && is_equality_operator(term->oper))
        return compare_elements(p, term);

    bool is_negated = term->op == EXPR_NOT;
    const struct expr *test = is_negated ? term->args[0] : term;
    if (test->op == EXPR_DISTINCT)
        return test->sub != is_negated && is_equality_operator(test->oper) ? test : NULL;

    for (uint32_t i = 0; term->op == EXPR_OR && term->n_args == 2 && i < 2; i++) {
        const struct expr *arm = term->args[i];
        if (arm->op == EXPR_FUNC && is_equality_operator(arm->oper) &&
            tests_both_null(term->args[1 - i], arm->args))
            return arm;
    }
    return NULL;
}

static bool joins_rows(const struct expr *a, const struct expr *b)
{
    enum { ROW_TRAITS = EXPR_HAS_COLUMN | EXPR_HAS_OUTER };
    struct relset left = relset_of(a), right = relset_of(b);
    return (expr_traits(a) & ROW_TRAITS) && (expr_traits(b) & ROW_TRAITS) &&
           !relset_overlap(&left, &right) && !(relset_empty(&left) && relset_empty(&right));
}

static struct expr *make_array(struct planner *p, struct expr *value, uint32_t type)
{
    struct expr *array = expr_new(p->arena, EXPR_ARRAY, array_type_of(type), -1, 1);
    array->args[0] = value;
    return array;
}

/* Returns ARRAY[a] = ARRAY[b], or NULL if the values have no common type that suits it. */
static struct expr *compare_arrays(struct planner *p, struct expr *a, struct expr *b)
{
    struct expr *fitted = a->type == b->type ? b : fit_value(p, b, a->type);
    if (fitted)
        b = fitted;
    else
        a = fit_value(p, a, b->type);
    if (!a || a->type != b->type || array_element_type(a->type) || !array_type_of(a->type) ||
        !has_ordinary_equality(a))
        return NULL;

    return expr_oper(p->arena, oper_exact("=", TYPE_ANYARRAY, TYPE_ANYARRAY),
                     make_array(p, a, a->type), make_array(p, b, a->type));
}

/* The origins of the values that a condition tests. Each field may be NULL. */
struct tested_rows {
    const struct join_node *left, *right;
    const struct expr *subquery;   /* The subquery that has the condition. */
    const struct join_node *outer; /* The rows that supply its arguments. */
};

static bool excludes_null(const struct planner *p, const struct tested_rows *rows,
                          const struct expr *value)
{
    const struct expr *bare = expr_bare(value);
    if (bare->op != EXPR_OUTER || !rows->subquery)
        return is_never_null(p, rows->left, value) || is_never_null(p, rows->right, value);

    const struct query *q = ((const struct sub_link *)rows->subquery->extra)->query;
    for (uint32_t i = 0; i < q->n_params && i < rows->subquery->n_args; i++)
        if (q->params[i].slot == bare->index)
            return is_never_null(p, rows->outer, rows->subquery->args[i]);
    return false;
}

static struct expr *rewrite_term(struct planner *p, struct expr *term,
                                 const struct tested_rows *rows)
{
    enum { KEPT_TRAITS = EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_FALLIBLE };
    const struct expr *comparison = find_comparison(p, term);
    if (!comparison || (expr_traits(term) & KEPT_TRAITS))
        return term;
    struct expr *a = comparison->args[0], *b = comparison->args[1];
    if (!joins_rows(a, b) || type_is_record(a->type))
        return term;

    if (excludes_null(p, rows, a) || excludes_null(p, rows, b)) {
        struct expr *equality = expr_oper(p->arena, oper_info(comparison->oper), a, b);
        equality->collation = comparison->collation;
        return equality;
    }

    /* The arms of an OR can use an index, which the arrays cannot. */
    bool may_use_index = term->op == EXPR_OR && (is_indexed(p, a) || is_indexed(p, b));
    struct expr *arrays = may_use_index ? NULL : compare_arrays(p, a, b);
    return arrays && !(expr_traits(arrays) & EXPR_FALLIBLE) ? arrays : term;
}

static void rewrite_condition(struct planner *p, struct expr **condition, struct tested_rows rows)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    bool has_changed = false;
    split_terms(p->arena, *condition, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        struct expr *written = terms[i];
        terms[i] = rewrite_term(p, written, &rows);
        has_changed |= terms[i] != written;
    }
    if (has_changed)
        *condition = expr_and(p->arena, terms, n);
}

static void rewrite_joins(struct planner *p, struct join_node *j, struct tested_rows rows)
{
    if (!j || j->is_leaf)
        return;

    rows.left = j->left;
    rows.right = j->right;

    /* As in PostgreSQL, a FULL JOIN needs an equality as it is written. */
    if (j->type != PLAN_JOIN_FULL && !j->null_aware)
        rewrite_condition(p, &j->on, rows);
    rewrite_joins(p, j->left, rows);
    rewrite_joins(p, j->right, rows);
}

struct query_rows {
    struct planner *p;
    const struct join_node *from;
};

/* A subquery was rewritten before it was known which of its arguments are never null. */
static bool rewrite_subquery(const struct expr *e, void *arg, bool *stop)
{
    const struct query_rows *outer = arg;
    const struct sub_link *link = e->op == EXPR_SUBQUERY ? e->extra : NULL;
    if (!link || link->is_shared || !link->query->from || link->query->set)
        return true;

    struct tested_rows rows = {link->query->from, NULL, e, outer->from};
    rewrite_joins(outer->p, link->query->from, rows);
    rewrite_condition(outer->p, &link->query->where, rows);
    return true;
}

void rewrite_null_equalities(struct planner *p, struct query *q)
{
    if (!q->from || !OPTIMIZATION(null_equality_keys))
        return;

    rewrite_joins(p, q->from, (struct tested_rows){0});
    if (q->n_params || !q->from->is_leaf)
        rewrite_condition(p, &q->where, (struct tested_rows){q->from});

    /* Grouping can make a column null, and the source of a write has rows without a target. */
    struct query_rows rows = {p, q->from};
    if (q->command == PLAN_SELECT && q->where)
        expr_walk(q->where, rewrite_subquery, &rows);
    for (uint32_t i = 0; q->command == PLAN_SELECT && !q->has_agg && i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, rewrite_subquery, &rows);
}

/* ---- counts ---- */

static struct expr *count_rows(struct expr *e, void *arg, struct err *err)
{
    const struct query_rows *rows = arg;
    if (e->op != EXPR_AGG || e->func != FN_COUNT_ANY || e->agg->distinct || e->agg->n_order ||
        !is_never_null(rows->p, rows->from, e->args[0]))
        return e;

    struct expr *count = expr_clone(rows->p->arena, e);
    count->func = FN_COUNT;
    count->n_args = 0;
    count->agg = arena_memdup(rows->p->arena, e->agg, sizeof *e->agg);
    count->agg->star = true;
    return count;
}

/* A subquery keeps its own copies of its arguments, so an expression with one stays as it is. */
static int rewrite_counts_in(struct query_rows *rows, struct expr **e, struct err *err)
{
    bool has_only_aggregates =
        *e && (expr_traits(*e) & (EXPR_HAS_AGG | EXPR_HAS_SUBQUERY)) == EXPR_HAS_AGG;
    return has_only_aggregates ? expr_rewrite(rows->p->arena, *e, count_rows, rows, e, err) : 0;
}

int rewrite_key_counts(struct planner *p, struct query *q, struct err *err)
{
    struct query_rows rows = {p, q->from};
    if (!q->has_agg || q->has_window || q->has_srf || !OPTIMIZATION(key_count_as_rows))
        return 0;

    for (uint32_t i = 0; i < q->n_targets; i++)
        if (rewrite_counts_in(&rows, &q->targets[i].expr, err))
            return err->code;
    return rewrite_counts_in(&rows, &q->having, err);
}
