/* txn_duplicate.h: waits for the writer of a row whose key in a secondary unique index is in the
 * way of an INSERT that was sent with its COMMIT (transactions.md, U6 and W6). The executor does
 * this for all other statements.
 *
 * The table must have one shard, and the index must store each part of the table's key as a column.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_DUPLICATE_H
#define CAIRN_STORAGE_TXN_TXN_DUPLICATE_H

#include "storage/txn/leader/txn_leader.h"

/* `result` is the successful response to the TXN_OP_WRITE `write`. For each entry that exists, this
 * function waits for the writer of its row, inserts the entry again and updates the response. It
 * stops at the first conflict that remains, and does nothing for a write to a table. */
int txn_duplicate_retry(struct task *task, struct txn_group *g, const struct txn_call *write,
                        struct txn_result *result, struct err *err) MUST_CHECK;

#endif
