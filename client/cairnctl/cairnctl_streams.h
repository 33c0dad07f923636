/* cairnctl_streams.h: the replication slots and subscriptions in a switchover. The functions print
 * their own errors. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H

#include "client/backup/loss_gate.h"
#include "client/cairnctl/cairnctl_role.h"

/* The caller zeroes it, and frees `names`. */
struct ctl_carried_slots {
    bool is_known;    /* It is false if an earlier command has promoted the standby. */
    bool has_streams; /* The standby has received a list, which may be empty. */
    struct buf names; /* Each is sized. */
};

/* Passes the streams that can continue to the standby, between the handover and the promotion. */
enum ctl_exit ctl_streams_carry(const struct ctl_role *old, const struct ctl_role *new,
                                struct ctl_carried_slots *carried);
/* Adds the streams that a switchover would not carry at this moment. It changes nothing. */
enum ctl_exit ctl_streams_foresee_losses(struct ctl_role *old, struct loss_gate *gate);
/* Adds the streams that ctl_streams_carry has left behind. */
enum ctl_exit ctl_streams_add_uncarried(struct ctl_role *old,
                                        const struct ctl_carried_slots *carried,
                                        struct loss_gate *gate);
/* Adds the streams that `new` lacks, or all of them if it is NULL. */
enum ctl_exit ctl_streams_add_missing(struct ctl_role *old, struct ctl_role *new,
                                      struct loss_gate *gate);
/* Names each stream of the demoted cluster, with a warning if it was not carried over. */
enum ctl_exit ctl_streams_report(struct ctl_role *old, struct ctl_role *new,
                                 const struct ctl_carried_slots *carried);

#endif
