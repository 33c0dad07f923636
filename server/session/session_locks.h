/* session_locks.h: the table and object locks that a transaction holds. The functions in
 * server/lock maintain the list, and the activity views read it. */
#ifndef CAIRN_SERVER_SESSION_SESSION_LOCKS_H
#define CAIRN_SERVER_SESSION_SESSION_LOCKS_H

#include "storage/kv.h"

/* One lock that a transaction holds or, if `waits` is set, has requested. */
struct object_hold {
    uint32_t oid;
    /* The physical table on which the replicated table lock is held, or 0 if there is none. */
    storage_id storage;
    enum kv_table_lock mode;
    bool waits;
    /* For a strong lock (SHARE UPDATE EXCLUSIVE or above) without a replicated table lock, `marks`
     * holds the serial number under which each node has recorded the lock request, indexed by node
     * ID. */
    uint32_t n_marks;
    uint64_t *marks;
};
/* The locks of one transaction (session.txn.locks), allocated in its arena. */
struct object_locks {
    uint32_t n, capacity;
    struct object_hold *held;
    /* The node's clock (store_clock_us) when the first lock was taken. To commit, the node must
     * have held the lease on its cached catalog without interruption since then. */
    uint64_t since_us;
    /* The transaction ID under which the nodes have recorded this transaction's strong lock
     * requests. id.number is 0 if there are none. */
    struct kv_txn_id id;
    /* The queue position of the request for a weak lock (ROW EXCLUSIVE or below) in session.awaits,
     * or 0 if the transaction is not waiting for one. */
    uint64_t place;
    /* If not 0, replaces lock_timeout when waiting for the transactions that use an object. */
    uint64_t patience_ms;
    /* The partitions whose concurrent detach waits for this transaction, and which its snapshot
     * still includes (transactions.md, S30). The list ends with 0, and may be NULL. */
    const uint32_t *kept_partitions;
    /* Whether a locked table has lost a partition to another transaction (transactions.md, S32). */
    bool has_lost_partition;
    /* Whether the other nodes have removed the lock requests, because they got PUBLISH (S38). */
    bool is_published;
    /* The fiber of a transaction that maintains an index, or NULL. Even a NOWAIT request waits for
     * such a transaction, and cancels it if it is slow (vector-indexes.md, Q7). */
    struct task *maintainer;
};

/* The table lock that a statement waits for. */
struct object_awaited {
    uint32_t oid; /* 0: it does not */
    enum kv_table_lock mode;
    uint64_t since_us;
};

/* Returns the kept partitions of `locks`, which may be NULL. */
static inline const uint32_t *object_locks_kept(const struct object_locks *locks)
{
    return locks ? locks->kept_partitions : NULL;
}

#endif
