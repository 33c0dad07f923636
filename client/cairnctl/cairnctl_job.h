/* cairnctl_job.h: `cairnctl job`, and waiting for a job across the loss of nodes. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_JOB_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_JOB_H

#include "base/buf.h"
#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_exit.h"

/* A session with any node of a cluster. The caller calls PQfinish on `conn`, which starts as NULL
 * or as an open connection. */
struct ctl_job_link {
    const struct ctl_cluster *cluster;
    const char *database; /* NULL stands for the default. */
    bool json, quiet;
    struct pg_conn *conn;
    const struct ctl_node *node; /* The node of the last new connection, or NULL. */
};

/* Shows a job's progress until it has finished, and appends its result. SIGINT and SIGTERM cancel
 * the job. Prints an error unless the job has succeeded. */
enum ctl_exit ctl_job_follow(struct ctl_job_link *link, uint64_t id, struct buf *result);
int ctl_job_main(int argc, char **argv);

#endif
