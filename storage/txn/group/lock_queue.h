/* lock_queue.h: finds the transactions that a waiter in a row's queue waits for (transactions.md,
 * L5). The functions do no I/O.
 *
 *     holder <- A <- B <- C <- D        lock_blockers: each waiter names the one before it
 *     holder <- A, B, C, D              lock_queue_edges: each waiter names the holder
 *
 * Both functions name enough transactions that the others can be reached through the waits of
 * these. They return how many they stored in `out`, which is at least one and at most `max`. If
 * there are more holders than that, each call names other ones. tests/model/deadlock_explorer.c
 * checks that the edges keep every cycle.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_LOCK_QUEUE_H
#define CAIRN_STORAGE_TXN_GROUP_LOCK_QUEUE_H

#include "storage/txn/group/lock_table.h"

/* Names the nearest transactions in the waiter's way, as pg_blocking_pids shows them. */
uint32_t lock_blockers(struct lock_table *table, const struct lock_waiter *waiter,
                       struct lock_txn **out, uint32_t max);
/* Names the transactions that a deadlock search must visit. It skips an earlier waiter that waits
 * nowhere else and whose mode is not stronger, because that leads to no further transaction. The
 * amortized cost does not depend on the number of skipped waiters. */
uint32_t lock_queue_edges(struct lock_table *table, struct lock_waiter *waiter,
                          struct lock_txn **out, uint32_t max);

#endif
