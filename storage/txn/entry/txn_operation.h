/* txn_operation.h: the encoding of several operations in one request to a Raft group's leader.
 *
 * The body of a combined request (TXN_OP_BATCH) is a list of operations. Its response has one sized
 * item for each operation that was executed, which is the body of that operation's own response.
 * A request of any kind that has the flag TXN_CALL_WITH_WRITES starts with the transaction's
 * buffered writes, and its own body follows them.
 *
 *     operation := op, isolation (u8) flags, number, seq, read_ts (varints) body (sized)
 *     buffered writes := lock epoch, incarnation (varints) list of operations (sized)
 *
 */
#ifndef CAIRN_STORAGE_TXN_TXN_OPERATION_H
#define CAIRN_STORAGE_TXN_TXN_OPERATION_H

#include "storage/txn/entry/txn_call.h"

struct txn_operation {
    uint8_t op;     /* An enum txn_op. */
    uint16_t flags; /* A set of enum txn_call_flags. */
    /* The position of a buffered write among those of its transaction and group, starting at 1, and
     * the sequence number under which it was made. Both are 0 in a combined request. */
    uint64_t number;
    uint32_t seq;
    /* The snapshot and isolation level by which row versions are judged. If read_ts is 0, those of
     * the enclosing request apply. */
    hlc_time read_ts;
    uint8_t isolation;
    const uint8_t *body;
    size_t body_len;
};

void txn_operation_put(struct buf *out, const struct txn_operation *operation);
/* Reads the next operation, whose body points into the input. Returns false at the end of the list,
 * or if the list is malformed, in which case in->bad is set. */
bool txn_operation_take(struct buf_reader *in, struct txn_operation *operation);
/* Returns the index of the first row in the response to a TXN_OP_WRITE that was not written, or the
 * number of rows if all were. */
size_t txn_first_unwritten_row(const struct buf *response);

#endif
