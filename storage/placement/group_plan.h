/* group_plan.h: decides which groups of a tablespace split and merge, and which groups receive
 * their tablets (placement.md). The functions do no I/O.
 *
 * Invariant: a merge leaves a group at half the size and load that would split it, unless it adds
 * almost nothing.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_GROUP_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_GROUP_PLAN_H

#include "storage/placement/range_cut.h"
#include "storage/tablet/node_set.h"

struct group_facts {
    uint32_t id, leader;
    struct node_set holders;
    uint64_t bytes;
    double load;               /* Requests per second. */
    double pressure;           /* On its leader's core (workload.h). */
    bool is_busy;              /* It has ranges, and has been overloaded for long enough. */
    bool is_taken;             /* It cannot take part in another move now. */
    bool has_unrelated_writes; /* It is busy, but its load cannot be divided by keys. */
};

struct group_view {
    struct group_facts *groups;
    uint32_t count;
    uint32_t node_count, core_count; /* Of the nodes that can work for the tablespace. */
    uint64_t bytes;                  /* The sum over the groups. */
    uint64_t tablet_bytes_max, group_bytes_max;
    uint64_t direct_bytes_max; /* So much may move between groups on different nodes. */
    double mean_pressure;
    double load_max; /* The setting tablet_load_max. */
};

/* Returns how the group should split. The goal has one part if it should not. */
struct range_goal group_plan_split(const struct group_view *view, const struct group_facts *group);
/* Acts as group_plan_split, but ignores the size. */
struct range_goal group_plan_relieve(const struct group_view *view,
                                     const struct group_facts *group);
/* Takes the almost empty group that is nearest to `source`. Returns NULL if there is none. */
struct group_facts *group_plan_take_spare(struct group_view *view,
                                          const struct group_facts *source);

/* Returns whether the group is quiet enough, and `bytes` of it are few enough, for a merge. */
bool group_plan_is_underused(const struct group_view *view, const struct group_facts *group,
                             uint64_t bytes);
/* Returns whether `target` may take `bytes` from the underused group `source`. */
bool group_plan_may_merge(const struct group_view *view, const struct group_facts *source,
                          const struct group_facts *target, uint64_t bytes);

#endif
