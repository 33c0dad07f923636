/* relset.c: operations on sets of relations. */
#include "planner/opt/node/relset.h"

bool relset_subset(const struct relset *a, const struct relset *of)
{
    for (int i = 0; i < REL_MAX / 64; i++)
        if (a->w[i] & ~of->w[i])
            return false;
    return true;
}

bool relset_overlap(const struct relset *a, const struct relset *b)
{
    for (int i = 0; i < REL_MAX / 64; i++)
        if (a->w[i] & b->w[i])
            return true;
    return false;
}

bool relset_empty(const struct relset *s)
{
    for (int i = 0; i < REL_MAX / 64; i++)
        if (s->w[i])
            return false;
    return true;
}

void relset_join(struct relset *a, const struct relset *b)
{
    for (int i = 0; i < REL_MAX / 64; i++)
        a->w[i] |= b->w[i];
}

static bool add_rel(const struct expr *e, void *arg, bool *stop)
{
    if (e->op == EXPR_COLUMN && e->rel < REL_MAX)
        relset_add(arg, e->rel);
    return true;
}

struct relset relset_of(const struct expr *e)
{
    struct relset s = {0};
    expr_walk(e, add_rel, &s);
    return s;
}

void relset_add_join(struct relset *s, const struct join_node *j)
{
    if (!j)
        return;
    if (j->is_leaf)
        relset_add(s, j->rel);
    relset_add_join(s, j->left);
    if (j->type != PLAN_JOIN_SEMI && j->type != PLAN_JOIN_ANTI)
        relset_add_join(s, j->right);
}
