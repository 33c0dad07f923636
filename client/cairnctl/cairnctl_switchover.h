/* cairnctl_switchover.h: `cairnctl standby promote --from`, which exchanges the roles of a primary
 * and its standby without losing a write.
 *
 *     catch up ─> demote ─> await the last write ─> hand over ─> promote ─> follow in turn
 *                 └──────── undone after a failure ──┘
 *
 * The command keeps no state. It derives the next step from the roles of the two clusters, so it
 * can be run again after any interruption. server/backup/role_call.h has the primary's side.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SWITCHOVER_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SWITCHOVER_H

#include "client/cairnctl/cairnctl_arguments.h"

enum ctl_exit ctl_switchover(const struct ctl_arguments *a);

#endif
