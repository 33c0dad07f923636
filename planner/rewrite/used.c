/* used.c: which columns of which relations a statement reads: what scans must fetch. */
#include "planner/rewrite/used.h"

#include "planner/bind/write_view.h"

struct used_ctx {
    struct planner *p;
    uint64_t partners; /* column_use's */
};

static void note_use(const struct used_ctx *c, const struct expr *column)
{
    struct known *k = &c->p->known[column->rel];
    uint32_t n = c->p->b->rels[column->rel]->n_columns;
    if (c->p->b->n_rels < 2 || column->rel >= 64 || column->index >= n)
        return;
    k->uses = k->uses ? k->uses : arena_array(c->p->arena, struct column_use, n);
    k->uses[column->index].partners |= c->partners;
}

static bool visit(const struct expr *e, void *arg, bool *stop)
{
    struct planner *p = ((struct used_ctx *)arg)->p;
    if (e->op == EXPR_COLUMN && e->rel < p->b->n_rels) {
        p->used[e->rel][e->index / 64] |= (uint64_t)1 << (e->index % 64);
        p->known[e->rel].n_reads++;
        p->known[e->rel].named_columns |= (uint64_t)1 << (e->index % 64);
        note_use(arg, e);
    }
    if (e->op == EXPR_SUBQUERY)
        mark_used(p, ((struct sub_link *)e->extra)->query);
    return true;
}

static void mark(struct planner *p, const struct expr *e)
{
    if (e)
        expr_walk(e, visit, &(struct used_ctx){p, UINT64_MAX});
}

static void mark_condition(struct planner *p, struct expr *e)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    if (!e || p->b->n_rels < 2) {
        mark(p, e);
        return;
    }
    split_terms(p->arena, e, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        expr_walk(terms[i], visit, &(struct used_ctx){p, relset_of(terms[i]).w[0]});
}

static void mark_rel(struct planner *p, struct query *q, struct rel *rel)
{
    p->known[rel->number].query = q;
    p->known[rel->number].is_in_from = true;
    /* A lock compares births, so that it does not take another row that has the key by then. */
    for (uint32_t i = rel->n_visible; rel->lock && i < rel->n_columns; i++)
        if (rel->kind == REL_TABLE && rel->columns[i].attnum == CATALOG_BIRTH)
            p->used[rel->number][i / 64] |= (uint64_t)1 << (i % 64);
    for (uint32_t i = 0; i < rel->n_args; i++)
        mark(p, rel->args[i]);
    for (uint32_t i = 0; i < rel->n_rows * rel->n_columns; i++)
        mark(p, rel->rows[i]);
    if (rel->kind == REL_SUBQUERY && rel->query)
        mark_used(p, rel->query);
}

static void note_left_join(struct planner *p, struct join_node *j)
{
    const struct join_node *right = j->right;
    while (right && !right->is_leaf && !right->right)
        right = right->left;
    if (!right || !right->is_leaf)
        return;
    p->known[right->rel].left_join = j;
}

static void mark_join(struct planner *p, struct query *q, struct join_node *j)
{
    if (!j)
        return;
    if (!j->is_leaf && j->type == PLAN_JOIN_LEFT)
        note_left_join(p, j);
    mark_condition(p, j->on);
    if (j->is_leaf)
        mark_rel(p, q, p->b->rels[j->rel]);
    mark_join(p, q, j->left);
    mark_join(p, q, j->right);
}

static void mark_windows(struct planner *p, struct query *q)
{
    for (uint32_t w = 0; w < q->n_windows; w++) {
        const struct window_spec *s = &q->windows[w];
        for (uint32_t i = 0; i < s->n_partition; i++)
            mark(p, s->partition[i]);
        for (uint32_t i = 0; i < s->n_order; i++)
            mark(p, s->order[i].expr);
        mark(p, s->start_offset);
        mark(p, s->end_offset);
    }
}

/* Room for what rewriting may still add. */
void reset_used(struct planner *p)
{
    p->used = arena_array(p->arena, uint64_t *, p->b->n_rels + 1);
    p->known = arena_array(p->arena, struct known, p->b->n_rels + 1);
    for (uint32_t i = 0; i < p->b->n_rels; i++)
        p->used[i] = arena_array(p->arena, uint64_t, p->b->rels[i]->n_columns / 64 + 1);
}

void mark_used(struct planner *p, struct query *q)
{
    mark_join(p, q, q->from);
    mark_condition(p, q->where);
    mark(p, q->recheck);
    mark(p, q->having);
    mark(p, q->limit);
    mark(p, q->offset);
    for (uint32_t i = 0; i < q->n_targets; i++)
        mark(p, q->targets[i].expr);
    for (uint32_t i = 0; i < q->n_group; i++)
        mark(p, q->group[i]);
    for (uint32_t i = 0; i < q->n_returning; i++)
        mark(p, q->returning[i].expr);
    for (uint32_t i = 0; i < q->n_arms; i++)
        mark_used(p, q->arms[i]);
    for (uint32_t i = 0; i < q->n_ctes; i++)
        if (q->ctes[i]->materialize && q->ctes[i]->n_refs)
            mark_used(p, q->ctes[i]->query);
    for (uint32_t i = 0; i < q->n_params; i++)
        mark(p, q->params[i].from);
    mark_windows(p, q);
    for (uint32_t i = 0;
         q->conflict && q->conflict->set && i < p->b->rels[q->target_rel]->n_visible; i++)
        mark(p, q->conflict->set[i]);
    if (q->conflict)
        mark(p, q->conflict->where);
    const struct write_view *view =
        q->command == PLAN_SELECT ? NULL : p->b->rels[q->target_rel]->through;
    for (const struct view_check *check = view ? view->checks : NULL; check; check = check->next)
        mark(p, check->condition);
    if (q->merge)
        mark(p, q->merge->choice);
    if (q->command != PLAN_SELECT && q->command != PLAN_INSERT) {
        /* The whole old row and its key: the operator writes full rows and keeps the indexes. */
        struct rel *rel = p->b->rels[q->target_rel];
        for (uint32_t i = 0; i < rel->n_columns; i++)
            p->used[rel->number][i / 64] |= (uint64_t)1 << (i % 64);
        for (uint32_t i = 0; q->set_exprs && i < rel->n_visible; i++)
            mark(p, q->set_exprs[i]);
    }
}

/* Does the query itself go by this target, for its order or for which rows it gives? */
static bool is_own_key(const struct query *q, uint32_t target)
{
    for (uint32_t i = 0; i < q->n_sort; i++)
        if (q->sort[i].target == target)
            return true;
    return q->distinct || q->n_distinct_on || (q->set && (q->set != SET_UNION_ALL || q->n_sort));
}

bool drop_unused_target(struct planner *p, struct query *q, uint32_t target)
{
    uint32_t shows = EXPR_HAS_VOLATILE | EXPR_HAS_SRF | EXPR_HAS_WINDOW;
    bool dropped = false;
    if (target >= q->n_targets || is_own_key(q, target))
        return false;
    for (uint32_t i = 0; i < q->n_arms; i++)
        dropped |= drop_unused_target(p, q->arms[i], target);
    struct expr **e = &q->targets[target].expr;
    uint32_t traits = expr_traits(*e);
    if (q->set || (traits & shows) || !(traits & (EXPR_HAS_SUBQUERY | EXPR_HAS_COLUMN)))
        return dropped;
    *e = expr_const_null(p->arena, (*e)->type, (*e)->typmod);
    return true;
}

bool drop_unused_columns(struct planner *p)
{
    bool dropped = false;
    for (uint32_t r = 0; r < p->b->n_rels; r++) {
        const struct rel *rel = p->b->rels[r];
        struct query *q = p->known[r].is_in_from && rel->kind == REL_SUBQUERY ? rel->query : NULL;
        for (uint32_t i = 0; q && i < rel->n_columns; i++)
            if (!(p->used[r][i / 64] >> (i % 64) & 1))
                dropped |= drop_unused_target(p, q, i);
    }
    return dropped;
}
