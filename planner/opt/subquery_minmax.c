/* subquery_minmax.c: replaces EXISTS, ANY and ALL over an inequality by a comparison with a minimum
 * or maximum. */
#include "planner/opt/subquery_minmax.h"

#include "base/config/optimization.h"
#include "planner/opt/hashed_exists.h"

struct comparison {
    struct planner *p;
    const struct query *q;
    struct expr *term;
    int side; /* Which argument of `term` is the subquery's value. */
    struct expr_order by;
    struct expr *where; /* The other conditions of the subquery, or NULL. */
};

static struct expr *take_value(struct expr *e, void *rows, struct err *err)
{
    return e->op == EXPR_COLUMN ? ((struct query *)rows)->targets[e->index].expr : e;
}

/* The binder wraps the rows of an ANY or ALL subquery in a CTE. Returns an equivalent of `q` that
 * applies the comparison directly to the CTE's query, or `q` itself if it does not have that shape.
 */
static const struct query *unwrap_cte(struct planner *p, const struct query *q)
{
    const struct rel *rel = q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    if (!rel || rel->kind != REL_CTE || q->n_ctes != 1 || rel->cte != q->ctes[0] || q->where ||
        q->n_targets != 1 || q->reads_varying)
        return q;
    struct query *rows = arena_memdup(p->arena, rel->cte->query, sizeof *rows);
    struct target *compared = arena_memdup(p->arena, q->targets, sizeof *compared);
    struct err ignored;
    if (expr_rewrite(p->arena, compared->expr, take_value, rows, &compared->expr, &ignored))
        return q;
    rows->targets = compared;
    rows->n_targets = 1;
    rows->params = q->params;
    rows->n_params = q->n_params;
    return rows;
}

static bool read_comparison(struct comparison *c, uint8_t kind)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    c->term = kind != PLAN_SUB_EXISTS && c->q->n_targets == 1 ? c->q->targets[0].expr : NULL;
    split_terms(c->p->arena, c->q->where, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        if (!c->term && (expr_traits(terms[i]) & EXPR_HAS_OUTER))
            c->term = terms[i];
        else
            terms[kept++] = terms[i];
    }
    c->where = kept ? expr_and(c->p->arena, terms, kept) : NULL;
    if (!c->term || c->term->n_args != 2)
        return false;
    c->side = (expr_traits(c->term->args[0]) & EXPR_HAS_OUTER) != 0;
    /* The outer side must not be able to raise an error, because the original subquery would not
     * have evaluated it if there were no rows. */
    return !(expr_traits(c->term->args[!c->side]) & (EXPR_HAS_COLUMN | EXPR_FALLIBLE)) &&
           is_decided_by_extreme(c->term, c->side, &c->by);
}

/* Returns a query for the compared values of the subquery's rows that also satisfy `term`. `term`
 * may be NULL. */
static struct query *select_values(const struct comparison *c, struct expr *term)
{
    struct arena *arena = c->p->arena;
    struct query *q = arena_new(arena, struct query);
    struct expr *both[] = {c->where, term};
    *q = (struct query){.from = c->q->from,
                        .where = c->where && term ? expr_and(arena, both, 2) : both[!c->where],
                        .n_targets = 1,
                        .targets = arena_new(arena, struct target)};
    *q->targets = (struct target){.expr = c->by.expr, .name = "value"};
    return q;
}

static struct query *select_extreme(const struct comparison *c, bool desc)
{
    struct query *q = select_values(c, expr_null_test(c->p->arena, c->by.expr, true));
    q->n_sort = 1;
    q->sort = arena_new(c->p->arena, struct sort_item);
    /* Place NULLs where a default index has them. */
    *q->sort = (struct sort_item){.desc = desc, .nulls_first = desc};
    q->limit = expr_const_int(c->p->arena, TYPE_INT8, 1);
    return q;
}

static struct expr *make_subquery_expr(struct planner *p, uint8_t kind, struct query *q)
{
    const struct expr *value = q->targets[0].expr;
    struct sub_link *link = arena_new(p->arena, struct sub_link);
    struct expr *e = kind == PLAN_SUB_EXISTS
                         ? expr_new(p->arena, EXPR_SUBQUERY, TYPE_BOOL, -1, 0)
                         : expr_new(p->arena, EXPR_SUBQUERY, value->type, value->typmod, 0);
    *link = (struct sub_link){.kind = kind, .query = q};
    e->extra = link;
    return e;
}

/* Builds the three-valued result of ANY or ALL from `compared`, the comparison with the minimum or
 * maximum. An empty subquery gives false for ANY and true for ALL. If no value decides the result
 * and one of the values is NULL, the result is NULL. */
static struct expr *quantify(const struct comparison *c, bool all, struct expr *compared)
{
    struct planner *p = c->p;
    struct expr *of_none = expr_const_bool(p->arena, all);
    struct query *nulls = select_values(c, expr_null_test(p->arena, c->by.expr, false));
    struct expr *both[] = {compared, make_case(p, make_subquery_expr(p, PLAN_SUB_EXISTS, nulls),
                                               expr_const_null(p->arena, TYPE_BOOL, -1), of_none)};
    return make_case(p, make_subquery_expr(p, PLAN_SUB_EXISTS, select_values(c, NULL)),
                     (all ? expr_and : expr_or)(p->arena, both, 2), of_none);
}

struct expr *rewrite_subquery_minmax(struct planner *p, const struct sub_link *link, double asked)
{
    const uint32_t shows = EXPR_HAS_OUTER | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_FALLIBLE;
    struct comparison c = {.p = p, .q = link->query};
    bool all = link->kind == PLAN_SUB_ALL;
    if (all || link->kind == PLAN_SUB_ANY)
        c.q = unwrap_cte(p, c.q);
    else if (link->kind != PLAN_SUB_EXISTS)
        return NULL;
    if (!subquery_may_run_once(p, c.q, asked) || c.q->distinct || !read_comparison(&c, link->kind))
        return NULL;
    struct query *extreme = select_extreme(&c, c.by.desc != all);
    struct pnode *once, *each;
    struct err ignored;
    if ((query_traits(p->b, extreme) & shows) || plan_query(p, extreme, false, &once, &ignored) ||
        plan_query(p, link->query, false, &each, &ignored) ||
        !OPTIMIZATION_CHOOSES(subquery_minmax, once->cost < asked * subquery_cost_per_row(each)))
        return NULL;
    struct expr *compared = expr_clone(p->arena, c.term);
    compared->args[c.side] = make_subquery_expr(p, PLAN_SUB_SCALAR, extreme);
    compared->args[!c.side] =
        replace_slots(p, c.term->args[!c.side], c.q->params, c.q->n_params, &ignored);
    if (!compared->args[!c.side] ||
        (expr_traits(compared->args[!c.side]) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)))
        return NULL;
    if (link->kind != PLAN_SUB_EXISTS)
        return quantify(&c, all, compared);
    struct expr *is_true = expr_new(p->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    is_true->sub = EXPR_IS_TRUE;
    is_true->args[0] = compared;
    return is_true;
}
