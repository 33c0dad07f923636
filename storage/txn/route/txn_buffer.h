/* txn_buffer.h: the writes that a gateway has not yet sent to a Raft group's leader
 * (transactions.md, W3 to W5).
 *
 * The writes are kept in the transaction's struct kv_part for the group, as a list of numbered
 * operations (txn_operation.h). txn_send attaches the whole list to each request that could depend
 * on it, until one of these requests succeeds. The leader applies each number once, so requests
 * that carry the same writes may be repeated, abandoned or sent concurrently.
 *
 * Invariants:
 * 1. A group has buffered writes only if the transaction holds locks there.
 * 2. A write leaves the buffer only if a leader has applied it, or if it is rolled back.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_BUFFER_H
#define CAIRN_STORAGE_TXN_TXN_BUFFER_H

#include "storage/txn/group/kv_core.h"

/* Returns the transaction with this ID if it began on this node and on the calling core. Only the
 * requests of such a transaction carry buffered writes. */
struct kv_txn *txn_find_on_core(struct kv *kv, const struct kv_txn_id *id);
/* Buffers an operation under the transaction's current sequence number. */
void txn_buffer_add_operation(struct kv_txn *txn, struct kv_part *part, uint8_t op, uint16_t flags,
                              hlc_time read_ts, const struct buf *body);
/* Buffers the body of a TXN_OP_WRITE that a lock request has announced, or a permit allows. */
void txn_buffer_add(struct kv_txn *txn, struct kv_part *part, const struct buf *body);
/* Returns the size of the transaction's buffered writes in all groups. */
size_t txn_buffer_bytes(const struct kv_txn *txn);
/* Discards the writes that were buffered since the savepoint. */
void txn_buffer_roll_back(struct kv_txn *txn, uint32_t savepoint);

/* Returns whether the request must carry buffered writes. */
bool txn_buffer_precedes(struct kv *kv, const struct txn_call *call);
/* Returns whether the request's transaction may have buffered a write to this table or index. */
bool txn_buffer_has_table(struct kv *kv, const struct txn_call *call, storage_id storage);
/* Adds the buffered writes to `call`, for which txn_buffer_precedes must be true. The new body is
 * stored in `body`. Returns the number of the last write. */
uint64_t txn_buffer_attach(struct kv *kv, struct txn_call *call, struct buf *body);
/* Removes the writes up to the number `last`, after the request that carried them has succeeded
 * in `term`, and adds them to the lock log. */
void txn_buffer_acknowledge(struct kv *kv, const struct txn_call *call, uint64_t last,
                            uint64_t term);

/* Returns whether the operation makes the transaction's rows durable. A repeat of such a request is
 * answered from the replicated state even if the locks are gone. Its success therefore does not
 * prove that the writes it carried were applied. */
static inline bool txn_op_logs_rows(uint8_t op)
{
    return op == TXN_OP_COMMIT || op == TXN_OP_PREPARE || op == TXN_OP_PARK;
}

#endif
