/* remote.h: runs instances of plan fragments (fragment.h) on other nodes.
 *
 * The gateway opens one stream for each instance, and sends the plan if the peer does not have it
 * yet. The peer returns its rows under flow control, and then its statistics or its error.
 *
 * Invariants
 * 1. A fragment away from the gateway only reads; it has no transaction, only the kv_read it was
 * sent.
 * 2. remote_stop ends the peer's fragment whether or not it was read to its end.
 * 3. Every core knows plans of its own; a stream belongs to the core that opened or serves it.
 */
#ifndef CAIRN_EXECUTOR_REMOTE_H
#define CAIRN_EXECUTOR_REMOTE_H

#include "executor/exec.h"
#include "planner/plan/plan_progress.h"
#include "storage/kv_readers.h"

struct rpc;
struct fragment_instance;
struct fragment_layout;
struct plan_exchange;
struct shuffle_ticket;
struct remote_stream;

/* Functions from the parts of the server that this folder does not depend on. */
struct remote_hooks {
    /* Chooses the node that reads each share of a scan (storage/kv_readers.h). */
    struct kv_shares (*place_readers)(struct task *task, struct kv *kv,
                                      const struct kv_share_request *request, struct arena *arena);
    /* Gives a runtime filter to a scan (op/exchange.h). */
    void (*add_filter)(void *filter, struct op *scan, uint32_t column);
    /* Collects the counters of an unfinished instance (exec_progress.h). */
    struct plan_progress (*measure)(struct exec *instance, struct arena *arena);
};

/* The node's transport for fragments; registers its handler with rpc. types: what the fragments it
 * runs for other nodes know of names; memory: the pool that they are charged to. Destroyed when
 * every core is quiet. */
struct exec_remote *exec_remote_create(struct rpc *rpc, struct kv *kv, uint32_t n_cores,
                                       const struct type_env *types, struct mem_pool *memory,
                                       struct spill_space *spill, struct remote_hooks hooks);
/* Starts to accept fragments. Until the store is open, their gateways must run them instead. */
void exec_remote_serve(struct exec_remote *r);
void exec_remote_destroy(struct exec_remote *r);
/* Pipelines of the fragments run on the task's core for other nodes. */
const struct cost_log *exec_remote_log(struct exec_remote *r, struct task *task);

/* The size of the cluster, by which the planner prices distributed plans. Any core may call these.
 * The count is 0 if `r` is NULL. */
void exec_remote_set_node_count(struct exec_remote *r, uint32_t count);
uint16_t exec_remote_node_count(const struct exec_remote *r);
/* Returns the memory that fragments hold on this node. No other core may be running. */
uint64_t exec_remote_memory(const struct exec_remote *r);
struct shuffle_service *remote_shuffles(struct exec_remote *r);

/* Assigns each share of a fragment's table to the node that leads it now, or for long work to any
 * of its replicas. Returns false if such a node is unknown or runs another build. Without a task,
 * the layout may be uneven. */
bool remote_lay_out(struct task *task, const struct exec *x, const struct plan_exchange *exchange,
                    struct arena *arena, struct fragment_layout *layout);
/* Starts an instance on its node and sends it its broadcasts. It must outlive the stream. */
int remote_start(struct exec *x, const struct fragment_instance *instance,
                 struct remote_stream **out, struct err *err) MUST_CHECK;
/* Returns the instance's next batch, or NULL after the last one. */
int remote_next(struct task *task, struct remote_stream *s, struct batch **out,
                struct plan_actual *actual, struct err *err) MUST_CHECK;
/* Waits until the producer of a shuffle has all its rows. It keeps them until remote_stop. */
int remote_await_ticket(struct task *task, struct remote_stream *s, struct shuffle_ticket *ticket,
                        struct err *err) MUST_CHECK;
void remote_stop(struct task *task, struct remote_stream *s, struct plan_actual *actual);

#endif
