/* unsplit_tables.h: lists the tables whose tablets are too large or busy, and says why they are
 * not split.
 *
 * Only the placement controller knows the reasons. It keeps the list in balancer_unsplit_tables,
 * from which the node's status and the status of rebalancing take it.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_UNSPLIT_TABLES_H
#define CAIRN_SERVER_MAINTENANCE_UNSPLIT_TABLES_H

struct task;

struct unsplit_sources {
    const struct reshard_runner *runner;
    const struct auto_split *splitter;
};

/* Refreshes the list until the task is canceled. `arg` is a struct unsplit_sources. It must
 * run on core 0. */
void unsplit_tables_run(struct task *task, void *arg);

#endif
