/* leader_worker.h: runs one background fiber for each of certain catalog objects, on the leader of
 * the system group of a primary cluster. Subscriptions and the WORKER rows of extensions use it.
 *
 * Two nodes can both believe that they lead, so each worker must fence its own writes. All
 * functions run on the node's main fiber, and the workers on its core.
 */
#ifndef CAIRN_SERVER_CATALOG_LEADER_WORKER_H
#define CAIRN_SERVER_CATALOG_LEADER_WORKER_H

#include <stdint.h>

struct cat_object;
struct catalog;
struct sql_node;
struct task;

struct leader_worker_kind {
    const char *name;
    /* Iterates over the objects that need a worker. *at is 0 in the first call. */
    const struct cat_object *(*next)(const struct sql_node *node, struct catalog *catalog,
                                     uint64_t *at);
    void (*run)(struct task *task, struct sql_node *node, const struct cat_object *object);
    /* If true, the worker is canceled only when the node stops, and is started again whenever it
     * has ended. A drain of the node waits for it. Otherwise it runs once for each version of its
     * object and each leadership. */
    bool ends_itself;
};

/* Creates the launcher for `own`, which is the core's kind, and for those of the extensions. */
struct leader_workers *leader_workers_create(struct sql_node *node,
                                             const struct leader_worker_kind *own);
/* Starts and cancels workers. It is called once a second. */
void leader_workers_tick(struct task *task, struct leader_workers *workers);
/* Cancels all workers when the node stops. */
void leader_workers_cancel(struct leader_workers *workers);
/* Waits for the canceled workers, and frees the launcher. */
void leader_workers_destroy(struct task *task, struct leader_workers *workers);
/* Returns whether this node is the one that should have the workers. */
bool leader_workers_may_run(const struct sql_node *node);

#endif
