/* semi_reduction.c: copies a plan that may run twice. */
#include "planner/opt/semi_reduction.h"

#include "planner/opt/node/speculation.h"

/* This also keeps a chain of LEFT JOINs from doubling its plan at every step. */
enum { NODES_MAX = 8 };

static bool is_repeatable(const struct pnode *n)
{
    bool is_safe = !n->lock && (n->kind == PLAN_OP_SCAN || n->kind == PLAN_OP_FILTER ||
                                n->kind == PLAN_OP_PROJECT || n->kind == PLAN_OP_HASH_JOIN ||
                                n->kind == PLAN_OP_LOOKUP_JOIN);
    for (uint32_t i = 0; is_safe && i < n->n_terms; i++)
        is_safe = may_speculate(n->terms[i]);
    for (uint32_t i = 0; is_safe && n->kind == PLAN_OP_PROJECT && i < n->n_outs; i++)
        is_safe = may_speculate(n->defs[i]);
    for (uint32_t i = 0; is_safe && i < n->n_tests; i++)
        is_safe = !n->tests[i].value || may_speculate(n->tests[i].value);
    return is_safe && !(n->rel && n->rel->lock);
}

static struct pnode *copy_nodes(struct planner *p, const struct pnode *n, uint32_t *count)
{
    if (++*count > NODES_MAX || !is_repeatable(n) ||
        (n->n_spans && (p->statement_traits & EXPR_HAS_SUBQUERY)))
        return NULL;
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    for (int i = 0; i < 2 && n->child[i]; i++) {
        copy->child[i] = copy_nodes(p, n->child[i], count);
        if (!copy->child[i])
            return NULL;
    }
    return copy;
}

struct pnode *copy_repeatable_plan(struct planner *p, const struct pnode *n)
{
    uint32_t count = 0;
    return p->statement_traits & EXPR_HAS_VOLATILE ? NULL : copy_nodes(p, n, &count);
}
