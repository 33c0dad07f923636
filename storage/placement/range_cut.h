/* range_cut.h: chooses the tablets that leave a group when it splits (placement.md). The function
 * does no I/O.
 *
 *     orders        ├── part 1 ──┼── part 2 ──┼── stays ──>
 *     orders (at)   ├─ part 1 ─┼─ part 2 ─┼─ stays ─>
 *     orders (customer)   ├── stays ──>
 *
 * Related trees give up the same fractions of their keys, from the low end. The trees of a family
 * that begin with its column are cut at the keys of the largest one.
 *
 * Invariants:
 * 1. The ranges of all parts are disjoint, and each lies within one tablet of the group.
 * 2. At least half of an equal part stays, so splits cannot pass the same data on forever.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_RANGE_CUT_H
#define CAIRN_STORAGE_PLACEMENT_RANGE_CUT_H

#include "storage/placement/range_plan.h"

enum range_cause {
    RANGE_CAUSE_SIZE,  /* The group is too large, so any tablet may have to leave. */
    RANGE_CAUSE_SHARE, /* Other nodes lack their share, which only justifies moving cold tablets. */
    RANGE_CAUSE_LOAD,
};

struct range_goal {
    enum range_cause cause;
    uint32_t part_count; /* It includes the part that stays. */
};

struct range_part {
    struct kv_ranges ranges; /* Ordered by storage, shard and key. */
    uint64_t bytes;
};

struct range_cut {
    struct range_part *parts; /* Each one leaves for a group of its own. */
    uint32_t count;
};

/* Returns fewer parts than the goal asks for, or none, if too little may leave. */
struct range_cut range_cut_make(const struct range_trees *trees, struct range_goal goal,
                                struct arena *arena);

#endif
