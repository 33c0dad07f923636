/* table_shuffle.h: keeps splitting, merging and moving the tablets of all user tables and indexes,
 * if a test has switched on `shuffle_ranges` in debug_optimizations.
 *
 * Every node does this on its own, so moves compete and start from outdated directories.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_TABLE_SHUFFLE_H
#define CAIRN_SERVER_MAINTENANCE_TABLE_SHUFFLE_H

#include "server/session/session.h"
#include "storage/placement/range_shuffle.h"

/* Acts as range_shuffle_try on a stored table and its indexes. */
bool table_shuffle_try(struct task *task, struct sql_node *node, const struct cat_relation *table,
                       struct prng *prng, enum range_shuffle_step step);
/* Runs until the task is canceled or the switch is off. `arg` is the struct sql_node. */
void table_shuffle_run(struct task *task, void *arg);

#endif
