/* session_locks.h: the table and object locks that a transaction holds. The functions in
 * server/sql/lock maintain the list, and the activity views read it. */
#ifndef CAIRN_SERVER_SQL_SESSION_SESSION_LOCKS_H
#define CAIRN_SERVER_SQL_SESSION_SESSION_LOCKS_H

#include "storage/kv.h"

/* One lock a transaction has, or (waits) asks for. */
struct object_hold {
    uint32_t oid;
    storage_id storage; /* whose gates are closed; 0: none are */
    uint8_t mode;       /* enum kv_table_lock */
    bool waits;
    /* For a strong lock without a gate: the number of its mark on each node, by node id. */
    uint32_t n_marks;
    uint64_t *marks;
};
struct object_locks { /* session.txn.locks, in the transaction's arena */
    uint32_t n, capacity;
    struct object_hold *held;
    uint64_t since_us;   /* store clock when it took its first: the lease must reach back to then */
    struct kv_txn_id id; /* of its marks; number 0: it has none */
    uint64_t place;      /* in the queue for the weak lock of session.awaits; 0: none */
    uint64_t patience_ms; /* for those who use an object, instead of lock_timeout; 0: that counts */
};

#endif
