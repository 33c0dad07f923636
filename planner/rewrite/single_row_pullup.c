/* single_row_pullup.c: replaces columns of single-row relations by their defining expressions. */
#include "planner/rewrite/single_row_pullup.h"

#include "base/config/optimization.h"
#include "types/index/index_class.h"

struct finder {
    struct planner *p;
    struct relset rels; /* The single-row relations that no outer join can null-extend. */
};

static bool has_one_row(const struct rel *rel)
{
    const struct query *sub = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    /* For a function that does not return a set, `args` holds the values of its columns. */
    if (rel->kind == REL_FUNCTION)
        return !rel->func;
    if (!sub)
        return rel->kind == REL_VALUES && rel->n_rows == 1 && !rel->is_source;
    return sub->command == PLAN_SELECT && !sub->from && !sub->set && !sub->has_agg &&
           !sub->n_group && !sub->n_sets && !sub->where && !sub->having && !sub->limit &&
           !sub->offset && !sub->is_barrier;
}

static void find_rels(struct finder *f, const struct join_node *j)
{
    if (!j || (!j->is_leaf && j->type == PLAN_JOIN_FULL))
        return;
    if (j->is_leaf) {
        if (has_one_row(f->p->b->rels[j->rel]))
            relset_add(&f->rels, j->rel);
        return;
    }
    find_rels(f, j->left);
    if (j->type == PLAN_JOIN_INNER)
        find_rels(f, j->right);
}

/* Returns the expression that defines `e`, a column of a single-row relation. Returns NULL if `e`
 * is no such column, or if the expression might give a different value when evaluated again. */
static struct expr *value_of(const struct finder *f, const struct expr *e)
{
    enum {
        STEADY = EXPR_HAS_STABLE | EXPR_FALLIBLE | EXPR_HAS_PARAM | EXPR_HAS_HOST | EXPR_HAS_SETTING
    };
    if (e->op != EXPR_COLUMN || !relset_has(&f->rels, e->rel))
        return NULL;
    const struct rel *rel = f->p->b->rels[e->rel];
    bool is_query = rel->kind == REL_SUBQUERY;
    if (e->index >= (is_query ? rel->query->n_targets : rel->n_columns))
        return NULL;
    struct expr *value = is_query                  ? rel->query->targets[e->index].expr
                         : rel->kind == REL_VALUES ? rel->rows[e->index]
                                                   : rel->args[e->index];
    return value->type == e->type && !(expr_traits(value) & ~STEADY) ? value : NULL;
}

static struct expr *change_operands(struct expr *e, void *finder, struct err *err)
{
    const struct finder *f = finder;
    struct expr *own = value_of(f, e);
    if (own && own->op == EXPR_PARAM) /* Its value may decide an optional filter. */
        return own;
    if (e->op != EXPR_FUNC || !e->oper ||
        (e->type != TYPE_BOOL && !item_class_of_distance(e->oper)) || oper_strategy(e->oper))
        return e;
    for (uint32_t i = 0; i < e->n_args; i++) {
        struct expr *value = value_of(f, e->args[i]);
        if (value) {
            e = expr_clone(f->p->arena, e);
            e->args[i] = value;
        }
    }
    return e;
}

/* Substitutes the values in *condition. Terms with a subquery are left unchanged, because the
 * subquery's body also refers to its arguments. */
static int change_terms(struct finder *f, struct expr **condition, struct err *err)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(f->p->arena, *condition, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        if (!(expr_traits(terms[i]) & EXPR_HAS_SUBQUERY) &&
            expr_rewrite(f->p->arena, terms[i], change_operands, f, &terms[i], err))
            return err->code;
    if (n)
        *condition = expr_and(f->p->arena, terms, n);
    return 0;
}

static int change_joins(struct finder *f, struct join_node *j, struct err *err)
{
    if (!j || j->is_leaf)
        return 0;
    if (change_joins(f, j->left, err) || change_joins(f, j->right, err))
        return err->code;
    return j->type == PLAN_JOIN_INNER ? change_terms(f, &j->on, err) : 0;
}

int pull_up_single_row_values(struct planner *p, struct query *q, struct err *err)
{
    struct finder f = {p};
    if (OPTIMIZATION(single_row_pullup) && q->from && !q->from->is_leaf)
        find_rels(&f, q->from);
    if (relset_empty(&f.rels))
        return 0;
    struct expr **key = q->n_sort && q->limit && !q->has_agg && !q->has_window
                            ? &q->targets[q->sort->target].expr
                            : NULL;
    if (key && item_class_of_distance((*key)->oper) && change_terms(&f, key, err))
        return err->code;
    return change_terms(&f, &q->where, err) ? err->code : change_joins(&f, q->from, err);
}
