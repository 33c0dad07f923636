/* portal_confirm.h: confirms a statement's plan once the statement has its snapshot
 * (transactions.md, S32).
 *
 * A schema change does not wait for the statements of a node that has lost its catalog lease. A
 * snapshot that such a statement takes afterward is newer than the change, while its plan is older.
 * The change that makes an index stale waits for no statement at all (library-stamps.md).
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_CONFIRM_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_CONFIRM_H

#include "server/query/portal/portal.h"

/* Sets *is_outdated if the statement that has just begun must be planned again. If its snapshot is
 * provisional, the call sets p->snapshot.is_unconfirmed instead. It waits only if the lease has
 * lapsed. Fails if the node is cut off, or if the transaction's snapshot has lost a partition. */
int portal_confirm_plan(struct task *task, struct session *s, struct portal *p, bool is_provisional,
                        bool *is_outdated, struct err *err) MUST_CHECK;
/* Confirms an unconfirmed plan after its first batch, which may be NULL. If the plan
 * is outdated, the call fails in such a way that the statement is retried. A failure destroys the
 * batch. */
int portal_confirm_batch(struct task *task, struct session *s, struct portal *p,
                         struct batch **batch, struct err *err) MUST_CHECK;

#endif
