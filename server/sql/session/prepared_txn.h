/* prepared_txn.h: PREPARE TRANSACTION, COMMIT and ROLLBACK PREPARED, pg_prepared_xacts.
 *
 * Storage keeps them (storage/kv_prepared.h); their names are locks on keys of CATALOG_NAME.
 *
 *     note := database, owner (u32), when it was prepared (i64, microseconds since 2000)
 */
#ifndef CAIRN_SERVER_SQL_SESSION_PREPARED_TXN_H
#define CAIRN_SERVER_SQL_SESSION_PREPARED_TXN_H

#include "server/sql/session/session.h"

struct session_parked {
    const char *name;
    uint32_t number; /* shown as its transaction */
    uint32_t db_oid, owner;
    int64_t prepared_us;
};

/* May the session's transaction be prepared, as far as SQL knows? */
int session_park_check(struct task *task, struct session *s, const char *name,
                       struct err *err) MUST_CHECK;
/* Takes s->txn.kv, whatever it returns. */
int session_park(struct task *task, struct session *s, const char *name,
                 struct err *err) MUST_CHECK;
int session_unpark(struct task *task, struct session *s, const char *name, bool commits,
                   struct err *err) MUST_CHECK;
/* Of all databases. */
int session_list_parked(struct task *task, const struct session *s, struct arena *arena,
                        struct session_parked **out, uint32_t *n, struct err *err) MUST_CHECK;

#endif
