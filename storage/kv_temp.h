/* kv_temp.h: storages of one session alone, for temporary tables.
 *
 * They are read, written, altered and dropped through kv.h, and commit or roll back with their
 * transaction. But they lie on the session's core: in memory and, beyond the node's budget for
 * memtables, in files that no start finds again. Nothing about them is sent, logged or synced, and
 * nothing locked, for nobody else has them.
 *
 * Invariants
 * 1. Of a session's transactions one at a time uses them.
 * 2. A commit whose outcome is unknown (40003) has rolled them back.
 */
#ifndef CAIRN_STORAGE_KV_TEMP_H
#define CAIRN_STORAGE_KV_TEMP_H

#include "storage/kv.h"

#define KV_TEMP_BIT (UINT64_C(1) << 63)

static inline bool kv_is_temp(storage_id id)
{
    return id & KV_TEMP_BIT;
}

struct kv_temps; /* those of a session */

/* On the session's core. account: for what they need beside their rows. */
struct kv_temps *kv_temps_create(struct kv *kv, struct mem_account *account);
/* With all its storages; no transaction is open. NULL is fine. */
void kv_temps_destroy(struct kv_temps *temps);

storage_id kv_temp_id_next(struct kv_temps *temps);
/* kv_storage_create for such an id and one shard. 53200: the account is used up. */
int kv_temp_create(struct kv_txn *txn, struct kv_temps *temps, const struct kv_schema *schema,
                   struct err *err) MUST_CHECK;
/* No rollback will go to a savepoint after this one that exists by now (0: to none at all). What
 * was made and dropped again since need not wait for the transaction's end. */
void kv_temp_forget_since(struct kv_txn *txn, uint32_t savepoint);
/* Between transactions: all its rows go, for good. */
void kv_temp_empty(struct kv_temps *temps, storage_id id);

#endif
