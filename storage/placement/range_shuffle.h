/* range_shuffle.h: splits, merges and moves tablets at random, for tests (ranges.md).
 *
 * The bounds are keys of the node's own replicas, or prefixes of them. Tablets stay in the
 * tablespace of their root group. A change that fails or meets a lock is left out.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_RANGE_SHUFFLE_H
#define CAIRN_STORAGE_PLACEMENT_RANGE_SHUFFLE_H

#include "base/prng.h"
#include "storage/kv.h"

struct store;

enum range_shuffle_step {
    RANGE_SHUFFLE_SPLIT,
    RANGE_SHUFFLE_SPLIT_OFF, /* It moves one part of a tablet. */
    RANGE_SHUFFLE_MOVE,      /* It moves several tablets of one group together. */
    RANGE_SHUFFLE_MERGE,     /* It first moves the tablet to its neighbor's group. */
    RANGE_SHUFFLE_STEPS,
};

struct range_shuffle {
    struct kv *kv;
    struct store *store;
    struct prng *prng;
    const struct kv_schema *const *schemas; /* These are distinct, and there is at least one. */
    uint32_t schema_count;
};

/* Tries one change, and returns whether it is known to have happened. A shard that already has many
 * tablets gets a merge instead of a split. */
bool range_shuffle_try(struct task *task, const struct range_shuffle *shuffle,
                       enum range_shuffle_step step);

#endif
