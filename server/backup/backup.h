/* backup.h: the public interface of server/backup, which serves the backup and restore requests of
 * cairnctl and starts scheduled backups. */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_H
#define CAIRN_SERVER_BACKUP_BACKUP_H

#include "server/session/session.h"

/* ---- requests of cairnctl ---- */

/* backup_call.c: CALL cairn_backup(), the server side of the backup protocol in
 * base/encoding/backup_wire.h.
 *
 * Only superusers may call it, and not inside a transaction block. A restore runs in the
 * statement's transaction, so it commits only if the statement succeeds. The statement succeeds
 * only after the client has sent the protocol's COMMIT request.
 */

/* Returns true if the statement is CALL cairn_backup() or CALL cairn_set_role(). */
bool backup_call_is(const struct ast_node *stmt);
/* Serves backup or restore requests from the client until a restore is complete or an error ends
 * the statement. */
int backup_call_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

/* Registers the request with which a demotion waits for a node's commits (role_call.h). */
void role_call_serve(struct sql_node *node);

/* A client runs a restore job, so the server only cleans up after it. */
extern const struct job_ops restore_job_ops;

/* ---- prepared transactions ---- */

/* prepared_save.c and prepared_recover.c: see prepared_save.h and prepared_recover.h. */

/* Runs PREPARE TRANSACTION as prepared_txn_prepare does, and then stores the image from which a
 * restore or a promotion prepares the transaction again. */
int prepared_save_prepare(struct task *task, struct session *s, const char *name,
                          struct err *err) MUST_CHECK;
/* Runs COMMIT PREPARED or ROLLBACK PREPARED, which also deletes the transaction's image. */
int prepared_save_finish(struct task *task, struct session *s, const char *name, bool commits,
                         struct err *err) MUST_CHECK;
/* Returns whether the cluster is a primary that refuses writes until prepared_recover_run ends. */
bool prepared_recover_is_due(struct sql_node *node);
/* If that is due, prepares the transactions of a restore or a promotion again, and lets the cluster
 * accept writes. The session must have no open transaction. Several callers may run it at once. */
int prepared_recover_run(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* ---- scheduled backups ---- */

/* backup_scheduler.c: runs scheduled backups, and shares and stores the events of all backups.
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

struct backup_scheduler;

/* Must precede rpc_listen. `address` is the node's Unix socket, or else its SQL address. */
struct backup_scheduler *backup_scheduler_create(struct sql_node *node, const char *address);
/* Called every second while the node serves. It starts the scheduler's fiber once there is a
 * schedule or an event. This function and the following ones accept NULL. */
void backup_scheduler_tick(struct task *task, struct backup_scheduler *b);
/* Must be called before the node accepts clients, whose commits may need a write lease. */
void backup_scheduler_start(struct task *task, struct backup_scheduler *b);
/* Called before the node stops accepting clients. If the cluster stops with this node, it suspends
 * all commits, and waits until a standby's archive has the earlier ones. */
void backup_scheduler_finish(struct task *task, struct backup_scheduler *b);
/* Ends a running backup, and saves the events. */
void backup_scheduler_stop(struct task *task, struct backup_scheduler *b);
/* Must follow rpc_stop. */
void backup_scheduler_destroy(struct backup_scheduler *b);

#endif
