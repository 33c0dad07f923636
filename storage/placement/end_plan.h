/* end_plan.h: finds the growing ends that keep a group busy, and separates those of unrelated
 * tables (placement.md). The functions do no I/O.
 *
 * Invariant: the tablets that leave and those that stay each have at least a quarter of the load,
 * so a busy end is not passed from group to group.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_END_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_END_PLAN_H

#include "storage/placement/range_cut.h"

/* Returns the table with ranges that gets the most appends, or 0 if appends are a small part of the
 * group's load. */
storage_id end_plan_find_busiest(const struct range_trees *trees);
/* Returns one part that consists of whole sets with growing ends, or no part. The sets of the trees
 * must be below `set_count`. */
struct range_cut end_plan_separate(const struct range_trees *trees, uint32_t set_count,
                                   struct arena *arena);

#endif
