/* host_snapshot.h: pg_current_snapshot(), which describes a statement's snapshot by transaction IDs
 * (transactions.md, R19 to R21).
 *
 * If the result counts an ID as finished, the statement sees everything that this transaction will
 * ever commit. Transactions without an ID (session_txid.h) take no part.
 */
#ifndef CAIRN_SERVER_BUILTIN_HOST_SNAPSHOT_H
#define CAIRN_SERVER_BUILTIN_HOST_SNAPSHOT_H

#include "server/builtin/host.h"

/* Registers the RPC handler. Call it before rpc_listen. */
void host_snapshot_open(struct sql_node *node);
/* Sets *out to the pg_snapshot value of the host's statement. If a node cannot account for the time
 * of the snapshot, it fails with serialization_failure (40001) and requests a read restart. */
int host_snapshot_current(struct task *task, const struct session_host *host, struct arena *arena,
                          struct datum *out, struct err *err) MUST_CHECK;
/* Precedes the commit of a transaction that has an ID. That commit then fails if a snapshot may
 * have counted the ID as finished, because this node was cut off. */
void host_snapshot_guard_commit(struct session *s);

#endif
