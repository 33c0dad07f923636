/* busy_ends.h: connects the two remedies for a group that appends keep busy (placement.md).
 *
 * auto_regroup separates the growing ends of unrelated tables. If no tablet can leave, it records
 * the busiest end in the group's notes. auto_move then stripes that table, or records why it does
 * not. The functions must be called on core 0.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_BUSY_ENDS_H
#define CAIRN_SERVER_MAINTENANCE_BUSY_ENDS_H

#include "server/maintenance/auto_regroup.h"
#include "server/maintenance/move_survey.h"

/* Returns end_plan_separate for the trees of a group, which must have some. It replaces their sets
 * with those of the sampled transactions. */
struct range_cut busy_ends_separate(struct task *task, struct range_survey *survey,
                                    struct range_trees *trees);
/* Marks the tables of the survey that have busy ends, and records their obstacles in `notes`, which
 * is indexed by group ID. */
void busy_ends_mark(struct move_survey *survey, struct group_notes *notes);

#endif
