/* move_plan.h: decides which tables move to other Raft groups, and which are sharded together. The
 * function does no I/O. The rules are tried in this order, and the first that has steps is used:
 *
 * 1. Small tables that transactions write together (table_sets.h) are joined in one group, unless
 *    that would make the group busy or too large. Those that are written with the key of a sharded
 *    family join that family instead.
 * 2. A busy core is relieved. Whole schemas move away, or sets of related tables do, or the
 *    busiest set is sharded (shard_plan.h), or a busy growing end is striped (stripe_plan.h). Each
 *    of these remedies, and adding groups for it, must be considerably better than those before it.
 * 3. Whole schemas move from a group that is too large to the smallest one, unless that would make
 *    its core busy.
 *
 * Invariants:
 * 1. Rule 2 acts only if the model (load_model.h) predicts that the busy core, and every core that
 *    takes over its work, end at least 15% below the busy core's present pressure.
 * 2. Under a steady workload, the plans come to an end. No rule separates what rule 1 joins, rules
 *    1 and 3 cause no work for rule 2, and sharding always raises the number of a table's groups.
 * 3. Only striping names a fixed table, and no step separates a set from a fixed table with one
 *    tablet.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_MOVE_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_MOVE_PLAN_H

#include "storage/placement/move_view.h"

/* With one group, the tables move there. With several, they become a family whose root is the first
 * table, and whose tablets are in these groups. */
struct move_step {
    const uint32_t *tables;
    uint32_t table_count;
    const uint32_t *groups;
    uint32_t tablet_count;
    const char *reason;
    /* If it is not NULL, the tables join the family of this table, and there are no groups. */
    const struct move_table *root;
    bool is_striping; /* Its one table is hashed over the groups, and joins no family. */
};

struct move_plan {
    struct move_step *steps; /* No two of them have a table in common. */
    uint32_t step_count;
    uint32_t groups_needed; /* If it is not 0, there are no steps until so many groups exist. */
    bool is_due;            /* If it is false, the load has not lasted long enough to act. */
    bool is_urgent;         /* The steps relieve a busy core. */
    const char *note;       /* It says why there are no steps for a busy core, or is NULL. */
};

/* Returns a plan in `arena`. */
struct move_plan move_plan_make(const struct move_view *view, struct arena *arena);

#endif
