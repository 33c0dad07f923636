/* range_plan.h: decides where the tablets of one group split and merge (placement.md). The
 * functions do no I/O.
 *
 * Invariant: a merge never makes a tablet that is due to split, and no two parts of a split for
 * size are small enough to merge.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_RANGE_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_RANGE_PLAN_H

#include "storage/kv_range_stats.h"

/* A split chooses each of its keys among this many. */
enum { RANGE_PLAN_SAMPLES_PER_PART = 4 };

/* The tablets that one group has of one shard of a table or an index. */
struct range_tree {
    const struct kv_schema *schema;
    const struct kv_range_stats *tablets; /* There is at least one, and they are in key order. */
    uint32_t tablet_count;
    uint64_t bytes;
    uint32_t family;     /* It is equal for co-located tables and all their indexes. */
    uint32_t set;        /* It is equal for families that are probably used together. */
    bool has_family_key; /* Its keys begin with the family's column. */
    bool is_correlated;  /* It is a table, or probably has the order of its table. */
    bool is_whole;       /* Each shard must be one tablet. */
    bool is_fixed;       /* It must not leave its root group. */
};

struct range_trees {
    struct range_tree *items;
    uint32_t count;
    uint64_t bytes; /* The size of the whole group. */
    double load;    /* Its reads and writes per second. */
};

/* Returns into how many parts a tablet splits for its size, which may be 1. */
uint32_t range_plan_count_parts(uint64_t bytes, uint64_t size_max);
/* Joins equal, consecutive samples of a tablet into at most `part_count` parts. Each split key is
 * cut to as few columns as separate it from the previous sample. */
struct kv_ranges range_plan_split(const struct kv_schema *schema, struct kv_ranges samples,
                                  uint32_t part_count, struct arena *arena);
/* Returns the ranges that each replace several tablets of the tree. */
struct kv_ranges range_plan_merge(const struct range_tree *tree, uint64_t size_max,
                                  struct arena *arena);
/* Narrows `span` to the keys that `other` has too, and returns whether there are any. */
bool range_plan_intersect(struct kv_span *span, const struct kv_span *other);

#endif
