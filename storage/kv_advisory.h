/* kv_advisory.h: the storage side of advisory locks, beyond kv_lock and kv_session_lock_persist.
 *
 * An advisory lock is a lock on a key without a row in a catalog table. The
 * table's schema may name any group, although only the system group has its tablet.
 */
#ifndef CAIRN_STORAGE_KV_ADVISORY_H
#define CAIRN_STORAGE_KV_ADVISORY_H

#include "storage/kv.h"

/* Makes the new transaction of a session lock ignore the locks of this node's transaction `family`,
 * and of all others that have joined it. `family` may be 0. */
void kv_advisory_join_family(struct kv_txn *txn, uint64_t family);

/* Returns whether kv_advisory_try_session_lock is possible in the group, and saves a round trip. */
bool kv_advisory_may_try(struct kv *kv, uint32_t group);
/* Acts as kv_lock with KV_SKIP_LOCKED and then kv_session_lock_persist, in one request. `txn` must
 * be new, and unless *is_taken is set, it can only be aborted afterwards. */
int kv_advisory_try_session_lock(struct task *task, struct kv_txn *txn,
                                 const struct kv_schema *schema, struct bytes_view key,
                                 enum kv_lock_mode mode, bool *is_taken,
                                 struct err *err) MUST_CHECK;

/* The advisory locks on the keys from `start` up to, but not including, `end`. */
struct kv_advisory_move {
    storage_id storage;
    struct bytes_view start, end;
    uint32_t from_group, to_group;
};

/* Waits for the transactions that hold such a lock in from_group now, except for session locks that
 * are also held in to_group. Sets *are_gone to false if some are left at `until_ns`. */
int kv_advisory_await_holders(struct task *task, struct kv *kv, const struct kv_advisory_move *move,
                              uint64_t until_ns, bool *are_gone, struct err *err) MUST_CHECK;

#endif
