/* move_view.h: the state of the cluster from which move_plan.h decides. It has the tables of one
 * tablespace, which refer to each other by their indexes in the view. */
#ifndef CAIRN_STORAGE_PLACEMENT_MOVE_VIEW_H
#define CAIRN_STORAGE_PLACEMENT_MOVE_VIEW_H

#include "storage/placement/workload.h"
#include "storage/tablet/place.h"

#define MOVE_NO_TABLE UINT32_MAX

struct move_table {
    uint64_t id;     /* The ID of its physical table. */
    uint64_t schema; /* It is equal for the tables of one schema in one database. */
    uint64_t bytes;  /* It includes the indexes. */
    uint32_t group;  /* The group of its first tablet. */
    uint32_t tablet_count, group_count;
    uint32_t root;   /* The root of its family (resharding.md, H1), or MOVE_NO_TABLE. */
    uint32_t parent; /* The table whose family it would join (H4), or MOVE_NO_TABLE. */
    /* Tables with equal values can be co-located by their first key columns. It is 0 if the table
     * cannot be sharded by that column. */
    uint64_t key_type;
    bool has_global_index; /* An index does not begin with the column that would shard it. */
    bool is_fixed;  /* It has ranges or a chosen layout, or a copy of it has failed recently. */
    bool has_moved; /* It has moved recently. */
    uint32_t busy_group;        /* The group that its growing end keeps busy, or 0. */
    const char *stripe_refusal; /* A static text that says why it must not be striped, or NULL. */
};

struct move_foreign_key {
    uint32_t child, parent;
};

struct move_group {
    uint32_t leader;
    struct node_set holders;
    uint64_t bytes;
    bool is_foreign; /* It belongs to another tablespace than the tables of the view. */
};

/* CPU times are in CPUs, which are seconds per second. */
struct move_node {
    double capacity; /* It is 0 if the node has not been measured. */
    double cpu;
    uint32_t core_count;
    const double *core_cpu;
    bool is_busy;      /* The pressure on one of its cores (workload.h) has reached busy_share. */
    bool is_sustained; /* It has been busy for long enough to act. */
    double busy_seconds;
};

struct move_view {
    struct move_node nodes[NODE_SET_MAX + 1];
    struct node_set fit; /* The nodes that may get more data and lead it. */
    double busy_share;

    /* It is indexed by group ID. The data groups are those from 2 to group_end - 1. */
    struct move_group *groups;
    uint32_t group_end, foreign_count;
    uint64_t group_bytes_max; /* A group that is larger is relieved. */
    uint64_t shard_bytes_max; /* A table that is larger is not copied into more shards. */

    struct move_table *tables;
    uint32_t table_count;
    const struct move_foreign_key *foreign_keys;
    uint32_t foreign_key_count;

    const struct workload_sample *samples;
    uint32_t sample_count;
    bool is_sample_sustained; /* The samples have been taken for long enough to act. */
};

/* Counts the groups of the view's tablespace that have IDs below `end`, which is at least
 * group_end. */
static inline uint32_t move_view_count_groups(const struct move_view *view, uint32_t end)
{
    return end - PLACE_DATA_GROUP_FIRST - view->foreign_count;
}

/* Returns whether a data group may get tables of the view. */
static inline bool move_view_is_target(const struct move_view *view, uint32_t group)
{
    const struct move_group *g = &view->groups[group];
    return g->leader && !g->is_foreign && node_set_is_subset(g->holders, view->fit);
}

#endif
