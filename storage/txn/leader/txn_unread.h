/* txn_unread.h: completes the rows of statements that have not read all values (long-values.md).
 *
 * A placeholder in a written row stands for the column's current value. That is the value of the
 * transaction's last write of the row, or else that of the newest committed version.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_UNREAD_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_UNREAD_H

#include "storage/txn/entry/txn_call.h"
#include "storage/txn/group/txn_group.h"

/* Returns the columns whose long values the sender of a TXN_OP_LOCK ignores. */
uint64_t txn_unread_columns(const struct txn_call *call);
/* Acts as txn_inherit_shorten, but also replaces the row's placeholders. `is_own` tells that the
 * transaction has written the row before. The caller has not yielded since it found the lock. */
int txn_unread_complete(struct task *task, struct txn_group *g, const struct txn_call *call,
                        const struct txn_item *row, bool is_own, struct buf *out,
                        struct err *err) MUST_CHECK;

#endif
