/* auto_reshard.h: automatically reshards tables that have outgrown their tablets. It handles one
 * table at a time, with the same ALTER TABLE statement that a client would use (resharding.md).
 *
 * Every node runs this fiber on core 0, but only the leader of the system group acts. The fiber
 * stores nothing. It derives its work from the catalog and the tablet sizes, and an interrupted
 * reshard starts again. It also runs the checks of auto_move.h.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_AUTO_RESHARD_H
#define CAIRN_SERVER_MAINTENANCE_AUTO_RESHARD_H

struct task;

/* Runs the resharding loop until the task is canceled. `arg` is the struct sql_node. */
void auto_reshard_run(struct task *task, void *arg);

#endif
