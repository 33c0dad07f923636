/* collate_waiver.c: finds out whether an expression has its collation only from a routine's
 * variables or from the rows that a function returns (see collate_is_waived in collate.h). */
#include "base/hashmap.h"
#include "planner/bind/collate.h"
#include "planner/bind/stored_context.h"

struct search {
    struct binder *b;
    uint32_t collation;
    struct intmap seen; /* The expressions that have been queued. */
    const struct expr **queue;
    uint32_t n, capacity;
    bool is_from_routine, is_from_statement;
};

static void add_expr(struct search *s, const struct expr *e)
{
    if (e->collation != s->collation || intmap_get(&s->seen, (uintptr_t)e))
        return;
    intmap_put(&s->seen, (uintptr_t)e, s);
    s->queue = bind_grow(s->b, s->queue, s->n, &s->capacity, sizeof(struct expr *));
    s->queue[s->n++] = e;
}

static void add_output(struct search *s, const struct query *q, uint32_t column)
{
    for (uint32_t i = 0; q && i < (q->set ? q->n_arms : 1); i++) {
        const struct query *arm = q->set ? q->arms[i] : q;
        while (arm && arm->set)
            arm = arm->arms[0];
        if (arm && column < arm->n_targets)
            add_expr(s, arm->targets[column].expr);
    }
}

static void visit_column(struct search *s, const struct rel *rel, uint32_t column)
{
    switch ((enum rel_kind)rel->kind) {
    case REL_SUBQUERY:
        add_output(s, rel->query, column);
        break;
    case REL_CTE:
        add_output(s, rel->cte->query, column);
        break;
    case REL_VALUES:
        for (size_t i = 0; rel->rows && i < rel->n_rows; i++)
            add_expr(s, rel->rows[i * rel->n_columns + column]);
        break;
    case REL_FUNCTION:
        for (uint32_t i = 0; i < rel->n_args; i++)
            add_expr(s, rel->args[i]);
        break;
    case REL_TABLE:
    case REL_EXCLUDED:
        s->is_from_statement = true;
        break;
    }
}

static const struct rel *rel_of(const struct search *s, const struct expr *e)
{
    return e->op == EXPR_COLUMN && e->rel < s->b->n_rels ? s->b->rels[e->rel] : NULL;
}

static void visit(struct search *s, const struct expr *e)
{
    const struct expr *row = e->op == EXPR_FIELD ? e->args[0] : NULL;
    const struct rel *rel = rel_of(s, row ? row : e);
    if (e->derivation == COLLATE_EXPLICIT)
        s->is_from_statement = true;
    else if (e->op == EXPR_PARAM || (row && (!rel || rel->kind == REL_FUNCTION)))
        s->is_from_routine = true;
    else if (e->op == EXPR_BOUND)
        s->is_from_routine |= s->b->opt->variables && s->b->view_depth == bind_own_depth(s->b);
    else if (e->op == EXPR_OUTER)
        add_expr(s, e->extra);
    else if (e->op == EXPR_SUBQUERY)
        add_output(s, ((const struct sub_link *)e->extra)->query, 0);
    else if (rel && !row)
        visit_column(s, rel, e->index);
    else
        for (uint32_t i = 0; i < e->n_args; i++)
            add_expr(s, e->args[i]);
}

bool collate_is_waived(struct binder *b, struct expr *const *operands, uint32_t n,
                       uint32_t collation)
{
    struct search s = {.b = b, .collation = collation};
    intmap_init(&s.seen);
    for (uint32_t i = 0; i < n; i++)
        add_expr(&s, operands[i]);
    for (uint32_t i = 0; i < s.n; i++)
        visit(&s, s.queue[i]);
    intmap_done(&s.seen);
    return s.is_from_routine && !s.is_from_statement;
}
