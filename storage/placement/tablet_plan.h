/* tablet_plan.h: decides whether a table is resharded, into how many tablets, and how many Raft
 * groups the cluster needs for them. The functions do no I/O. The rules are in scaling.md.
 *
 * A large table gets at least TABLET_SPREAD_MIN tablets in as many groups, even on three nodes. A
 * node that joins can then take its share by moving whole groups.
 *
 * Invariants:
 * 1. A table that has the tablets of its plan has no further plan while nothing else changes.
 * 2. More nodes or groups alone cause no plan, unless the table's tablets are too large or too hot,
 *    or `follows_new_groups` is set.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLET_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_TABLET_PLAN_H

#include <stdbool.h>
#include <stdint.h>

enum {
    TABLET_PLAN_MAX = 1024,
    TABLET_SPREAD_MIN = 12,
    /* A table larger than size_max divided by this may be spread before its tablets are full. */
    TABLET_WORTH_MOVING = 8,
    /* A group that is this many times size_max is relieved of its larger tables and of schemas. */
    TABLET_CROWDED_PER_SIZE_MAX = 2,
};

struct tablet_facts {
    /* The table, or the family of co-located tables. */
    uint32_t tablets, groups; /* Its tablets, and the number of groups that hold them. */
    uint32_t requested;       /* Its `tablets` option, or 0. */
    uint64_t bytes;
    uint32_t overload; /* See table_load_overload. */
    bool is_cold;
    uint64_t first_group_bytes; /* The size of the whole group that holds its first tablet. */

    /* The cluster. */
    uint64_t size_max;          /* The setting `tablet_size_max` in bytes, or 0. */
    uint64_t many_groups_bytes; /* No groups are added for the size of a smaller table. */
    uint32_t n_groups, n_nodes;
    uint32_t n_cores; /* The cores of one node that run groups. */
    bool can_add_groups;
    /* Whether a table is spread merely because it could use more groups. This holds for a user's
     * ALTER TABLE, and for automatic resharding before cluster version 11. */
    bool follows_new_groups;
};

struct tablet_plan {
    uint32_t tablets;  /* The new number of tablets, or 0 if the table stays as it is. */
    uint32_t n_groups; /* The number of data groups that the cluster must have first, or 0. */
};

struct tablet_plan tablet_plan_of(const struct tablet_facts *facts);
/* Returns the number of groups for a table whose option asks for `tablets`, or 0 if the present
 * ones will do. `n_cores` counts the cores of all nodes. */
uint32_t tablet_plan_groups_for_option(uint32_t tablets, uint32_t n_groups, uint32_t n_cores);
/* Returns the index at which the `n_tablets` consecutive groups with the least weight begin. They
 * may wrap around. */
uint32_t tablet_plan_first_group(const uint64_t *weights, uint32_t n_groups, uint32_t n_tablets);

#endif
