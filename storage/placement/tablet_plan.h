/* tablet_plan.h: decides into how many shards a table is hashed by a copy, and how many Raft groups
 * the cluster needs for them. The functions do no I/O. The rules are in placement.md.
 *
 * Size never adds shards, because tablets split in place (range_plan.h).
 *
 * Invariant: a table that has the shards of its plan has no further plan while nothing else
 * changes.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLET_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_TABLET_PLAN_H

#include <stdint.h>

enum {
    TABLET_PLAN_MAX = 1024,
    TABLET_SPREAD_MIN = 12,
    /* A group that is this many times size_max is relieved of schemas with small tables. */
    TABLET_CROWDED_PER_SIZE_MAX = 2,
};

struct tablet_facts {
    /* The table, or the family of co-located tables. */
    uint32_t tablets, groups; /* Its shards, and the number of their root groups. */
    uint32_t requested;       /* Its `tablets` option, or 0. */
    uint64_t bytes;
    uint32_t overload; /* See table_load_overload. */
    bool is_cold;
    bool has_ranges; /* Some of its shards have split, or are about to. */
    bool needs_hash; /* Its owner has asked for the hash, or its recent load justifies it. */

    /* The cluster. */
    uint64_t size_max; /* The setting `tablet_size_max` in bytes, or 0. */
    uint32_t n_groups, n_nodes;
    uint32_t n_cores; /* The cores of one node that run groups. */
    bool can_add_groups;
    bool is_manual; /* A user has run ALTER TABLE. */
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
