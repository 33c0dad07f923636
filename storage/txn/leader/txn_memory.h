/* txn_memory.h: keeps the lock tables of all groups of a node within its memory budget.
 *
 * While the account for locks is half full or the node is under pressure, transactions spill their
 * rows early. If the account fills up nevertheless, their requests fail. Small transactions are
 * not affected, and the system group refuses nothing, so that DROP always works.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_MEMORY_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_MEMORY_H

#include "storage/txn/group/txn_group.h"

/* Returns true if the transaction's rows should leave the lock table at the end of its request. */
bool txn_memory_should_spill(const struct txn_group *g, const struct lock_txn *txn);
/* Fails with out_of_memory (53200) if the transaction must not grow. */
MUST_CHECK int txn_memory_check(const struct txn_group *g, const struct kv_txn_id *id,
                                struct err *err);
/* Fails with out_of_memory (53200) if PREPARE TRANSACTION must not keep `bytes` more. */
MUST_CHECK int txn_memory_check_prepare(const struct txn_group *g, const struct lock_txn *txn,
                                        size_t bytes, struct err *err);

#endif
