/* kv_commit_lease.h: ties a commit to the catalog lease of its node (transactions.md, R20).
 *
 * Such a transaction sends the requests that commit or prepare it only under the lease, and each
 * of them expires. Other nodes can therefore tell the last timestamp at which it can commit.
 */
#ifndef CAIRN_STORAGE_KV_COMMIT_LEASE_H
#define CAIRN_STORAGE_KV_COMMIT_LEASE_H

#include "storage/kv.h"

/* A request takes effect at most this far above the clock with which it was sent. All nodes must
 * use the same value. */
#define KV_COMMIT_LIFETIME_US UINT64_C(2500000)

/* The commit or PREPARE TRANSACTION fails with serialization_failure (40001) if the lease has been
 * revoked since `since_us` on the store's clock. */
void kv_txn_require_lease(struct kv_txn *txn, uint64_t since_us);

#endif
