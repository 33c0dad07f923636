/* cairnctl_streams.h: the replication slots and subscriptions in a switchover. The functions print
 * their own errors. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_STREAMS_H

#include "client/cairnctl/cairnctl_role.h"

/* Passes the streams that can continue to the standby, between the handover and the promotion. It
 * passes none unless both clusters have STREAM_HANDOVER_LEVEL. */
enum ctl_exit ctl_streams_carry(const struct ctl_role *old, const struct ctl_role *new);
/* Names each stream of the demoted cluster, with a warning if the new primary lacks it. */
enum ctl_exit ctl_streams_report(struct ctl_role *old, struct ctl_role *new);

#endif
