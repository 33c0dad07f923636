/* job_crash.h: keeps a job that has crashed its node from being continued (jobs.md, J8).
 *
 * The crash handler names the job to the other nodes, and in a file for the node's next start.
 */
#ifndef CAIRN_SERVER_JOB_JOB_CRASH_H
#define CAIRN_SERVER_JOB_JOB_CRASH_H

#include "server/session/sql_node.h"

/* The functions that the node calls are in job.h. */
bool job_crash_is_known(const struct sql_node *node, uint64_t id);

#endif
