/* distribute_join.c: finds the ways to run a join in the instances of a fragment.
 *
 * Every pair of matching rows must meet in exactly one instance. Either both sides are partitioned
 * by a join key, possibly after a shuffle, or every instance has all rows of one side.
 */
#include <math.h>

#include "planner/opt/emit/distribute_int.h"

enum { PROBE, BUILD };

struct join {
    struct planner *p;
    const struct pnode *n;
    struct ways *const *sides;
    struct ways *out;
};

static bool returns_build_side(const struct pnode *n)
{
    return n->join_type == PLAN_JOIN_RIGHT_SEMI || n->join_type == PLAN_JOIN_RIGHT_ANTI;
}

/* Returns whether the join returns rows of this side only as part of a matching pair. */
static bool may_replicate(const struct pnode *n, int side)
{
    switch (n->join_type) {
    case PLAN_JOIN_INNER:
        return side == BUILD || n->kind == PLAN_OP_HASH_JOIN;
    case PLAN_JOIN_LEFT:
    case PLAN_JOIN_SEMI:
    case PLAN_JOIN_ANTI:
    case PLAN_JOIN_SINGLE:
        return side == BUILD;
    default:
        return side == PROBE && returns_build_side(n);
    }
}

static int32_t find_key_column(const struct pnode *n, int side, uint32_t key)
{
    return node_find(n->child[side], (side == PROBE ? n->left_keys : n->right_keys)[key]);
}

/* Returns the output columns that determine the instance. A column that an outer join fills with
 * nulls is not one of them, because those nulls arise in every instance. */
static uint64_t find_output_keys(const struct pnode *n, const struct way pair[2])
{
    if (returns_build_side(n))
        return pair[BUILD].keys;
    if (n->join_type != PLAN_JOIN_INNER)
        return may_replicate(n, BUILD) ? pair[PROBE].keys : 0;
    uint32_t offset = n->child[PROBE]->n_outs;
    uint64_t keys = pair[PROBE].keys | pair[BUILD].keys * column_bit(offset);
    for (uint32_t k = 0; n->kind == PLAN_OP_HASH_JOIN && k < n->n_keys; k++) {
        uint64_t equal = column_bit(find_key_column(n, PROBE, k)) |
                         column_bit(find_key_column(n, BUILD, k)) * column_bit(offset);
        if (keys & equal)
            keys |= equal;
    }
    return keys;
}

static void offer(const struct join *j, struct way way, const struct way pair[2])
{
    way.node = way_copy_node(j->p, j->n, pair[PROBE].node, pair[BUILD].node);
    way.cost += way_own_cost(j->n) * way_weight(j->p, &way);
    way.keys = find_output_keys(j->n, pair);
    way.loses_order = false;
    ways_offer_partitioned(j->out, way);
}

/* Returns the part of the join's cost that each instance repeats if it has all rows of `side`. Half
 * of the cost of probing is assumed to go into the pairs, which are not repeated. */
static double find_repeated_cost(const struct pnode *n, int side)
{
    double own = way_own_cost(n);
    double build = n->startup - n->child[BUILD]->cost - n->child[PROBE]->startup;
    build = fmin(fmax(build, 0), own);
    return side == BUILD ? build : (own - build) / 2;
}

static void try_replicated(const struct join *j, int side, const struct way *other)
{
    struct way pair[2];
    struct way way = pair[!side] = *other;
    pair[side] = way_replicate(j->p, j->sides[side], other);
    if (!pair[side].node)
        return;
    way.cost += pair[side].cost + find_repeated_cost(j->n, side) * way_weight(j->p, other) *
                                      (way_instance_count(j->p, other) - 1);
    offer(j, way, pair);
}

static void try_aligned(const struct join *j, struct way probe, struct way build)
{
    if (probe.node && build.node && way_is_aligned(&probe, &build))
        offer(j, way_merge(&probe, &build), (struct way[]){probe, build});
}

static struct way shuffle(const struct join *j, int side, const struct way *from, uint32_t key,
                          const struct way *target)
{
    return way_shuffle(j->p, from, j->sides[side]->growth, find_key_column(j->n, side, key),
                       target);
}

static void try_partitioned(const struct join *j, const struct way *probe, const struct way *build)
{
    const struct pnode *n = j->n;
    if (way_is_single(probe) && way_is_single(build))
        try_aligned(j, *probe, *build);
    /* For NOT IN, every instance must know whether the build side is empty or has a null. */
    if (n->kind != PLAN_OP_HASH_JOIN || n->null_aware)
        return;
    for (uint32_t k = 0; k < n->n_keys; k++) {
        bool places_probe = probe->keys & column_bit(find_key_column(n, PROBE, k));
        bool places_build = build->keys & column_bit(find_key_column(n, BUILD, k));
        if (places_probe && places_build)
            try_aligned(j, *probe, *build);
        if (places_probe)
            try_aligned(j, *probe, shuffle(j, BUILD, build, k, probe));
        if (places_build)
            try_aligned(j, shuffle(j, PROBE, probe, k, build), *build);
    }
    int32_t key = way_choose_key(j->p, n->left_keys, n->n_keys, n->child[PROBE]->rows);
    if (key < 0)
        return;
    struct way moved = shuffle(j, PROBE, probe, (uint32_t)key, NULL);
    if (moved.node)
        try_aligned(j, moved, shuffle(j, BUILD, build, (uint32_t)key, &moved));
}

void distribute_join(struct planner *p, const struct pnode *n, struct ways *const sides[2],
                     struct ways *out)
{
    struct join j = {.p = p, .n = n, .sides = sides, .out = out};
    for (uint32_t a = 0; a < sides[PROBE]->count; a++)
        for (uint32_t b = 0; b < sides[BUILD]->count; b++)
            try_partitioned(&j, &sides[PROBE]->partitioned[a], &sides[BUILD]->partitioned[b]);
    for (int side = PROBE; side <= BUILD; side++)
        for (uint32_t i = 0; may_replicate(n, side) && i < sides[!side]->count; i++)
            try_replicated(&j, side, &sides[!side]->partitioned[i]);
}

void distribute_lookup(struct planner *p, const struct pnode *n, const struct way *below,
                       struct ways *out)
{
    struct way way = way_extend(p, below, n);
    struct way table = way_of_table(p, n);
    bool has_key = n->schema->n_hash_parts == 1 && n->n_keys &&
                   (below->keys & column_bit(node_find(n->child[0], n->left_keys[0])));
    if (below->has_ranges || table.has_ranges || !way_is_aligned(below, &table) ||
        !(has_key || way_is_single(below)))
        way.cost += table.fetch_cost * way_weight(p, below);
    ways_offer_partitioned(out, way);
}

/* The estimates do not say which join's filter has reduced a scan. This join is assumed to account
 * for the share of the probe side's key values that its build side can match. */
double distribute_join_growth(struct planner *p, const struct pnode *n, struct ways *const sides[2])
{
    const double all_rows = 1e15;
    double share = 1;
    for (uint32_t k = 0; sides[PROBE]->growth > 1 && k < n->n_keys; k++) {
        double matched =
            exprs_distinct(p, n->right_keys + k, 1, n->child[BUILD]->rows * sides[BUILD]->growth);
        share = fmin(share, matched / exprs_distinct(p, n->left_keys + k, 1, all_rows));
    }
    double probe = returns_build_side(n) ? 1 : fmax(sides[PROBE]->growth * share, 1);
    return probe * sides[BUILD]->growth;
}
