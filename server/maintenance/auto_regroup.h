/* auto_regroup.h: splits and merges groups, as storage/placement/group_plan.h decides.
 *
 *     plan ──> the balancer brings both groups to the same nodes ──> move ──> rebalancing resumes
 *
 * A plan is made only while the balancer is at rest, so splits and rebalancing take turns. The
 * functions must be called on core 0.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_AUTO_REGROUP_H
#define CAIRN_SERVER_MAINTENANCE_AUTO_REGROUP_H

#include "base/runtime/env.h"
#include "server/maintenance/range_survey.h"
#include "storage/placement/range_cut.h"
#include "storage/tablet/place.h"

enum { REGROUP_MOVES_MAX = 32 };

/* What the controller remembers about a group. A time of 0 stands for never. */
struct group_notes {
    mono_ns examined_at; /* It is reset when the notes are outdated. */
    uint64_t bytes;
    uint64_t guest_bytes; /* The size of its tablets that have another root group. */
    bool has_guests;
    bool has_ranges; /* It has a part of a shard. */
    bool is_hot;     /* One of these tables exceeds tablet_load_max. */
    bool needs_relief;
    mono_ns mergeable_since; /* Since when some of its tablets could merge. */
    mono_ns underused_since;
    mono_ns rests_until;

    storage_id largest_table, stuck_table;
    const char *tablet_obstacle; /* Why a tablet of `stuck_table` has not split, or NULL. */
    const char *obstacle;        /* Why the group has not split, or NULL. */
    uint64_t heard_bytes;        /* kv_group_size_bytes before it was last examined. */

    storage_id busy_table; /* Its growing end keeps the group busy and cannot leave, or it is 0. */
    const char *stripe_obstacle; /* Why that table is not striped, or NULL if that is unknown. */
    mono_ns remnants_due_at;     /* When its remnants may be tried again. */
    uint64_t remnants_pause_ns;  /* The pause that ends then, or 0 if no remnant waits. */
};

struct regroup_move {
    uint32_t source, target;
    bool is_merge;
    struct range_part part; /* Its ranges are those that have yet to move. */
    const char *reason;
    uint32_t attempt_count; /* The attempts that have moved nothing. */
    struct kv_ranges
        divided; /* The tablets that locks have kept in place, so that their gaps move. */
};

/* A struct that is zeroed apart from `node` is the initial state. */
struct auto_regroup {
    struct sql_node *node;
    struct group_notes notes[PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX]; /* By group ID. */
    struct range_survey survey; /* It holds the moves, and is valid only while there are any. */
    struct regroup_move moves[REGROUP_MOVES_MAX];
    uint32_t move_count;
    mono_ns planned_at;
};

/* Plans moves from the notes if there are none, and makes those that are ready. */
void auto_regroup_check(struct task *task, struct auto_regroup *regroup);
/* Gives up the planned moves, and returns to the initial state. */
void auto_regroup_reset(struct auto_regroup *regroup);
/* Keeps *since at the time from which `holds` has been true, and returns whether that has lasted
 * for tablet_merge_delay. */
bool auto_regroup_has_lasted(const struct sql_node *node, bool holds, mono_ns *since);

#endif
