/* catalog_lease.h: how long a node may go by its own copy of the catalog.
 *
 * DDL tells every node before it answers its client. A node it cannot reach must not go on by what
 * it knew. Every node therefore goes by its catalog only while a majority of the nodes supports it
 * (storage/tablet/store.h) without a lapse since that catalog was read; afterwards it reads it anew
 * before the next statement. And a DDL transaction that cannot reach a node
 *
 *     asks the others to pass the message on: the link may be all that is broken;
 *     or hears from a majority that their support for it has run out.
 *
 * Then, and only then, the node has no lease, and will read what was committed before it uses its
 * catalog again. That one link is down, or that this node alone hears nothing, is no proof.
 *
 * Object locks rest on the same lease: a transaction may commit only if no majority has revoked
 * its node's lease since it took its first one (object_locks_check). A revocation for that purpose
 * waits GRACE: by then the leaders have dropped the row locks of its transactions (txn_upkeep.c).
 *
 * DDL that was committed but not told, because its node died, is no client's knowledge yet; the
 * others learn it from a look at the catalog whenever a node went or came.
 */
#ifndef CAIRN_SERVER_CATALOG_CATALOG_LEASE_H
#define CAIRN_SERVER_CATALOG_CATALOG_LEASE_H

#include "server/session/session.h"

enum { CATALOG_METHOD_FORWARD = 163 };

/* Before a statement looks at the catalog: waits for a lease, and reads the catalog anew if there
 * was none. 57P03 when the node stays cut off. */
int catalog_lease_hold(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;
/* Acts as catalog_lease_hold. However, while s->view_state.accepts_old_catalog is set, a node that
 * is cut off may go on with its catalog for max_read_staleness (transactions.md, F9). Each such use
 * increments s->view_state.old_catalog_uses, and the caller must then run nothing but a stale
 * read. */
int catalog_lease_hold_for(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Without a lapse since then (store_clock_us)? */
bool catalog_lease_held_since(const struct sql_node *node, uint64_t since_us);
/* Returns whether `ts` is older than any schema change that has gone ahead without this node since
 * the node last held its lease. */
bool catalog_lease_covers(const struct sql_node *node, hlc_time ts);
/* Waits for a lease and tells whether no majority has revoked it since then. A node that stays cut
 * off counts as revoked. Fails when the task is canceled or the node stops. */
int catalog_lease_unrevoked_since(struct task *task, struct sql_node *node, uint64_t since_us,
                                  bool *is_unrevoked, struct err *err) MUST_CHECK;

struct catalog_call {
    node_id to;
    uint16_t method;
    const struct buf *msg;
    bool locks; /* its transactions must have ended too, not only its lease */
    struct buf *answer; /* NULL, or gets all of what it answers */
};
/* Until the node has answered (*granted: the first byte of its answer), or has no lease any more
 * (*answered false). Fails when the task is cancelled or this node stops. */
int catalog_lease_call(struct task *task, struct sql_node *node, const struct catalog_call *call,
                       bool *answered, bool *granted, struct err *err) MUST_CHECK;
/* The same to every other node, also to one that joins meanwhile. */
int catalog_lease_tell_all(struct task *task, struct sql_node *node, uint16_t method,
                           const struct buf *msg, struct err *err) MUST_CHECK;

/* What CATALOG_METHOD_FORWARD is answered with. */
int catalog_lease_forward(struct task *task, struct sql_node *node, const struct rpc_in *in,
                          struct rpc_out *out, struct err *err) MUST_CHECK;
/* Reads the catalog anew whenever a node went or came, until it is cancelled. */
void catalog_lease_watch(struct task *task, struct sql_node *node);

#endif
