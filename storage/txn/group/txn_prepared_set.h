/* txn_prepared_set.h: parked transactions in a leader's memory (transactions.md, K1 to K5).
 *
 * One is a KEEP entry whose first item is LOCK_OP_PARKED, with the note; the others are its locks
 * and values. Its *heir* is an ordinary transaction under whose name its lock_txn goes on, and
 * whose COMMIT or PREPARE begins with LOCK_OP_PARKED too: there with the key of the parked
 * one's 'K'. Applying that takes the 'K' away.
 *
 *     ACTIVE ── KEEP ──> parked ── adopt ──> the heir's ── its commit ──> gone
 *                          ^──── any other end ────┘
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_TXN_PREPARED_SET_H
#define CAIRN_STORAGE_TXN_GROUP_TXN_PREPARED_SET_H

#include "storage/txn/group/txn_group.h"

/* Is the command's first item LOCK_OP_PARKED? */
bool txn_parked_item(const struct txn_command *command, struct txn_item *item);
/* Has the state store a 'K' of it? */
bool txn_is_kept(const struct txn_group *g, const struct kv_txn_id *id);
/* Of one that is parked and not being dropped. */
void txn_parked_adopt(struct txn_group *g, struct lock_txn *txn, const struct kv_txn_id *heir);
/* lock_txn_end; but what an heir has not ended is parked again. */
void txn_group_end(struct txn_group *g, struct lock_txn *txn, int code);

#endif
