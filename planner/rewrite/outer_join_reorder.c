/* outer_join_reorder.c: moves LEFT JOINs above inner joins, semi-joins and anti-joins. */
#include "planner/rewrite/outer_join_reorder.h"

#include "base/config/optimization.h"

struct mover {
    struct planner *p;
    /* The relations that WHERE reads. It may filter on them or join them to others, so their LEFT
     * JOINs are not moved. */
    struct relset asked;
};

/* Adds to `read` the relations that the join conditions and lateral subqueries within `j` read. */
static void add_read(const struct planner *p, const struct join_node *j, struct relset *read)
{
    if (!j)
        return;
    const struct rel *rel = j->is_leaf ? p->b->rels[j->rel] : NULL;
    for (uint32_t i = 0; rel && rel->kind == REL_SUBQUERY && i < rel->query->n_params; i++) {
        struct relset one = relset_of(rel->query->params[i].from);
        relset_join(read, &one);
    }
    if (j->on) {
        struct relset one = relset_of(j->on);
        relset_join(read, &one);
    }
    add_read(p, j->left, read);
    add_read(p, j->right, read);
}

/* Returns whether `left`, a direct input of `j`, is a LEFT JOIN that can be done after `j`. */
static bool may_follow(const struct mover *m, const struct join_node *j,
                       const struct join_node *left)
{
    struct relset optional = {0}, read = m->asked;
    if (!left || left->is_leaf || left->type != PLAN_JOIN_LEFT)
        return false;
    struct join_node rest = {.on = j->on, .left = left == j->left ? j->right : NULL};
    relset_add_join(&optional, left->right);
    add_read(m->p, &rest, &read);
    return !relset_overlap(&optional, &read);
}

/* Moves the LEFT JOINs at the top of the inputs of `j` above `j`. Both inputs must already have
 * been reordered. */
static void lift_sides(const struct mover *m, struct join_node *j)
{
    bool only_drops = j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
    while (j->type == PLAN_JOIN_INNER || only_drops) {
        bool is_first = may_follow(m, j, j->left);
        if (!is_first && (only_drops || !may_follow(m, j, j->right)))
            return;
        struct join_node *below = arena_memdup(m->p->arena, j, sizeof *j);
        struct join_node **side = is_first ? &below->left : &below->right;
        *j = **side;
        *side = j->left;
        j = j->left = below;
    }
}

static void lift_all(const struct mover *m, struct join_node *j)
{
    if (!j || j->is_leaf)
        return;
    lift_all(m, j->left);
    lift_all(m, j->right);
    lift_sides(m, j);
}

static bool has_left_join(const struct join_node *j)
{
    return j && !j->is_leaf &&
           (j->type == PLAN_JOIN_LEFT || has_left_join(j->left) || has_left_join(j->right));
}

static struct join_node *copy_tree(struct arena *arena, const struct join_node *j)
{
    if (!j)
        return NULL;
    struct join_node *copy = arena_memdup(arena, j, sizeof *j);
    copy->left = copy_tree(arena, j->left);
    copy->right = copy_tree(arena, j->right);
    return copy;
}

/* Unlike relset_add_join, this includes the right sides of semi-joins and anti-joins. */
static void add_leaves(struct relset *set, const struct join_node *j)
{
    if (j && j->is_leaf) {
        relset_add(set, j->rel);
    } else if (j) {
        add_leaves(set, j->left);
        add_leaves(set, j->right);
    }
}

/* Returns whether the left input of a LEFT JOIN reads a relation outside itself. The WHERE of a
 * pulled-up LATERAL subquery does, if the LEFT JOIN has moved above it but not above the join with
 * that relation. */
static bool has_cut_reference(const struct planner *p, const struct join_node *j)
{
    struct relset own = {0}, read = {0};
    if (!j || j->is_leaf)
        return false;
    if (j->type == PLAN_JOIN_LEFT) {
        add_leaves(&own, j->left);
        add_read(p, j->left, &read);
    }
    return !relset_subset(&read, &own) || has_cut_reference(p, j->left) ||
           has_cut_reference(p, j->right);
}

void put_left_joins_last(struct planner *p, struct query *q)
{
    enum { RELS_MAX = 64 };
    struct mover m = {.p = p};
    if (!OPTIMIZATION(outer_join_reordering) || q->command != PLAN_SELECT || q->locks ||
        q->may_lock || p->b->n_rels > RELS_MAX || !has_left_join(q->from) ||
        (query_traits(p->b, q) & EXPR_HAS_VOLATILE))
        return;
    if (q->where)
        m.asked = relset_of(q->where);
    struct join_node *reordered = copy_tree(p->arena, q->from);
    lift_all(&m, reordered);
    if (!has_cut_reference(p, reordered))
        *q->from = *reordered;
}
