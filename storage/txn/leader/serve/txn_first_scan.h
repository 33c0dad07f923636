/* txn_first_scan.h: TXN_OP_FIRST_SCAN, which combines up to three requests in one message
 * (transactions.md, R9 and L10).
 *
 * The leader executes an optional TXN_OP_OPEN, then a TXN_OP_SCAN at the resulting snapshot, and
 * then an optional TXN_OP_LOCK for the rows that the scan has returned.
 *
 *     request := acquires (u8) tables (sized, the body of OPEN) mode (u8, 0 for no locks)
 *                wait (u8), the body of SCAN
 *     answer  := read_ts (u64) pending (sized, the response to OPEN) keys (sized: shard and sized
 *                key of each row that was passed to LOCK) rows (sized, the response to SCAN),
 *                the response to LOCK
 *
 * A request with a lock mode is numbered. The first two steps leave no state behind and may run
 * any number of times. The last step saves the whole response, so a duplicate never gets the lock
 * results of one execution together with the rows of another.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_FIRST_SCAN_H
#define CAIRN_STORAGE_TXN_TXN_FIRST_SCAN_H

#include "storage/txn/entry/txn_call.h"

struct txn_group;

/* The part of a request that precedes the body of the scan. */
struct txn_first_scan_head {
    bool acquires; /* Whether the leader chooses the snapshot. */
    uint8_t mode;  /* An enum kv_lock_mode. */
    uint8_t wait;  /* An enum kv_wait. */
    const uint8_t *tables;
    size_t tables_len;
};

/* A decoded response. The pointers refer to the response's body. */
struct txn_first_scan_answer {
    hlc_time read_ts;
    const uint8_t *pending, *keys, *rows, *results;
    size_t pending_len, keys_len, rows_len, results_len;
};

void txn_first_scan_head_encode(const struct txn_first_scan_head *head, struct buf *out);
/* Returns false if the response is malformed. */
bool txn_first_scan_answer_decode(const uint8_t *body, size_t len,
                                  struct txn_first_scan_answer *out);
/* Replaces the provisional snapshot in *read with the one in a group's response to TXN_OP_OPEN. The
 * gateway derives the same snapshot for the statement's later requests. */
void txn_use_snapshot(const struct kv *kv, uint32_t group, const struct txn_result *opened,
                      struct arena *arena, struct kv_read *read);
/* Serves one request, and reports its result as txn_serve does. */
int txn_first_scan_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err) MUST_CHECK;

#endif
