/* kv_temp.h: session-private storage for temporary tables and their indexes.
 *
 * Temporary tables are read, written, altered and dropped through kv.h, and their changes commit or
 * roll back with the transaction. Their data belongs to the session's core. It stays in memory, and
 * spills to files when the node exceeds its memtable budget. These files are not recovered after a
 * restart. Because no other session can access the data, it is never sent, logged, synced or
 * locked.
 *
 * Invariants:
 * 1. Only one transaction of a session uses its temporary tables at a time.
 * 2. If a commit ends with statement_completion_unknown (40003), its changes to temporary tables
 *    have been rolled back.
 */
#ifndef CAIRN_STORAGE_KV_TEMP_H
#define CAIRN_STORAGE_KV_TEMP_H

#include "storage/kv.h"

#define KV_TEMP_BIT (UINT64_C(1) << 63)

static inline bool kv_is_temp(storage_id id)
{
    return id & KV_TEMP_BIT;
}

struct kv_temps; /* The temporary tables and indexes of one session. */

/* Creates an empty set of temporary tables. Must be called on the session's core. Memory other than
 * row data is charged to `account`. */
struct kv_temps *kv_temps_create(struct kv *kv, struct mem_account *account);
/* Frees the set and all its tables. No transaction of the session may be open. `temps` may be NULL.
 */
void kv_temps_destroy(struct kv_temps *temps);

/* Returns an unused ID for a temporary table or index. */
storage_id kv_temp_id_next(struct kv_temps *temps);
/* Acts as kv_storage_create for a schema with one shard and an ID from kv_temp_id_next. Fails with
 * out_of_memory (53200) if the memory account is exhausted. */
int kv_temp_create(struct kv_txn *txn, struct kv_temps *temps, const struct kv_schema *schema,
                   struct err *err) MUST_CHECK;
/* Declares that the transaction will never roll back to any existing savepoint newer than
 * `savepoint`, or to any existing savepoint if `savepoint` is 0. Temporary tables that were both
 * created and dropped after `savepoint` are freed now instead of at the end of the transaction. */
void kv_temp_forget_since(struct kv_txn *txn, uint32_t savepoint);
/* Removes all rows of a temporary table. This cannot be rolled back, and is only allowed between
 * transactions. */
void kv_temp_empty(struct kv_temps *temps, storage_id id);

/* Returns a table or index that the transaction has written, and whose rows have been written more
 * than `rows_min` times plus an eighth of their number. Returns 0 if there is none. */
storage_id kv_temp_find_changed(const struct kv_txn *txn, uint64_t rows_min);
/* Restarts the count of writes that kv_temp_find_changed uses. */
void kv_temp_reset_changes(struct kv_txn *txn, storage_id id);

#endif
