/* txn_yield.h: what deadlock detection needs to know about statements that yield (kv_yield.h). */
#ifndef CAIRN_STORAGE_TXN_RECOVERY_TXN_YIELD_H
#define CAIRN_STORAGE_TXN_RECOVERY_TXN_YIELD_H

#include "storage/txn/recovery/txn_recovery.h"

/* How a wait can end without an error. Probes carry these values, and a cycle is broken at the
 * highest. */
enum txn_remedy { TXN_NO_REMEDY, TXN_CAN_YIELD, TXN_CAN_RESUME };

/* `waiter` is the transaction that waits for this one in the cycle, or NULL if it is unknown. */
enum txn_remedy txn_yield_remedy(const struct kv_txn *txn, const struct txn_wait *wait,
                                 const struct kv_txn_id *waiter);
/* Returns when the wait began. After a futile yield, that is when the earlier attempt's wait began,
 * so that a real deadlock has the same victim as in PostgreSQL. */
hlc_time txn_yield_wait_start(const struct kv_txn *txn, const struct txn_wait *wait);
/* Applies the remedy of a wait for `blocker`. Returns true if the caller must cancel the
 * transaction's waits. */
bool txn_yield_apply(struct kv_txn *txn, const struct txn_wait *wait,
                     const struct kv_txn_id *waiter, const struct kv_txn_id *blocker);
/* Returns the error of a request whose wait deadlock detection has canceled. */
MUST_CHECK int txn_yield_fail_request(struct kv_txn *txn, struct err *err);

#endif
