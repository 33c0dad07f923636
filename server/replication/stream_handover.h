/* stream_handover.h: carries slots and subscriptions over a switchover (standby.md, SB8).
 *
 *     demoted primary: list ──> cairnctl ──> standby: stage ──> its promotion: adopt
 *
 * A slot is carried with its unconfirmed changes (slot_backlog.h), unless they are too large.
 * Staging must follow the handover, after which the primary stays demoted.
 * A standby may never learn of a forced cancellation, after which the streams go on without it. So
 * only the command that has staged them may ask for their adoption.
 */
#ifndef CAIRN_SERVER_REPLICATION_STREAM_HANDOVER_H
#define CAIRN_SERVER_REPLICATION_STREAM_HANDOVER_H

#include "server/session/replication_hooks.h"

/* Appends the streams that can continue, as the response to LIST_STREAMS. It waits a limited time
 * for connected consumers. Before the handover, it does not wait, and only names the slots that
 * would be carried. */
int stream_handover_list(struct task *task, struct sql_node *node, struct buf *out,
                         struct err *err) MUST_CHECK;
/* Stores the streams for a promotion in the next minutes, and raises the LSN to the old primary's.
 * Fails with object_not_in_prerequisite_state (55000) unless this cluster is a standby that has all
 * writes of that primary. */
int stream_handover_stage(struct task *task, struct sql_node *node, struct buf_reader streams,
                          struct err *err) MUST_CHECK;
/* Starts the staged streams, if any, in the transaction that promotes to `generation`. Their slots
 * replace all slots of this cluster. */
int stream_handover_adopt(struct session *s, struct ddl *d, uint64_t generation,
                          struct err *err) MUST_CHECK;

#endif
