/* cairnctl_role.h: shows and changes a cluster's role: `standby status`, `demote` and `cancel`. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ROLE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ROLE_H

#include "base/buf.h"
#include "client/backup/loss_gate.h"
#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_exit.h"

/* A cluster's role as one of its nodes last reported it. The caller sets the first two fields. */
struct ctl_role {
    const char *url; /* As in --url, or NULL for the default. */
    bool json;       /* Whether errors and results are printed as JSON. */
    struct ctl_cluster cluster;
    struct buf status;
    const char *standby; /* The member "standby" of the status. */
};

/* The functions that return an exit status print their own errors. */

enum ctl_exit ctl_role_refresh(struct ctl_role *r);
void ctl_role_done(struct ctl_role *r);
/* `name` is "primary", "standby" or "demoted". */
bool ctl_role_is(const struct ctl_role *r, const char *name);
/* Returns whether a member of the role, such as "error", is present and not null. */
bool ctl_role_has(const struct ctl_role *r, const char *name);
/* Returns the timestamp "applied_ts" or "final_ts", or 0 if the cluster has none. */
uint64_t ctl_role_timestamp(const struct ctl_role *r, const char *name);
/* These functions call cairn_set_role (server/backup/role_call.h), and refresh. */
enum ctl_exit ctl_role_set(struct ctl_role *r, const char *name);
enum ctl_exit ctl_role_hand_over(struct ctl_role *r, uint64_t final_ts, const char *successor);
/* Passes the gate, unless `status` says that its list could not be completed. Frees the list. */
enum ctl_exit ctl_pass_gate(enum ctl_exit status, struct loss_gate *gate, bool json);
void ctl_role_print(const struct ctl_role *r);
/* Prints the line of `cairnctl status` about the role. A primary has none. */
void ctl_role_print_line(const char *status);

int ctl_standby_status_main(int argc, char **argv);
int ctl_standby_demote_main(int argc, char **argv);
int ctl_standby_cancel_main(int argc, char **argv);

#endif
