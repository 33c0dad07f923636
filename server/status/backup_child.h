/* backup_child.h: the cairnctl processes that a node runs for backups and for following. A child
 * can hang in a file system or an object store without stopping the node. */
#ifndef CAIRN_SERVER_STATUS_BACKUP_CHILD_H
#define CAIRN_SERVER_STATUS_BACKUP_CHILD_H

#include "base/os/child_process.h"
#include "server/session/session.h"

/* The command line `cairnctl FAMILY run DECLARATION ADDRESS CLUSTER [OPTION]`. */
struct backup_command {
    const char *family, *declaration, *address;
    const char *option; /* It may be NULL. */
    struct buf_reader input;
};

/* Starts the command, which logs in as the oldest superuser. The texts are copied at once. */
int backup_child_start(struct task *task, struct sql_node *node, struct backup_command command,
                       struct child_process *out, struct err *err) MUST_CHECK;
/* A child that hangs in the kernel is abandoned. A node that stops does not wait at all. */
void backup_child_kill(struct task *task, struct child_process *child);

#endif
