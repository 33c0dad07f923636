/* join_removal.c: removal of unused LEFT JOINs, and their conversion to anti-joins. */
#include "planner/opt/join_removal.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/join_int.h"
#include "types/expr/imply.h"
#include "types/type/user_type.h"

/* A LEFT JOIN whose right side is a single relation. */
struct left_join_info {
    struct planner *p;
    struct query *q;
    struct join_node *join;
    struct rel *rel;
    struct relset left;
    /* The conditions of the ON clause, and of the WHERE clauses of the views that the relation was
     * pulled up from. */
    struct expr **terms;
    uint32_t n_terms, cap_terms;
    uint32_t n_reads; /* The number of references to the relation's columns in `terms`. */
};

static bool count_read(const struct expr *e, void *arg, bool *stop)
{
    struct left_join_info *o = arg;
    o->n_reads += e->op == EXPR_COLUMN && e->rel == o->rel->number;
    return true;
}

/* Collects the join's conditions in `o`. Returns false if the join must be kept, for example
 * because it has a visible effect such as a volatile call or a row lock. */
static bool read_join(struct left_join_info *o)
{
    uint32_t traits = o->rel->kind == REL_SUBQUERY ? query_traits(o->p->b, o->rel->query) : 0;
    relset_add_join(&o->left, o->join->left);
    split_terms(o->p->arena, o->join->on, &o->terms, &o->n_terms, &o->cap_terms);
    for (const struct join_node *j = o->join->right; !j->is_leaf; j = j->left)
        split_terms(o->p->arena, j->on, &o->terms, &o->n_terms, &o->cap_terms);
    for (uint32_t i = 0; i < o->n_terms; i++) {
        if (expr_traits(o->terms[i]) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
        expr_walk(o->terms[i], count_read, o);
    }
    if (o->rel->kind == REL_SUBQUERY)
        return !(traits & EXPR_HAS_VOLATILE) && !o->rel->query->locks;
    return o->rel->kind == REL_TABLE && !o->rel->lock;
}

/* ---- joins with at most one match ---- */

/* Returns argument `side` of `term` if it is a column of the right relation that `term` equates
 * with a value of the left row. Otherwise returns NULL. */
static const struct expr *find_fixed_column(const struct left_join_info *o, const struct expr *term,
                                            uint32_t side)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return NULL;
    const struct expr *column = expr_bare(term->args[side]), *other = term->args[1 - side];
    bool is_own = column->op == EXPR_COLUMN && column->rel == o->rel->number;
    return is_own && type_is_equal_alike(column->type, other->type) && reads_only(other, &o->left)
               ? column
               : NULL;
}

/* Returns whether a join equality restricts the subquery's output column `value` to a single value
 * for each left row. */
static bool is_fixed(const struct left_join_info *o, const struct expr *value)
{
    const struct query *sub = o->rel->query;
    for (uint32_t i = 0; i < 2 * o->n_terms; i++) {
        const struct expr *column = find_fixed_column(o, o->terms[i / 2], i % 2);
        if (column && column->index < sub->n_targets &&
            expr_equal(sub->targets[column->index].expr, value))
            return true;
    }
    return false;
}

static bool gives_one_row(const struct left_join_info *o)
{
    const struct query *sub = o->rel->query;
    if (sub->limit && sub->limit->op == EXPR_CONST && !sub->limit->value.null &&
        sub->limit->value.u.i64 == 1 && !sub->with_ties)
        return true;
    if (sub->set || sub->has_srf)
        return false;
    bool by_groups = sub->has_agg && !sub->n_sets, by_distinct = sub->distinct;
    for (uint32_t i = 0; by_groups && i < sub->n_group; i++)
        by_groups = is_fixed(o, sub->group[i]);
    uint32_t n = sub->n_distinct_on ? sub->n_distinct_on : sub->n_targets;
    for (uint32_t i = 0; by_distinct && i < n; i++)
        by_distinct = is_fixed(o, sub->targets[sub->n_distinct_on ? sub->distinct_on[i] : i].expr);
    return by_groups || by_distinct;
}

/* Returns whether a join equality fixes the `oid` column that identifies a system table's row. */
static bool fixes_oid(const struct left_join_info *o)
{
    for (uint32_t i = 0; i < 2 * o->n_terms; i++) {
        const struct expr *fixed = find_fixed_column(o, o->terms[i / 2], i % 2);
        const struct rel_column *column = fixed ? &o->rel->columns[fixed->index] : NULL;
        if (column && column->attnum > 0 &&
            strcmp(cat_column_at(o->rel->object->relation, column->attnum)->name, "oid") == 0 &&
            system_table_key(o->rel->object->oid, column->attnum) == SYSTEM_KEY_OBJECT &&
            !system_table_lists_parts(o->rel->object->oid))
            return true;
    }
    return false;
}

static bool has_at_most_one_match(struct left_join_info *o)
{
    struct lookup_way ways[LOOKUP_WAYS];
    if (o->rel->kind == REL_SUBQUERY)
        return gives_one_row(o);
    if (o->rel->object->relation->system)
        return fixes_oid(o);
    if (o->rel->partitioned || o->rel->object->relation->is_foreign)
        return false;
    find_lookups(o->p, o->rel, o->terms, o->n_terms, &o->left, ways);
    return ways[LOOKUP_COVERING].unique || ways[LOOKUP_THROUGH].unique;
}

static bool removes_duplicates(const struct left_join_info *o)
{
    const struct query *q = o->q;
    return q->distinct && !q->has_agg && !q->has_window &&
           !(query_traits(o->p->b, q) & EXPR_HAS_VOLATILE);
}

/* ---- conversion to an anti-join ---- */

/* Returns whether the rows of join `j` reach the output of `from` without being null-extended by an
 * outer join in between. */
static bool is_never_padded(const struct join_node *from, const struct join_node *j)
{
    if (!from || from->is_leaf || from->type == PLAN_JOIN_FULL)
        return false;
    return from == j || is_never_padded(from->left, j) ||
           (from->type == PLAN_JOIN_INNER && is_never_padded(from->right, j));
}

/* Returns whether `term` is `column IS NULL` on a right-side column that cannot be NULL in a
 * matching row. Such a test selects exactly the left rows without a match. */
static bool selects_unmatched_rows(const struct left_join_info *o, struct expr *term)
{
    const struct expr *column = term->op == EXPR_IS_NULL && !term->sub ? term->args[0] : NULL;
    if (!column || column->op != EXPR_COLUMN || column->rel != o->rel->number ||
        type_is_record(column->type))
        return false;
    const struct cat_column *stored =
        o->rel->kind == REL_TABLE && !o->rel->partitioned && !o->rel->object->relation->system
            ? cat_column_at(o->rel->object->relation, o->rel->columns[column->index].attnum)
            : NULL;
    struct expr *has_value = expr_clone(o->p->arena, term);
    has_value->sub = 1;
    return (stored && stored->not_null) || expr_implies(o->terms, o->n_terms, has_value);
}

/* Removes an IS NULL test that selects the unmatched rows of the join from *condition, which
 * filters the rows of `from`. Returns whether it found one. */
static bool take_null_test(const struct left_join_info *o, const struct join_node *from,
                           struct expr **condition)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, at = 0;
    split_terms(o->p->arena, *condition, &terms, &n, &cap);
    while (at < n && !selects_unmatched_rows(o, terms[at]))
        at++;
    if (at == n || !is_never_padded(from, o->join))
        return false;
    for (n--; at < n; at++)
        terms[at] = terms[at + 1];
    *condition = n ? expr_and(o->p->arena, terms, n) : NULL;
    return true;
}

static bool take_null_test_within(const struct left_join_info *o, struct join_node *j)
{
    if (!j || j->is_leaf || j == o->join)
        return false;
    return (j->type == PLAN_JOIN_INNER && take_null_test(o, j, &j->on)) ||
           take_null_test_within(o, j->left) || take_null_test_within(o, j->right);
}

static bool make_anti_join(const struct left_join_info *o)
{
    struct query *q = o->q;
    if (!o->p->opt->unnest || !o->join->on || q->locks || q->may_lock ||
        (o->rel->kind == REL_SUBQUERY && o->rel->query->n_params) ||
        !(take_null_test(o, q->from, &q->where) || take_null_test_within(o, q->from)))
        return false;
    o->join->type = PLAN_JOIN_ANTI;
    return true;
}

bool remove_useless_left_joins(struct planner *p)
{
    bool changed = false;
    for (uint32_t r = 0; OPTIMIZATION(join_removal) && r < p->b->n_rels; r++) {
        const struct known *k = &p->known[r];
        struct left_join_info o = {
            .p = p, .q = k->query, .join = k->left_join, .rel = p->b->rels[r]};
        if (!o.join || o.q->command != PLAN_SELECT || !read_join(&o))
            continue;
        if (k->n_reads == o.n_reads + 1) {
            changed |= make_anti_join(&o);
        } else if (k->n_reads == o.n_reads &&
                   (has_at_most_one_match(&o) || removes_duplicates(&o))) {
            /* If the left side is also a removable join, the next call handles it. */
            *o.join = *o.join->left;
            changed = true;
        }
    }
    return changed;
}
