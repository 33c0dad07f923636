/* catalog_store.h: catalog objects as rows of the fixed storages (planner/catalog/catalog.h).
 *
 * An object is a row of CATALOG_OBJECT (database, OID: body) and a row of CATALOG_NAME (database,
 * class, namespace, name: OID) for its own name, and one for each index of a table (indexes share
 * the relations' name space). Names are inserted, so two CREATEs of one name meet at the row: the
 * second waits for the first and gets 42P07 or 42710.
 *
 * Everything happens inside the caller's transaction.
 */
#ifndef CAIRN_SERVER_CATALOG_CATALOG_STORE_H
#define CAIRN_SERVER_CATALOG_CATALOG_STORE_H

#include "planner/catalog/catalog.h"

/* The row of CATALOG_COUNTER that has the next OID, and what it says in a new cluster. */
enum { CATALOG_COUNTER_OID = 1, CATALOG_OID_FIRST_FREE = 16400 };

/* Locks a row of a fixed storage until the transaction ends, whatever its isolation. `read` sees
 * what is committed, and what the transaction made of it. */
int catalog_store_lock_row(struct task *task, struct kv_txn *txn, storage_id storage,
                           const struct bytes_view *key, struct kv_read *read, bool *found,
                           struct err *err) MUST_CHECK;
/* Locks the object's row until the transaction ends, whatever its isolation, and reads it: what is
 * committed, or what the transaction made of it. *out NULL: there is none. */
int catalog_store_lock(struct task *task, struct kv *kv, struct kv_txn *txn, uint32_t db_oid,
                       uint32_t oid, struct cat_object **out, struct err *err) MUST_CHECK;
/* Locks the place of a shared object that may not exist, after waiting for a transaction that is
 * creating it. If *is_free is set, there is no such object, and the caller must either write one
 * or roll back. */
int catalog_store_claim(struct task *task, struct kv_txn *txn, uint32_t oid, bool *is_free,
                        struct err *err) MUST_CHECK;
/* Writes what changed from `old` to `new`: old NULL = created, new NULL = dropped. The rows of old
 * are locked, and it is what they hold. */
int catalog_store_write(struct task *task, struct kv_txn *txn, const struct cat_object *old,
                        const struct cat_object *new, struct err *err) MUST_CHECK;

/* What that says when a name of the object is taken. Returns the code. */
int catalog_store_refuse_name(const struct cat_object *obj, const char *name, struct err *err);

/* Locks the rows of up to BATCH_ROWS distinct objects. Sets *are_current if all rows are locked and
 * hold these versions. Otherwise only some of them may be locked. */
int catalog_store_lock_batch(struct task *task, struct kv *kv, struct kv_txn *txn,
                             const struct cat_object *const *objects, uint32_t count,
                             struct arena *arena, bool *are_current, struct err *err) MUST_CHECK;

/* How what is stored differs from a version of the catalog. */
struct catalog_news {
    struct catalog_change *changes;
    uint32_t n;
    hlc_time version; /* the read's timestamp */
};

/* Looks at every row, decodes those that are news to `known` alone, and gives way as it goes. */
int catalog_store_read(struct task *task, struct kv *kv, struct kv_txn *txn,
                       const struct catalog *known, struct catalog_news *out,
                       struct err *err) MUST_CHECK;
/* A version with all of it; `known` is what was read against, or a newer one. Gives way too. */
struct catalog *catalog_news_apply(struct task *task, const struct catalog *known,
                                   const struct catalog_news *news);
void catalog_news_done(struct catalog_news *news);

/* Creates the fixed storages and the first objects where they are missing. Any number of nodes may
 * try at once. */
int catalog_store_bootstrap(struct task *task, struct kv *kv, uint32_t level,
                            struct err *err) MUST_CHECK;
/* Makes room for the counter of another cluster, which may have had none (session_txid.h). */
int catalog_store_remove_txid_counter(struct task *task, struct kv_txn *txn,
                                      struct err *err) MUST_CHECK;

#endif
