/* kv_lock_lease.h: the times that fence advisory locks (docs/internals/lock-leases.md).
 *
 * All count from the last renewal. A commit request that is sent within KV_LOCK_FRESH_US expires
 * KV_COMMIT_LIFETIME_US later, which is before the leader drops the lock.
 */
#ifndef CAIRN_STORAGE_KV_LOCK_LEASE_H
#define CAIRN_STORAGE_KV_LOCK_LEASE_H

#include "storage/kv_commit_lease.h"

enum {
    KV_LOCK_FRESH_US = 2000000, /* Afterwards, statements and commits wait for a renewal. */
    KV_LOCK_END_US = 5000000,   /* The session is ended. */
    KV_LOCK_DROP_US = 5500000,  /* The leader drops the lock twice max_clock_offset later. */
};
static_assert(KV_LOCK_FRESH_US + KV_COMMIT_LIFETIME_US < KV_LOCK_DROP_US,
              "commits must expire before the lock does");

#define KV_LOCK_LOST_MESSAGE "terminating connection because an advisory lock was lost"

static inline int kv_lock_lease_fail(struct err *err)
{
    err_set(err, ERR_ADMIN_SHUTDOWN, KV_LOCK_LOST_MESSAGE);
    err_detail(err, "The lock could not be renewed, so another session may hold it now.");
    return err_hint(err, "Connect again and acquire the lock again.");
}

#endif
