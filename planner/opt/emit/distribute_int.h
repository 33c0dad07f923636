/* distribute_int.h: the state of the search for a plan's distribution.
 *
 * The search goes up the plan once, and keeps the cheapest ways to compute each operator's rows.
 * Its cost is the mean of the CPU time of all nodes and of the elapsed time times the number
 * of nodes. Work that N nodes share therefore counts once, work at the gateway counts (N + 1) / 2
 * times, and work that every node repeats counts N times.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_DISTRIBUTE_INT_H
#define CAIRN_PLANNER_OPT_EMIT_DISTRIBUTE_INT_H

#include "planner/opt/emit/distribute.h"

enum { DISTRIBUTE_WAYS_MAX = 4, DISTRIBUTE_COLUMNS_MAX = 64 };

/* One way to compute an operator's rows. The fields after `cost` describe partitioned rows. */
struct way {
    struct pnode *node; /* NULL if there is no such way. */
    double cost;
    const struct pnode *table; /* The scan whose shards define the instances. */
    uint64_t keys;             /* Each of these output columns determines a row's instance. */
    uint32_t key_type;         /* The type of the value that is hashed, or 0 if it is unknown. */
    bool has_own_hash; /* A shuffle has placed the rows without regard to the table's key. */
    /* The rows lack the order of a UNION ALL or a window, so their reader must not depend on it. */
    bool loses_order;
    double fetch_cost; /* The additional cost if its scans run away from their leaders. */
    enum kv_division division;
    bool has_ranges; /* The table is split, so its root group says nothing about its rows. */
};

struct ways {
    struct way gateway;    /* The gateway gets all rows. */
    struct way replicated; /* Any node computes all rows by itself, at this cost. */
    /* Each row is computed by exactly one instance of a fragment. */
    struct way partitioned[DISTRIBUTE_WAYS_MAX];
    uint32_t count;
    /* The factor by which the rows grow if the runtime filters of higher joins do not arrive. */
    double growth;
    bool may_fail;            /* A condition or a projection here or below can raise an error. */
    const struct ways *input; /* The ways of the first child, or NULL. */
    struct way sorted; /* Each instance has its key ranges of an ordered scan, in that order. */
};

static inline uint64_t column_bit(int64_t column)
{
    return column >= 0 && column < DISTRIBUTE_COLUMNS_MAX ? UINT64_C(1) << column : 0;
}

static inline bool way_is_single(const struct way *way)
{
    return way->table->schema->n_shards == 1 && way->division == KV_DIVIDE_BY_SHARD;
}

/* ---- distribute_way.c ---- */

struct pnode *way_copy_node(struct planner *p, const struct pnode *n, struct pnode *left,
                            struct pnode *right);
/* Returns the cost of `n` without that of its children. */
double way_own_cost(const struct pnode *n);
double way_instance_count(const struct planner *p, const struct way *way);
/* Return the weight of work at the gateway, and of work that the instances of `way` share. */
double way_gateway_weight(const struct planner *p);
double way_weight(const struct planner *p, const struct way *way);
/* Returns the network cost of a scan or a lookup join on a node that does not lead its table. */
double way_fetch_cost(const struct planner *p, const struct pnode *n);
/* Returns whether the instances of a fragment should share a scan by key ranges. */
bool way_divides_keys(struct planner *p, const struct pnode *n);
/* Returns the partitioning of the table that a scan or a lookup join reads, without a cost. */
struct way way_of_table(struct planner *p, const struct pnode *n);
/* Returns `below` with a copy of `n` on top, which runs in the same instances. */
struct way way_extend(struct planner *p, const struct way *below, const struct pnode *n);
/* Returns whether equal keys are in the same instance if both ways run in one fragment. */
bool way_is_aligned(const struct way *a, const struct way *b);
/* Returns the fragment in which both aligned ways run. The caller sets its node and its keys. */
struct way way_merge(const struct way *a, const struct way *b);
struct way way_gather(struct planner *p, const struct way *from);
/* Returns the cheapest way to give all rows of `from` to every instance of `reader`. */
struct way way_replicate(struct planner *p, const struct ways *from, const struct way *reader);
/* Redistributes rows by a column, so that they are aligned with `target` if that is not NULL. */
struct way way_shuffle(struct planner *p, const struct way *from, double growth, int32_t column,
                       const struct way *target);
/* Returns the index of the key that spreads the rows most evenly, or -1 if none suits a shuffle. */
int32_t way_choose_key(struct planner *p, struct expr *const *keys, uint32_t count, double rows);
/* These keep a way if it exists and no better one is known. */
void ways_offer_partitioned(struct ways *ways, struct way way);
void ways_offer_gateway(struct ways *ways, struct way way);

/* ---- distribute_join.c ---- */

void distribute_join(struct planner *p, const struct pnode *n, struct ways *const sides[2],
                     struct ways *out);
void distribute_lookup(struct planner *p, const struct pnode *n, const struct way *below,
                       struct ways *out);
/* Returns ways.growth for a hash join. */
double distribute_join_growth(struct planner *p, const struct pnode *n,
                              struct ways *const sides[2]);

/* ---- distribute_group.c ---- */

/* Returns whether a portable aggregation can run as a partial and a final step. */
bool distribute_may_split(const struct pnode *n);
/* Adds the ways to run an AGGREGATE or a DISTINCT above `below`. */
void distribute_group(struct planner *p, const struct pnode *n, const struct way *below,
                      struct ways *out);
/* Adds the way to run an AGGREGATE that needs sorted rows above ways.sorted. */
void distribute_sorted_group(struct planner *p, const struct pnode *n, const struct way *below,
                             struct ways *out);
/* Adds the ways to run a WINDOW and the SORT below it above `below`. */
void distribute_window(struct planner *p, const struct pnode *n, const struct way *below,
                       struct ways *out);

#endif
