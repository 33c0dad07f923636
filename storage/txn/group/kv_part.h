/* kv_part.h: what a gateway knows of a transaction in one Raft group, including its lock wait. */
#ifndef CAIRN_STORAGE_TXN_GROUP_KV_PART_H
#define CAIRN_STORAGE_TXN_GROUP_KV_PART_H

#include "base/buf.h"
#include "storage/kv.h"

/* An edge of the wait-for graph, which identifies a blocking transaction. */
struct txn_edge {
    struct kv_txn_id txn;
    uint64_t started;
};

/* A lock wait, as recorded on the node that runs the waiting transaction. */
struct txn_wait {
    hlc_time since; /* When the wait began. This also distinguishes it from later waits. */
    /* The time of the next deadlock check. `pause_us` is the delay before the check after that. */
    uint64_t look_us;
    uint64_t pause_us;
    /* The number of deadlock cycles found during this wait in which another transaction should have
     * been the victim. */
    uint32_t found;
    uint32_t n, cap;
    struct txn_edge *edges;
    /* Describes the wait for a deadlock report. NULL for a wait for the end of a transaction. */
    const char *what;
    enum kv_wait_kind hope;
};

/* The last request with which a transaction locked rows for writing in one Raft group. */
struct kv_write_lock {
    storage_id table; /* 0 if there was none, or if it no longer allows buffered writes. */
    uint32_t version; /* The schema version of the table. */
    uint32_t seq;
    /* A statement that began at or before this sequence number may have locked rows that the leader
     * has not marked, or no longer marks, as about to be written (W4). */
    uint32_t unmarked_seq;
    uint32_t unless_changed_seq; /* That of the last request with TXN_CALL_UNLESS_CHANGED. */
    bool has_marks;              /* Whether the leader may have marked rows. */
    bool has_pinned_indexes;     /* Whether the table's index entries may be buffered too (W3). */
};

/* The state of a transaction in one participating Raft group. */
struct kv_part {
    uint32_t group;
    bool rows;  /* Whether the transaction has written rows in the group, not just locked them. */
    bool gated; /* Whether the transaction has requested table locks in the group. */
    /* The number that the Raft group assigned to the transaction's table locks, or 0 if none are
     * known. */
    uint64_t gate;
    uint64_t lock_epoch;
    uint64_t incarnation;
    uint64_t request; /* The last request number used for this group. */
    bool asking;      /* Whether a request that may wait for a lock is in flight. */
    /* Whether a request that may take row locks has ended without a response from the leader. */
    bool has_abandoned_request;
    bool has_advisory_lock; /* Whether it has locked a key without a row in the group. */
    struct txn_wait wait;
    struct kv_write_lock write_lock;
    struct buf buffered;     /* The writes that the leader may not have yet (txn_buffer.h). */
    uint64_t buffered_count; /* The number of writes that were ever buffered for this group. */
    struct lock_log *log;    /* What a new leader restores (lock_log.h), or NULL. */
};

#endif
