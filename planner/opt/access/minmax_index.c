/* minmax_index.c: computes min() and max() from the ends of an index.
 *
 * If all aggregates of a query are min() or max(), each needs only one row, the first one in its
 * sort order that is not NULL. The Aggregate node stays unchanged and receives these rows instead
 * of the whole table. In the same way, a single row decides whether any row is above or below a
 * given value.
 */
#include "base/config/optimization.h"
#include "planner/bind/collate.h"
#include "planner/opt/node/opt.h"
#include "planner/opt/node/order_key.h"
#include "types/expr/imply.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

enum { CALLS_MAX = 8 };

bool is_extreme(const struct expr *call)
{
    const struct agg_info *agg = agg_info(call->func);
    return agg && agg->sort_oper && call->n_args == 1 && !call->agg->filter &&
           !call->agg->n_order && !(expr_traits(call->args[0]) & EXPR_HAS_VOLATILE);
}

static struct expr *limit_of_one(struct planner *p)
{
    return expr_const_int(p->arena, TYPE_INT8, 1);
}

static struct pnode *take_first(struct planner *p, struct pnode *rows)
{
    struct pnode *first = node_new(p, PLAN_OP_LIMIT, rows, NULL);
    first->limit = limit_of_one(p);
    first->rows = 1;
    node_price(p, first);
    first->cost = cost_of_part(rows, 1);
    return first;
}

static int plan_first_with(struct planner *p, table_planner *plan_table, struct rel *rel,
                           struct expr *const *terms, uint32_t n_terms, struct expr_order by,
                           struct pnode **out, struct err *err)
{
    struct expr **all = arena_array(p->arena, struct expr *, n_terms + 1);
    struct expr *has_value = all[n_terms] = expr_new(p->arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1);
    struct expr *limit = p->limit, *offset = p->offset;
    int rc = 0;
    for (uint32_t i = 0; i < n_terms; i++)
        all[i] = terms[i];
    by.expr = (struct expr *)expr_bare(by.expr);
    has_value->sub = 1;
    has_value->args[0] = by.expr;
    p->limit = limit_of_one(p);
    p->offset = NULL;
    *out = NULL;
    for (int nulls_first = 0; nulls_first < 2 && !*out && !rc; nulls_first++) {
        struct pnode *rows;
        by.nulls_first = nulls_first;
        rc = plan_table(p, rel, all, n_terms + 1, &by, 1, &rows, err);
        *out = !rc && rows->n_order ? take_first(p, rows) : NULL;
    }
    p->limit = limit;
    p->offset = offset;
    return rc;
}

int plan_first_by_index(struct planner *p, struct rel *rel, struct expr *const *terms,
                        uint32_t n_terms, struct expr_order by, struct pnode **out, struct err *err)
{
    return plan_first_with(p, plan_rel, rel, terms, n_terms, by, out, err);
}

int plan_extreme(struct planner *p, struct rel *rel, struct expr *const *terms, uint32_t n_terms,
                 const struct expr *call, struct pnode **out, struct err *err)
{
    return plan_first_by_index(p, rel, terms, n_terms, order_key_of_extreme(p, call), out, err);
}

struct pnode *plan_first_of(struct planner *p, struct pnode *rows, struct expr_order by)
{
    return take_first(p, node_sort(p, rows, &by, 1, limit_of_one(p), NULL));
}

bool is_decided_by_extreme(const struct expr *term, int side, struct expr_order *by)
{
    enum opclass_strategy op = term->op == EXPR_FUNC && term->oper && term->n_args == 2
                                   ? oper_strategy(term->oper)
                                   : STRATEGY_NONE;
    if (op == STRATEGY_NONE || op == STRATEGY_EQ ||
        (expr_traits(term) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)))
        return false;
    struct expr *value = term->args[side];
    *by = (struct expr_order){.expr = value, .desc = (op > STRATEGY_EQ) == (side == 0)};
    /* The value must not be able to raise an error, because it is computed for rows that the
     * original query might never have read. */
    return !(expr_traits(value) & EXPR_FALLIBLE) && !type_is_record(value->type) &&
           !array_element_type(value->type);
}

static bool may_evaluate_twice(struct expr *const *terms, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if ((expr_traits(terms[i]) & EXPR_HAS_VOLATILE) || !may_copy_expr(terms[i]))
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

/* Works like find_only_table, but also accepts a partitioned table. */
static struct rel *find_only_relation(struct planner *p, const struct query *q,
                                      struct expr ***terms, uint32_t *n_terms)
{
    const struct join_node *from = q->from;
    struct expr *of_views = NULL;
    uint32_t cap = 0;
    /* Put the WHERE clause of the innermost view first, because it may be a security barrier
     * condition (leakproof.h). */
    for (; from && !from->is_leaf && !from->right; from = from->left)
        if (from->on)
            of_views = expr_both(p->arena, from->on, of_views);
    struct rel *rel = from && from->is_leaf ? p->b->rels[from->rel] : NULL;
    if (!rel || rel->kind != REL_TABLE || rel->object->relation->system ||
        !(rel->partitioned || rel->object->relation->n_indexes))
        return NULL;
    *terms = NULL;
    *n_terms = 0;
    split_terms(p->arena, of_views, terms, n_terms, &cap);
    split_terms(p->arena, q->where, terms, n_terms, &cap);
    return rel;
}

struct rel *find_only_table(struct planner *p, const struct query *q, struct expr ***terms,
                            uint32_t *n_terms)
{
    struct rel *rel = find_only_relation(p, q, terms, n_terms);
    return rel && !rel->partitioned ? rel : NULL;
}

/* A top-N sort compares the texts of a column directly, whereas the aggregate needs all sort
 * keys. */
static struct pnode *keep_extreme_text(struct planner *p, const struct expr *call,
                                       struct pnode *rows)
{
    const struct expr *text = is_extreme(call) ? collate_peel_locale(call->args[0]) : NULL;
    bool is_column = text && text != call->args[0] && text->op == EXPR_COLUMN;
    return is_column && rows->rows > 1 && OPTIMIZATION(collation_without_keys)
               ? plan_first_of(p, rows, order_key_of_extreme(p, call))
               : rows;
}

int plan_extremes(struct planner *p, const struct query *q, struct expr *const *calls, uint32_t n,
                  table_planner *plan_partitions, struct pnode **rows, struct err *err)
{
    struct expr *values[CALLS_MAX], **where;
    uint32_t n_where;
    struct rel *rel = find_only_relation(p, q, &where, &n_where);
    if (p->b->has_locale && n == 1 && !q->n_group && !q->n_sets)
        *rows = keep_extreme_text(p, calls[0], *rows);
    if (!rel || q->n_group || q->n_sets || n == 0 || n > CALLS_MAX)
        return 0;
    for (uint32_t i = 0; i < n; i++) {
        if (!is_extreme(calls[i]))
            return 0;
        values[i] = calls[i]->args[0];
    }
    struct pnode *found = NULL, *first = NULL;
    bool possible = may_evaluate_twice(where, n_where);
    int rc = 0;
    for (uint32_t i = 0; i < n && possible; i++) {
        rc = plan_first_with(p, rel->partitioned ? plan_partitions : plan_rel, rel, where, n_where,
                             order_key_of_extreme(p, calls[i]), &first, err);
        possible = !rc && first;
        found = possible ? append_row(p, found, first, values, n) : NULL;
    }
    if (found && OPTIMIZATION_CHOOSES(minmax_index, found->cost < (*rows)->cost))
        *rows = found;
    return rc;
}
