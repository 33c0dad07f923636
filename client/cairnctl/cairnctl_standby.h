/* cairnctl_standby.h: `cairnctl standby follow` and `cairnctl standby promote`.
 *
 * The commands only change the cluster's role and wait. The nodes read the archive, so this machine
 * needs no access to it. The functions that return an exit status print their errors.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STANDBY_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STANDBY_H

#include "base/encoding/standby_wire.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_cluster.h"

struct ctl_promotion {
    bool is_immediate; /* No further file is applied, so the archive is not needed. */
    hlc_time as_of;    /* The files up to this time are applied first. 0 stands for all of them. */
    bool json;
    bool is_quiet;       /* Only errors and warnings are printed. */
    bool detaches;       /* The cluster begins a history of its own, and writes no marker. */
    bool adopts_streams; /* This command has just staged the old primary's streams. */
};

/* Makes the cluster follow `source`, which has the syntax of backup_schedule.h, or changes its
 * delay. It waits for the follower's first report, and prints an error in it as a warning. */
enum ctl_exit ctl_standby_follow(const struct ctl_cluster *c, const char *source, uint64_t delay_s,
                                 bool json);
/* Promotes a standby, whatever its delay. It succeeds if the cluster is a primary already. */
enum ctl_exit ctl_standby_promote(const struct ctl_cluster *c, const struct ctl_promotion *how);

int ctl_standby_follow_main(int argc, char **argv);
int ctl_standby_promote_main(int argc, char **argv);

#endif
