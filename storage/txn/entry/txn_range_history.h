/* txn_range_history.h: what the target of a move learns about the past of its rows (ranges.md, N7).
 *
 *     history := garbage collection threshold (u64), gaps (sized; txn_gaps.h),
 *                the holds of backups (sized; txn_hold.h), state x n
 *     state   := a key of the source's state store, its value (sized each)
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_RANGE_HISTORY_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_RANGE_HISTORY_H

#include "storage/txn/entry/txn_range.h"

/* Returns whether the storage has state that cannot follow its keys, as that of a running job. */
bool txn_range_history_is_pinned(const struct group *source, storage_id storage);
void txn_range_history_put(struct buf *out, const struct group *source,
                           const struct txn_move *move);
/* Takes over move->history, and sets answer->young. */
void txn_range_history_inherit(struct group_apply *target, const struct txn_move *move,
                               struct txn_answer *answer);

#endif
