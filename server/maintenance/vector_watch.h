/* vector_watch.h: starts the maintenance of vector indexes that have changed (vector-indexes.md).
 *
 * A node watches the size estimates of the indexes whose first tablet it leads, so writers report
 * nothing, and an index without writes is not read. All functions run on the node's main fiber.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_VECTOR_WATCH_H
#define CAIRN_SERVER_MAINTENANCE_VECTOR_WATCH_H

struct sql_node;
struct task;

struct vector_watch *vector_watch_create(struct sql_node *node);
/* Is called once a second. */
void vector_watch_tick(struct task *task, struct vector_watch *watch);
/* Cancels the running maintenance. `watch` may be NULL. */
void vector_watch_cancel(struct vector_watch *watch);
/* Waits for the canceled maintenance, and frees `watch`, which may be NULL. */
void vector_watch_destroy(struct task *task, struct vector_watch *watch);

#endif
