/* prepared_txn.h: two-phase commit with PREPARE TRANSACTION, COMMIT PREPARED, ROLLBACK PREPARED and
 * pg_prepared_xacts.
 *
 * The storage layer keeps prepared transactions (storage/kv_prepared.h). A transaction reserves its
 * name by locking a key in CATALOG_NAME. The SQL layer attaches this note to each transaction:
 *
 *     u32 database OID, u32 owner OID, i64 time of PREPARE (microseconds since 2000),
  *     u64 transaction ID (session_txid.h) or 0, which a note from before store format 9 lacks
 */
#ifndef CAIRN_SERVER_SESSION_PREPARED_TXN_H
#define CAIRN_SERVER_SESSION_PREPARED_TXN_H

#include "server/session/session.h"

struct kv_finish;

struct prepared_txn_info {
    const char *name;
    uint32_t number; /* The value of the `transaction` column of pg_prepared_xacts. */
    uint32_t db_oid, owner;
    int64_t prepared_us;
    uint64_t txid;
};

/* Fails if the SQL layer's state does not allow the session's transaction to be prepared under
 * `name`. */
int prepared_txn_check(struct task *task, struct session *s, const char *name,
                       struct err *err) MUST_CHECK;
/* Prepares the session's transaction under `name`. It takes ownership of s->txn.kv even if it
 * fails. */
int prepared_txn_prepare(struct task *task, struct session *s, const char *name,
                         struct err *err) MUST_CHECK;
/* Commits or rolls back the prepared transaction `name`. Fails with undefined_object (42704) if
 * there is none. */
int prepared_txn_finish(struct task *task, struct session *s, const char *name,
                        const struct kv_finish *how, struct err *err) MUST_CHECK;
/* Lists the prepared transactions of all databases, in the arena. */
int prepared_txn_list(struct task *task, const struct session *s, struct arena *arena,
                      struct prepared_txn_info **out, uint32_t *n, struct err *err) MUST_CHECK;

#endif
