/* txn_prepared_set.h: how a leader tracks transactions that were prepared with PREPARE TRANSACTION
 * (transactions.md, K1 to K5). The code calls them `parked`, to distinguish them from the Prepare
 * step of an ordinary commit.
 *
 * Such a transaction is logged as a KEEP entry. The first item is LOCK_OP_PARKED and carries the
 * gateway's note. The other items are its locks and values.
 *
 * COMMIT PREPARED and ROLLBACK PREPARED run as an ordinary transaction, the finishing transaction,
 * which adopts the struct lock_txn under its own ID. Its COMMIT or PREPARE entry also starts with
 * LOCK_OP_PARKED, which there holds the key of the prepared transaction's 'K' record in the state
 * store. Applying the entry deletes that record.
 *
 *     ACTIVE ── KEEP ──> parked ── adopt ──> being finished ── commit ──> gone
 *                          ^──── any other end ────┘
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_TXN_PREPARED_SET_H
#define CAIRN_STORAGE_TXN_GROUP_TXN_PREPARED_SET_H

#include "storage/txn/group/txn_group.h"

/* The start time of a transaction from kv_prepared_begin_copy, which precedes all others. */
enum { TXN_STARTED_AS_COPY = 1 };

/* The body of a TXN_OP_PARKED request that reads a transaction (leader/txn_prepared.h). */
enum txn_parked_ask { TXN_PARKED_STATE = 1, TXN_PARKED_ITEMS };

/* Returns whether the command's first item is LOCK_OP_PARKED, which marks the log entries of
 * PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED. Decodes that item into *item. */
bool txn_parked_item(const struct txn_command *command, struct txn_item *item);
/* Returns whether the state store has a record of replicated locks (key 'K') for the transaction.
 */
bool txn_is_kept(const struct txn_group *g, const struct kv_txn_id *id);
/* Transfers the locks and values of the prepared transaction `txn` to the transaction that runs
 * COMMIT PREPARED or ROLLBACK PREPARED. `txn` must have been prepared with PREPARE TRANSACTION
 * (`parked`), and its locks must not be in the process of being released (`dropping`). */
void txn_parked_adopt(struct txn_group *g, struct lock_txn *txn,
                      const struct kv_txn_id *finisher_id);
/* Ends `txn` as lock_txn_end does. However, if `txn` took over the locks of a prepared transaction
 * for COMMIT PREPARED or ROLLBACK PREPARED and did not finish it, the locks return to that prepared
 * transaction. */
void txn_group_end(struct txn_group *g, struct lock_txn *txn, int code);

#endif
