/* extremes.c: min and max by the ends of an index.
 *
 * A query whose aggregates are all of that kind needs only one row for each of them: the first in
 * its order that has a value. The aggregation stays as it is, and gets those rows instead of all.
 */
#include "planner/opt/opt.h"

enum { CALLS_MAX = 8 };

static bool is_extreme(const struct expr *call)
{
    const struct agg_info *agg = agg_info(call->func);
    return agg && agg->sort_oper && call->n_args == 1 && !call->agg->filter &&
           !call->agg->n_order && !(expr_traits(call->args[0]) & EXPR_HAS_VOLATILE);
}

/* NULL: no index has that order. terms has room for one more. */
static int plan_first(struct planner *p, struct rel *rel, const struct expr *call,
                      struct expr **terms, uint32_t n_terms, struct pnode **out, struct err *err)
{
    struct expr *value = call->args[0];
    struct expr *has_value = terms[n_terms] = expr_new(p->arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1);
    has_value->sub = 1;
    while (value->op == EXPR_RELABEL)
        value = value->args[0];
    has_value->args[0] = value;
    *out = NULL;
    for (int nulls_first = 0; nulls_first < 2 && !*out; nulls_first++) {
        struct expr_order order = {.expr = value,
                                   .desc = oper_strategy(agg_info(call->func)->sort_oper) ==
                                           STRATEGY_GT,
                                   .nulls_first = nulls_first};
        struct pnode *rows;
        int rc = plan_rel(p, rel, terms, n_terms + 1, &order, 1, &rows, err);
        if (rc)
            return rc;
        if (!rows->n_order)
            continue;
        struct pnode *first = *out = node_new(p, PLAN_OP_LIMIT, rows, NULL);
        first->limit = p->limit;
        first->rows = 1;
        node_price(p, first);
        first->cost = cost_of_part(rows, 1);
    }
    return 0;
}

static bool may_be_asked_again(struct expr *const *terms, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (expr_traits(terms[i]) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
    return true;
}

static struct pnode *append_row(struct planner *p, struct pnode *rows, struct pnode *row,
                                struct expr **values, uint32_t n)
{
    row = node_project(p, row, values, n);
    if (rows) {
        row = node_new(p, PLAN_OP_APPEND, rows, row);
        row->rows++;
        node_price(p, row);
    }
    row->n_order = 0;
    return row;
}

int plan_extremes(struct planner *p, const struct query *q, struct expr *const *calls, uint32_t n,
                  struct pnode **rows, struct err *err)
{
    struct expr *values[CALLS_MAX], **where = NULL;
    uint32_t n_where = 0, cap = 0;
    const struct join_node *from = q->from;
    struct expr *of_views = NULL;
    /* The WHERE of the innermost view stands first: it may be a guard (leak.h). */
    for (; from && !from->is_leaf && !from->right; from = from->left)
        if (from->on)
            of_views =
                of_views ? expr_and(p->arena, (struct expr *[]){from->on, of_views}, 2) : from->on;
    split_terms(p->arena, of_views, &where, &n_where, &cap);
    struct rel *rel = from && from->is_leaf ? p->b->rels[from->rel] : NULL;
    if (!rel || rel->kind != REL_TABLE || rel->partitioned || rel->object->relation->system ||
        !rel->object->relation->n_indexes || q->n_group || q->n_sets || n == 0 || n > CALLS_MAX)
        return 0;
    for (uint32_t i = 0; i < n; i++) {
        if (!is_extreme(calls[i]))
            return 0;
        values[i] = calls[i]->args[0];
    }
    split_terms(p->arena, q->where, &where, &n_where, &cap);
    struct expr *limit = p->limit, *offset = p->offset;
    struct datum one = datum_i64(1);
    struct pnode *found = NULL, *first = NULL;
    bool possible = may_be_asked_again(where, n_where);
    int rc = 0;
    p->limit = expr_const(p->arena, TYPE_INT8, -1, &one);
    p->offset = NULL;
    for (uint32_t i = 0; i < n && possible; i++) {
        struct expr **terms = arena_array(p->arena, struct expr *, n_where + 1);
        for (uint32_t t = 0; t < n_where; t++)
            terms[t] = where[t];
        rc = plan_first(p, rel, calls[i], terms, n_where, &first, err);
        possible = !rc && first;
        found = possible ? append_row(p, found, first, values, n) : NULL;
    }
    p->limit = limit;
    p->offset = offset;
    if (found && found->cost < (*rows)->cost)
        *rows = found;
    return rc;
}
