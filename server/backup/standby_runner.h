/* standby_runner.h: keeps a follower running while the cluster is a standby.
 *
 * The follower is the child process `cairnctl standby run` (client/backup/standby_follower.h) of
 * the live node with the lowest number. This choice only avoids wasted work, because each follower
 * fences the earlier ones. After a promotion, one more follower writes the marker. All functions
 * run on core 0.
 */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_RUNNER_H
#define CAIRN_SERVER_BACKUP_STANDBY_RUNNER_H

#include "server/session/session.h"

/* The caller fills in the first two fields, and clears the others. */
struct standby_runner {
    struct sql_node *node;
    const char *address; /* It is as for backup_scheduler_create. */
    struct task *fiber;
};

/* Call it every second. It starts the runner's fiber once the cluster has a source. */
void standby_runner_tick(struct task *task, struct standby_runner *r);
void standby_runner_stop(struct task *task, struct standby_runner *r);

#endif
