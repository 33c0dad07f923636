/* maintenance.h: the public interface of server/maintenance, through which the node starts and
 * stops its background work on tables. */
#ifndef CAIRN_SERVER_MAINTENANCE_MAINTENANCE_H
#define CAIRN_SERVER_MAINTENANCE_MAINTENANCE_H

#include "server/session/session.h"

/* ---- resharding and moving tables ---- */

/* auto_reshard.c: automatically changes the shards of tables for their load. It copies one
 * table at a time, with the same ALTER TABLE statement that a client would use (resharding.md).
 *
 * Every node runs this fiber on core 0, but only the leader of the system group acts. The fiber
 * stores nothing. It derives its work from the catalog and the tablet sizes, and an interrupted
 * reshard starts again. It also runs the checks of auto_move.h, and the fibers of
 * auto_split.h, tablespace_sync.h and unsplit_tables.h.
 */

/* Runs the resharding loop until the task is canceled. `arg` is the struct sql_node. */
void auto_reshard_run(struct task *task, void *arg);

/* ---- ICU libraries ---- */

/* icu_watch.c: obtains the ICU libraries that the catalog needs, and records the library of each
 * database that has begun to use one (icu-libraries.md). A NULL watch does nothing. */

struct icu_watch;

/* Must be called before the node listens for other nodes. */
struct icu_watch *icu_watch_create(struct sql_node *node);
/* Tries once to obtain what the loaded catalog needs, and continues in the background. */
void icu_watch_start(struct task *task, struct icu_watch *watch);
/* Ends the background work, and keeps the libraries that have only just come into use. */
void icu_watch_stop(struct task *task, struct icu_watch *watch);
void icu_watch_destroy(struct icu_watch *watch);

/* ---- the libraries of extensions ---- */

/* stamp_watch.c: rebuilds the indexes that other libraries have built or written, once all running
 * nodes have the same ones (library-stamps.md). A NULL watch does nothing. */

struct stamp_watch;

/* Must be called before the node listens for other nodes. */
struct stamp_watch *stamp_watch_create(struct sql_node *node);
/* Is called once a second, on the node's main fiber. */
void stamp_watch_tick(struct task *task, struct stamp_watch *watch);
void stamp_watch_cancel(struct stamp_watch *watch);
/* Waits for the canceled work, and frees `watch`. */
void stamp_watch_destroy(struct task *task, struct stamp_watch *watch);

/* ---- reference tables ---- */

/* Makes this node's replicas hold the leases of the catalog's reference tables. It is called once a
 * second. */
void reference_watch_tick(struct task *task, struct sql_node *node);

/* ---- vector indexes ---- */

/* vector_watch.c: starts the maintenance of vector indexes that have changed (vector-indexes.md).
 *
 * A node watches the size estimates of the indexes whose first tablet it leads, so writers report
 * nothing, and an index without writes is not read. All functions run on the node's main fiber.
 */

struct vector_watch *vector_watch_create(struct sql_node *node);
/* Is called once a second. */
void vector_watch_tick(struct task *task, struct vector_watch *watch);
/* Cancels the running maintenance. `watch` may be NULL. */
void vector_watch_cancel(struct vector_watch *watch);
/* Waits for the canceled maintenance, and frees `watch`, which may be NULL. */
void vector_watch_destroy(struct task *task, struct vector_watch *watch);

/* ---- prepared transactions (prepared_watch.c) ---- */

/* Called every second. Once a recovery of prepared transactions is due (backup.h), it starts the
 * fiber that finishes it. *fiber is NULL at first, and the caller ends it with task_shut_down. */
void prepared_watch_tick(struct task *task, struct sql_node *node, struct task **fiber);

/* ---- encrypted nodes (encryption_watch.c) ---- */

/* Called every second. Once the catalog's list of encrypted nodes needs a change by this node, it
 * starts the fiber that keeps the list current. *fiber is as for prepared_watch_tick. */
void encryption_watch_tick(struct task *task, struct sql_node *node, struct task **fiber);

#endif
