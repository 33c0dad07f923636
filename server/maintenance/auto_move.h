/* auto_move.h: moves related tables to other Raft groups, or shards them together, as
 * storage/placement/move_plan.h decides.
 *
 * Each table is copied online by an ALTER TABLE statement of its own (resharding.md). The tables of
 * a step follow one another, and several steps run at a time. No plan is stored, so the work of a
 * controller that fails is planned again from the catalog and from new measurements.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_AUTO_MOVE_H
#define CAIRN_SERVER_MAINTENANCE_AUTO_MOVE_H

#include "base/hashmap.h"
#include "base/runtime/env.h"

struct group_notes;
struct reshard_runner;
struct sql_node;

/* A struct that is zeroed apart from `node`, `runner` and `notes` is the initial state. */
struct auto_move {
    struct sql_node *node;
    struct reshard_runner *runner;
    uint32_t turn; /* It selects the tablespace that is planned next. */
    mono_ns planned_at;
    struct intmap moved;       /* The tables that have moved or have failed to, by OID. */
    struct group_notes *notes; /* Those of auto_regroup, by group ID. */
};

/* Makes a plan if one is due, and carries it out. It must be called on core 0. It fails only if
 * the task is canceled. */
MUST_CHECK int auto_move_check(struct task *task, struct auto_move *mover, struct err *err);
void auto_move_done(struct auto_move *mover);

#endif
