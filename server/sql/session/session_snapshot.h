/* session_snapshot.h: pg_export_snapshot() and SET TRANSACTION SNAPSHOT (storage/kv_export.h).
 *
 * A snapshot is called NODE-BOOT-TRANSACTION-NUMBER, in hex digits, and is good on every node.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_SNAPSHOT_H
#define CAIRN_SERVER_SQL_SESSION_SNAPSHOT_H

#include "server/sql/session/session.h"

enum { SNAPSHOT_NAME_BYTES = 48 };

/* In a statement. name: [SNAPSHOT_NAME_BYTES]. */
int session_export_snapshot(struct task *task, struct session *s, char *name,
                            struct err *err) MUST_CHECK;
int session_import_snapshot(struct task *task, struct session *s, const char *name,
                            struct err *err) MUST_CHECK;

#endif
