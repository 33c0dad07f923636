/* txn_lock_report.h: the messages with which a new leader collects the locks of its Raft group
 * (failover.md, G2).
 *
 *     request  := group, term, core, after, lost x n (varints)
 *     response := core, after (varints) handover (sized) report x n
 *     report   := the members of struct txn_lock_report in order (varints), operations (sized)
 *
 * `core` and `after` are a cursor over the gateway's lock logs, which starts at zero. A response
 * with a zero cursor is the last one. A request with `lost` asks for nothing, and lists the numbers
 * of the transactions that were not restored. leader_handover.h describes the handover.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_LOCK_REPORT_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_LOCK_REPORT_H

#include "storage/txn/entry/txn_fence.h"

enum txn_report_flags {
    TXN_REPORT_UNLOGGED = 1, /* The gateway has no operations, because they took too much memory. */
    TXN_REPORT_HAS_MARKS = 2, /* Rows may be marked as about to be written (transactions.md, W4). */
};

/* What a gateway knows of one transaction in one Raft group. */
struct txn_lock_report {
    struct kv_txn_id txn;
    struct lock_name name;
    uint64_t started;
    uint64_t slot; /* The outcome slot if the commit has begun, and otherwise 0. */
    uint32_t anchor_group;
    uint8_t isolation;
    uint8_t flags;                /* A set of enum txn_report_flags. */
    uint64_t request;             /* The last request number that will not be sent again. */
    uint64_t buffered_applied;    /* The last number of a buffered write that will not be either. */
    uint32_t buffered_seq;        /* The sequence number of the next such write, or UINT32_MAX. */
    struct buf_reader operations; /* A list of WRITE, LOCK and CHANGE (txn_operation.h). */
};

void txn_lock_report_put(struct buf *out, const struct txn_lock_report *report);
/* Reads the next report, which points into the input. Returns false at the end of the input, or if
 * the report is malformed, in which case in->bad is set. */
bool txn_lock_report_take(struct buf_reader *in, struct txn_lock_report *report);

void txn_id_put(struct buf *out, const struct kv_txn_id *id);
/* Sets in->bad if the ID names no gateway. */
struct kv_txn_id txn_id_take(struct buf_reader *in);
/* Returns a reader of the next sized item, which is empty if the input is malformed. */
struct buf_reader txn_take_nested(struct buf_reader *in);

#endif
