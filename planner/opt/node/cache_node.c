/* cache_node.c: builds the plan node of a subquery's cache. */
#include "planner/opt/node/cache_node.h"

struct pnode *cache_node_new(struct planner *p, struct pnode *all, struct pnode *one,
                             struct expr *const *keys, struct expr *const *values, uint32_t count)
{
    struct pnode *n = node_new(p, PLAN_OP_KEPT, one, NULL);
    n->child[0] = all;
    n->child[1] = one;
    n->left_keys = arena_memdup(p->arena, keys, count * sizeof(struct expr *));
    n->right_keys = arena_memdup(p->arena, values, count * sizeof(struct expr *));
    n->n_keys = count;

    node_work(p, n);
    n->cost = one->cost;
    n->startup = one->startup;
    return n;
}
