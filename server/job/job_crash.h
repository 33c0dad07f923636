/* job_crash.h: keeps a job that has crashed its node from being continued (jobs.md, J8).
 *
 * The crash handler names the job to the other nodes, and in a file for the node's next start.
 */
#ifndef CAIRN_SERVER_JOB_JOB_CRASH_H
#define CAIRN_SERVER_JOB_JOB_CRASH_H

#include "server/session/sql_node.h"

/* Registers the RPC handler, and reads what an earlier crash has left in the store's directory. */
MUST_CHECK int job_crash_open(struct task *task, struct sql_node *node, const char *directory,
                              struct err *err);
bool job_crash_is_known(const struct sql_node *node, uint64_t id);

/* These two are members of struct crash_config (base/os/crash_handler.h). */
uint64_t job_crash_find(struct task *root);
void job_crash_announce(struct core *core, uint64_t id);

#endif
