/* kv_fence.h: keeps a node of a standby or of a demoted cluster from committing writes.
 *
 * Every change of a row, a sequence or the catalog becomes visible through kv_commit or
 * kv_prepare_transaction. While the fence is up, both fail with read_only_sql_transaction (25006)
 * unless the transaction has only read and locked, or has been allowed to pass. Staged tablets,
 * holds and the placement of replicas are not affected.
 *
 * Invariant: a transaction tests the fence and counts as under way without a wait in between. Once
 * the fence is up and kv_fence_drain has returned, the node acknowledges no further write, except
 * at a timestamp at or below the one that was returned.
 *
 * A node may also need a write lease. Such a transaction then waits for a valid lease, both before
 * its commit and before that is acknowledged. All times are those of env_boot_ns.
 */
#ifndef CAIRN_STORAGE_KV_FENCE_H
#define CAIRN_STORAGE_KV_FENCE_H

#include "storage/kv.h"

/* Raises or lowers this node's fence. Any core may call it. */
void kv_fence_set(struct kv *kv, bool is_up);
/* Lets the transaction commit whether or not the fence is up. */
void kv_txn_pass_fence(struct kv_txn *txn);
/* Waits for this node's commits and prepares that are under way, and sets *last_ts to a timestamp
 * that none of them exceeds. Fails only if the task is canceled. */
int kv_fence_drain(struct task *task, struct kv *kv, hlc_time *last_ts, struct err *err) MUST_CHECK;

enum { KV_LEASE_NOT_NEEDED, KV_LEASE_EXPIRED };

/* Sets the end of the write lease to a time, or to one of the two constants. */
void kv_fence_set_lease(struct kv *kv, uint64_t until_ns);
/* Says that the lease will not be renewed. New commits then fail as at the fence. One that outlasts
 * the lease fails with statement_completion_unknown (40003). Lowering the fence undoes this. */
void kv_fence_set_replaced(struct kv *kv, bool is_replaced);
/* Waits until a commit may be acknowledged, or fails with statement_completion_unknown (40003). */
int kv_fence_confirm(struct task *task, const struct kv *kv, struct err *err) MUST_CHECK;
/* Makes new commits wait until that time, if the node needs a lease. */
void kv_fence_suspend(struct kv *kv, uint64_t until_ns);
/* Makes commits fail instead of waiting, because the node stops. */
void kv_fence_end_waits(struct kv *kv);

#endif
