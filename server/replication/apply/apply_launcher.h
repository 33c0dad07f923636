/* apply_launcher.h: keeps a worker for each subscription while the node leads the system group. On
 * every node, it also keeps replication_status.h up to date. All calls are made on core 0. */
#ifndef CAIRN_SERVER_REPLICATION_APPLY_APPLY_LAUNCHER_H
#define CAIRN_SERVER_REPLICATION_APPLY_APPLY_LAUNCHER_H

#include "server/session/session.h"

struct apply_launcher *apply_launcher_create(struct sql_node *node);
/* Starts and cancels workers. Call it every second. */
void apply_launcher_tick(struct task *task, struct apply_launcher *launcher);
/* These two cancel all workers, and wait for them. `launcher` may be NULL. */
void apply_launcher_cancel(struct apply_launcher *launcher);
void apply_launcher_destroy(struct task *task, struct apply_launcher *launcher);

#endif
