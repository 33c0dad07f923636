/* backup_worker.h: runs the workers that write a node's share of a scheduled backup (recovery.md).
 *
 * A worker is a child process with the node's own schedule and environment, so no secret leaves a
 * node. It lives as long as the request that has started it. The request is the assignment, which
 * only cairnctl interprets, and the response is the name of the data file.
 */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_WORKER_H
#define CAIRN_SERVER_BACKUP_BACKUP_WORKER_H

#include "server/session/session.h"

struct backup_worker_host {
    struct sql_node *node;
    const char *address; /* It is as for backup_scheduler_create. */
};

/* Registers the request. The host must stay valid until rpc_stop. */
void backup_worker_serve(struct backup_worker_host *host);
/* Runs a worker on node `to`. Appends the name of its data file or an error message, sized. */
void backup_worker_run(struct task *task, struct sql_node *node, uint32_t to,
                       struct buf_reader assignment, struct buf *out);

#endif
