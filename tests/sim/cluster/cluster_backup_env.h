/* cluster_backup_env.h: client/backup/backup_env.h for one fiber of the clients' machine, and a
 * backup's files in memory. One backup a process.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_BACKUP_ENV_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_BACKUP_ENV_H

#include "client/backup/backup.h"
#include "tests/sim/cluster/cluster_work.h"

/* As cairnctl begins: opens the chain and finds a node. An archive is told to stop when the clients
 * are. To be closed whatever it returns. */
int backup_job_open(struct task *task, struct cluster_work *w, struct backup_job *job,
                    struct err *err) MUST_CHECK;
void backup_job_close(struct backup_job *job);

#endif
