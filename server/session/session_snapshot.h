/* session_snapshot.h: pg_export_snapshot() and SET TRANSACTION SNAPSHOT (storage/kv_export.h).
 *
 * A snapshot's name has the form NODE-BOOT-TRANSACTION-NUMBER, in hexadecimal. It is valid on every
 * node.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_SNAPSHOT_H
#define CAIRN_SERVER_SESSION_SESSION_SNAPSHOT_H

#include "server/session/session.h"

enum { SNAPSHOT_NAME_BYTES = 48 };

/* Exports the current snapshot and writes its name to `name`, which must hold SNAPSHOT_NAME_BYTES.
 * It must be called while a statement is running. */
int session_export_snapshot(struct task *task, struct session *s, char *name,
                            struct err *err) MUST_CHECK;
/* Exports the snapshot of `txn`, which may be a transaction beside the session's own. */
int session_export_snapshot_of(struct task *task, const struct session *s, struct kv_txn *txn,
                               char *name, struct err *err) MUST_CHECK;
/* Makes the transaction use the exported snapshot `name`. The transaction must be REPEATABLE READ
 * and must not have run a query yet. */
int session_import_snapshot(struct task *task, struct session *s, const char *name,
                            struct err *err) MUST_CHECK;

#endif
