/* cairnctl_recover.h: `cairnctl group recover`, and the lines about lost groups in `cairnctl
 * status` (disaster-recovery.md). */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_RECOVER_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_RECOVER_H

#include "client/cairnctl/admin_command.h"

/* Prints the recovery plan for the group order->node, or for all lost groups if that is 0. If
 * order->confirm is set, it carries out the plan with that ID. Returns the exit status. */
enum ctl_exit ctl_group_recover(const struct ctl_cluster *c, const struct ctl_command *order);
/* Prints each unavailable data group with its tables, and the command that recovers it. */
void ctl_print_lost_groups(const struct ctl_cluster *c);

#endif
