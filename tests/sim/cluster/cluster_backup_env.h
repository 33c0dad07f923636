/* cluster_backup_env.h: implements client/backup/backup_env.h for one fiber on the simulated client
 * machine, with the backup files in memory. A process can have only one backup. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_BACKUP_ENV_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_BACKUP_ENV_H

#include "client/backup/backup.h"
#include "tests/sim/cluster/cluster_work.h"

/* Opens the backup chain and connects to a node, as cairnctl does. Archiving stops when the clients
 * stop. The caller must close the job even if this function fails. */
int backup_job_open(struct task *task, struct cluster_work *w, struct backup_job *job,
                    struct err *err) MUST_CHECK;
void backup_job_close(struct backup_job *job);

#endif
