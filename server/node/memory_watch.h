/* memory_watch.h: reacts to the pressure on the node's memory budget (memory-budget.md).
 *
 * One fiber wakes up every second, and at once when the pressure rises. It follows changes of the
 * memory limit, sizes the caches, takes from the statements' memory what the other accounts need,
 * and cancels the largest sessions as the last defense.
 */
#ifndef CAIRN_SERVER_NODE_MEMORY_WATCH_H
#define CAIRN_SERVER_NODE_MEMORY_WATCH_H

#include "server/session/session.h"

struct memory_watch;

/* Returns the memory that the process may use now, by its machine, control groups and settings. */
uint64_t memory_watch_read_limit(struct env *env, const struct session_settings *settings);
/* Starts watching on the task's core. Returns NULL if the budget has no limit. */
struct memory_watch *memory_watch_start(struct task *task, struct sql_node *node);
/* Ends and frees the watch, which may be NULL. */
void memory_watch_stop(struct task *task, struct memory_watch *watch);

#endif
