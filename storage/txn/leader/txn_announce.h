/* txn_announce.h: the writes that a lock request announces, and that the gateway sends later. */
#ifndef CAIRN_STORAGE_TXN_TXN_ANNOUNCE_H
#define CAIRN_STORAGE_TXN_TXN_ANNOUNCE_H

#include "storage/txn/leader/txn_leader.h"

/* Marks the transaction's lock on the row as one whose write may be buffered at the gateway, so
 * that an INSERT of the same key waits as it does for a written row (W4). An unlock request ends
 * all marks, because it carries the writes that remain. */
void txn_announce_write(const struct lock_txn *txn, struct lock_row *row);
/* Returns whether a lock request announces a write for a row with this enum kv_row_result. */
bool txn_announces_write(const struct txn_call *call, uint8_t answer);
void txn_end_announced_writes(struct lock_txn *txn);
bool txn_has_announced_write(const struct lock_holder *holder);
/* Returns whether a transaction other than `txn` has written the row. Its write may also be in its
 * spill tablet, or still at its gateway. */
bool txn_has_other_writer(const struct lock_row *row, const struct lock_txn *txn);
/* Returns the schema version against which a buffered write is checked. A transaction that locked
 * the rows for writing under `use->version` may write them although the minor version has increased
 * since, because the index build that increased it waits for the transaction (W4). */
uint32_t txn_buffered_write_version(const struct txn_group *g, const struct lock_txn *txn,
                                    const struct txn_use *use);

#endif
