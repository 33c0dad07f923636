/* distribute_group.c: finds the ways to run aggregations, DISTINCT and windows on partitioned rows.
 *
 * If a group key determines the instance, each instance finishes its own groups. Otherwise the
 * instances first reduce their rows, and the groups are finished at the gateway or after a shuffle.
 */
#include <math.h>

#include "planner/opt/emit/distribute_int.h"

enum { STATE_BYTES = 16 }; /* The typical size of a partial state beyond that of its result. */
/* The cost in microseconds of writing a partial state and merging it. */
#define STATE_COST 0.2

struct group_keys {
    struct expr **exprs;
    uint32_t count;
};

static struct group_keys find_keys(const struct pnode *n)
{
    if (n->kind == PLAN_OP_DISTINCT && !n->n_group)
        return (struct group_keys){n->child[0]->outs, n->child[0]->n_outs};
    return (struct group_keys){n->group, n->n_sets ? 0 : n->n_group};
}

static uint32_t count_distinct_calls(const struct pnode *n)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < n->n_calls; i++)
        count += n->calls[i]->agg->distinct;
    return count;
}

bool distribute_may_split(const struct pnode *n)
{
    return n->kind == PLAN_OP_AGGREGATE && !n->n_sort && n->n_outs >= n->n_group + n->n_calls &&
           !count_distinct_calls(n);
}

/* Offers to run `n` in the instances of `below`. Returns false if a group may span instances. */
static bool offer_complete(struct planner *p, const struct pnode *n, const struct way *below,
                           struct ways *out)
{
    struct group_keys keys = find_keys(n);
    uint64_t placing = 0;
    if (!below->node)
        return false;
    for (uint32_t i = 0; i < keys.count; i++)
        if (below->keys & column_bit(node_find(n->child[0], keys.exprs[i])))
            placing |= column_bit(i);
    if (!placing && !way_is_single(below))
        return false;
    struct way way = way_extend(p, below, n);
    way.loses_order = false;
    if (n->kind == PLAN_OP_AGGREGATE)
        way.keys = placing;
    ways_offer_partitioned(out, way);
    return true;
}

/* Returns how many groups all instances have together if the rows are spread at random. */
static double count_partial_groups(struct planner *p, const struct way *below, double groups)
{
    double most = fmax(groups, 1) * way_instance_count(p, below);
    return fmax(-most * expm1(-below->node->rows / most), groups);
}

/* Returns the distinct inputs of an aggregation whose calls all ignore duplicates. */
static struct way remove_duplicates(struct planner *p, const struct pnode *n,
                                    const struct way *below)
{
    struct pnode *inputs = node_project(p, below->node, n->group, n->n_group);
    for (uint32_t i = 0; i < n->n_calls; i++) {
        if (n->calls[i]->agg->filter)
            return (struct way){0};
        inputs = node_with(p, inputs, n->calls[i]->args, n->calls[i]->n_args);
    }
    struct way way = *below;
    way.node = node_project(p, below->node, inputs->outs, inputs->n_outs);
    struct pnode *distinct = node_new(p, PLAN_OP_DISTINCT, way.node, NULL);
    distinct->rows = exprs_distinct(p, inputs->outs, inputs->n_outs, below->node->rows);
    node_price(p, distinct);
    return way_extend(p, &way, distinct);
}

/* Returns the step by which each instance reduces its rows before they move. */
static struct way reduce(struct planner *p, const struct pnode *n, const struct way *below)
{
    struct way way = {0};
    if (distribute_may_split(n)) {
        way = way_extend(p, below, n);
        way.node->agg_mode = PLAN_AGG_PARTIAL;
        /* The final step derives any grouping sets from the groups by all keys. */
        way.node->rows /= fmax(n->n_sets, 1);
        way.node->n_sets = 0;
        way.node->grouping = NULL;
        way.node->n_outs = n->n_group + n->n_calls;
        way.node->work.width += (float)(STATE_BYTES * n->n_calls);
    } else if (n->kind == PLAN_OP_DISTINCT) {
        way = way_extend(p, below, n);
        way.node->outs = below->node->outs; /* A subquery may have renamed those of `n`. */
        way.node->n_outs = below->node->n_outs;
    } else if (n->n_calls && count_distinct_calls(n) == n->n_calls) {
        way = remove_duplicates(p, n, below);
    }
    if (way.node) {
        way.node->rows = count_partial_groups(p, below, way.node->rows);
        way.node->learned = NULL;
    }
    return way;
}

/* Returns `n` above the reduced rows, which `moved` has gathered or shuffled. */
static struct way finish(struct planner *p, const struct pnode *n, struct way moved)
{
    if (!moved.node)
        return moved;
    double rows = moved.node->rows;
    double cost = way_own_cost(n) * fmin(rows / fmax(n->child[0]->rows, 1), 1) +
                  rows * n->n_calls * STATE_COST;
    moved.cost += cost * (moved.table ? way_weight(p, &moved) : way_gateway_weight(p));
    moved.node = way_copy_node(p, n, moved.node, NULL);
    if (distribute_may_split(n))
        moved.node->agg_mode = PLAN_AGG_FINAL;
    return moved;
}

void distribute_group(struct planner *p, const struct pnode *n, const struct way *below,
                      struct ways *out)
{
    if (offer_complete(p, n, below, out))
        return;
    struct way reduced = reduce(p, n, below);
    if (reduced.node)
        ways_offer_gateway(out, finish(p, n, way_gather(p, &reduced)));
    struct group_keys keys = find_keys(n);
    int32_t key = way_choose_key(p, keys.exprs, keys.count, n->child[0]->rows);
    if (key < 0)
        return;
    struct way moved =
        way_shuffle(p, below, out->growth, node_find(below->node, keys.exprs[key]), NULL);
    offer_complete(p, n, &moved, out);
    if (!reduced.node)
        return;
    int32_t column = n->kind == PLAN_OP_AGGREGATE ? key : node_find(below->node, keys.exprs[key]);
    ways_offer_partitioned(out, finish(p, n, way_shuffle(p, &reduced, out->growth, column, NULL)));
}

void distribute_sorted_group(struct planner *p, const struct pnode *n, const struct way *below,
                             struct ways *out)
{
    struct ways found = {0};
    if (!offer_complete(p, n, below, &found))
        return;
    found.partitioned->loses_order = true;
    ways_offer_partitioned(out, *found.partitioned);
}

void distribute_window(struct planner *p, const struct pnode *n, const struct way *below,
                       struct ways *out)
{
    const struct pnode *sort = n->child[0];
    struct expr **keys = arena_array(p->arena, struct expr *, n->n_partition + 1);
    uint64_t columns = 0;
    for (uint32_t i = 0; i < n->n_partition; i++) {
        keys[i] = n->sort[i].expr;
        columns |= column_bit(node_find(sort, keys[i]));
    }
    struct way way = *below;
    if (!(below->keys & columns)) {
        int32_t key = way_choose_key(p, keys, n->n_partition, sort->rows);
        way = way_shuffle(p, below, 1, key < 0 ? -1 : node_find(sort, keys[key]), NULL);
    }
    way = way_extend(p, &way, sort);
    way = way_extend(p, &way, n);
    way.loses_order = true;
    ways_offer_partitioned(out, way);
}
