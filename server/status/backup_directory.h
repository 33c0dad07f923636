/* backup_directory.h: finds out whether the nodes share the directory of a backup schedule.
 *
 * One node writes a file with a random name, and all other live nodes look for it. A mount can
 * hang, so every access is made by a child process, `cairnctl backup probe`.
 *
 *     request    the path of the file
 *     response   why the node does not find the file, or nothing if it does
 *
 * The request needs SHARED_DIRECTORY_LEVEL.
 */
#ifndef CAIRN_SERVER_STATUS_BACKUP_DIRECTORY_H
#define CAIRN_SERVER_STATUS_BACKUP_DIRECTORY_H

#include "server/session/session.h"

void backup_directory_serve(struct sql_node *node);

/* Fails with object_not_in_prerequisite_state (55000) if this node cannot write to the directory
 * `place`, or if another node answers that it sees a different one. A bucket always passes, and so
 * does a single node. Even after a failure, *has_witness says whether another node has found the
 * file, so that a backup would outlive this node. */
int backup_directory_check(struct task *task, struct sql_node *node, const char *place,
                           bool *has_witness, struct err *err) MUST_CHECK;

#endif
