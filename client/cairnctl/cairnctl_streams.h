/* cairnctl_streams.h: the replication slots and subscriptions in a switchover. The functions print
 * their own errors. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H

#include "client/cairnctl/cairnctl_role.h"

/* The caller zeroes it, and frees `names`. */
struct ctl_carried_slots {
    bool is_known;    /* It is false if an earlier command has promoted the standby. */
    bool has_streams; /* The old primary has passed on a list, which may be empty. */
    struct buf names; /* Each is sized. */
};

/* Passes the streams that can continue to the standby, between the handover and the promotion. It
 * passes none unless both clusters have STREAM_HANDOVER_LEVEL. */
enum ctl_exit ctl_streams_carry(const struct ctl_role *old, const struct ctl_role *new,
                                struct ctl_carried_slots *carried);
/* Names each stream of the demoted cluster, with a warning if it was not carried over. */
enum ctl_exit ctl_streams_report(struct ctl_role *old, struct ctl_role *new,
                                 const struct ctl_carried_slots *carried);

#endif
