/* backup_scheduler.h: runs scheduled backups, and shares and stores the events of all backups.
 *
 * A run is a child process, `cairnctl backup run` (client/backup/backup_run.h), so a hanging file
 * system or a faulty object store cannot stop the node. The live nodes form a ring that begins with
 * the node of the last success, or after the node of the last failure. The first node starts a due
 * run at once, and each further one waits longer for a sign of it. This choice only avoids wasted
 * work: two runs at once are safe.
 *
 * The file "backup-events" in the store has a u64 hash of the rest, which is the cluster ID (16
 * bytes) and the record of backup_events.h. All functions run on core 0.
 */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_SCHEDULER_H
#define CAIRN_SERVER_BACKUP_BACKUP_SCHEDULER_H

#include "server/session/session.h"

struct backup_scheduler;

/* Must precede rpc_listen. `address` is the node's Unix socket, or else its SQL address. */
struct backup_scheduler *backup_scheduler_create(struct sql_node *node, const char *address);
/* Called every second while the node serves. It starts the scheduler's fiber once there is a
 * schedule or an event. This function and the following ones accept NULL. */
void backup_scheduler_tick(struct task *task, struct backup_scheduler *b);
/* Ends a running backup, and saves the events. */
void backup_scheduler_stop(struct task *task, struct backup_scheduler *b);
/* Must follow rpc_stop. */
void backup_scheduler_destroy(struct backup_scheduler *b);

#endif
