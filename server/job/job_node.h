/* job_node.h: a node's background runners, and its search for jobs that have lost their runner. */
#ifndef CAIRN_SERVER_JOB_JOB_NODE_H
#define CAIRN_SERVER_JOB_JOB_NODE_H

#include "server/job/job.h"

/* What jobs need from the higher folders. */
struct job_host {
    const struct job_ops *kinds[JOB_KIND_COUNT];
    /* Creates an internal session of the bootstrap superuser. */
    int (*open_session)(struct task *task, struct sql_node *node, struct session_client *client,
                        uint32_t db_oid, struct session **out, struct err *err);
    void (*close_session)(struct task *task, struct session *s);
    /* Runs a step with the retries that job_transact describes, and commits. */
    int (*transact)(struct task *task, struct job *job, job_step_fn *step, void *arg,
                    struct err *err);
    void (*abort)(struct task *task, struct session *s);
};

void job_node_open(struct sql_node *node, const struct job_host *host);
/* Core 0 calls it every second. It does nothing in a healthy cluster without jobs. */
void job_node_tick(struct task *task, struct sql_node *node);
/* Cancels the fibers of the calling core. Returns true once the node has none left. */
bool job_node_stop_core(struct sql_node *node, struct core *core);
void job_node_close(struct sql_node *node);
void job_node_put_metrics(const struct sql_node *node, struct buf *out);

/* Runs a new job in the background, if the transaction that created it has committed. */
void job_node_start(struct sql_node *node, uint64_t id);

#endif
