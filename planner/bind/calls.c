/* calls.c: volatile calls: which query makes them, and which of them are one and the same. */
#include "planner/bind/binder.h"

/* ---- what a query does beside giving rows ---- */

struct traits {
    const struct binder *b;
    uint32_t bits;
    const uint32_t *slot; /* An outer value to look for, or NULL. */
    bool reads_slot;
};

static bool find_slot(const struct expr *e, void *arg, bool *stop)
{
    struct traits *t = arg;
    t->reads_slot |= e->op == EXPR_OUTER && e->index == *t->slot;
    return true;
}

static void add_traits(struct traits *t, const struct expr *e)
{
    if (e && t->slot)
        expr_walk(e, find_slot, t);
    else if (e)
        t->bits |= expr_traits(e);
}

static void add_query(struct traits *t, const struct query *q);

static void add_join(struct traits *t, const struct join_node *j)
{
    if (!j)
        return;
    add_traits(t, j->on);
    if (j->is_leaf) {
        const struct rel *rel = t->b->rels[j->rel];
        const struct func_info *f = rel->kind == REL_FUNCTION ? func_info(rel->func) : NULL;
        if (f && f->volatility == 'v')
            t->bits |= EXPR_HAS_VOLATILE | EXPR_IN_TURN;
        for (uint32_t i = 0; i < rel->n_args; i++)
            add_traits(t, rel->args[i]);
        for (uint32_t i = 0; i < rel->n_rows * rel->n_columns; i++)
            add_traits(t, rel->rows[i]);
        if (rel->kind == REL_SUBQUERY && rel->query)
            add_query(t, rel->query);
        for (uint32_t i = 0; t->slot && rel->query && i < rel->query->n_params; i++)
            add_traits(t, rel->query->params[i].from);
    }
    add_join(t, j->left);
    add_join(t, j->right);
}

static void add_query(struct traits *t, const struct query *q)
{
    if (q->locks)
        t->bits |= EXPR_HAS_VOLATILE;
    add_join(t, q->from);
    add_traits(t, q->where);
    add_traits(t, q->having);
    add_traits(t, q->limit);
    add_traits(t, q->offset);
    for (uint32_t i = 0; i < q->n_targets; i++)
        add_traits(t, q->targets[i].expr);
    for (uint32_t i = 0; i < q->n_group; i++)
        add_traits(t, q->group[i]);
    for (uint32_t i = 0; q->set_exprs && i < t->b->rels[q->target_rel]->n_visible; i++)
        add_traits(t, q->set_exprs[i]);
    for (uint32_t i = 0; i < q->n_returning; i++)
        add_traits(t, q->returning[i].expr);
    for (uint32_t w = 0; w < q->n_windows; w++) {
        for (uint32_t i = 0; i < q->windows[w].n_partition; i++)
            add_traits(t, q->windows[w].partition[i]);
        for (uint32_t i = 0; i < q->windows[w].n_order; i++)
            add_traits(t, q->windows[w].order[i].expr);
        add_traits(t, q->windows[w].start_offset);
        add_traits(t, q->windows[w].end_offset);
    }
    for (uint32_t i = 0; i < q->n_arms; i++)
        add_query(t, q->arms[i]);
    for (uint32_t i = 0; i < q->n_ctes; i++)
        add_query(t, q->ctes[i]->query);
}

uint32_t query_traits(const struct binder *b, const struct query *q)
{
    struct traits t = {.b = b};
    add_query(&t, q);
    return t.bits;
}

bool query_reads_outer(const struct binder *b, const struct query *q, uint32_t slot)
{
    struct traits t = {.b = b, .slot = &slot};
    add_query(&t, q);
    return t.reads_slot;
}

bool cte_varies(const struct cte *cte)
{
    return cte->in_recursion || cte->query->n_params || cte->query->reads_varying;
}

/* ---- calls within aggregates ---- */

static bool number_call(const struct expr *e, void *arg, bool *stop)
{
    struct binder *b = arg;
    if (e->op == EXPR_FUNC && !e->index && func_info(e->func)->volatility == 'v')
        ((struct expr *)e)->index = ++b->n_calls;
    return true;
}

static bool find_aggregate(const struct expr *e, void *b, bool *stop)
{
    if (e->op != EXPR_AGG && e->op != EXPR_WINDOW)
        return true;
    expr_walk(e, number_call, b);
    return false;
}

void bind_number_calls(struct binder *b, const struct query *q)
{
    for (uint32_t i = 0; i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, find_aggregate, b);
    if (q->having)
        expr_walk(q->having, find_aggregate, b);
}
