/* txn_permit.h: grants and recalls insert permits at a group's leader (transactions.md, W13, W14).
 *
 * A permit promises a node that the leader asks for its buffered inserts before it locks the table
 * or moves its keys. The promise only spares transactions a serialization_failure (40001), because
 * the leader checks a buffered insert like any other when it arrives.
 *
 * The functions run on the group's core. A recall fails if its task is canceled, or with
 * lock_not_available if a holder stays silent for longer than the caller may wait.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_PERMIT_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_PERMIT_H

#include "storage/txn/leader/txn_leader.h"

/* Returns whether the sender of `write`, which has just succeeded, gets a permit for its table. */
bool txn_permit_grant(struct txn_group *g, const struct txn_call *write);
/* Notes that the gateway of a restored transaction may have permits of an earlier leader. */
void txn_permit_inherit(struct txn_group *g, node_id gateway);
/* Recalls the permits for a table. The caller must prevent new ones afterwards. */
int txn_permit_recall(struct task *task, struct txn_group *g, storage_id table,
                      struct err *err) MUST_CHECK;
/* Recalls the permits for the tables of a TXN_OP_GATE, and deducts the time from its lock timeout.
 * Without *is_complete or an error, the sender must repeat the request. The group grants no permits
 * until txn_permit_resume, which must follow in every case. */
int txn_permit_suspend(struct task *task, struct txn_group *g, struct txn_call *lock,
                       bool *is_complete, struct err *err) MUST_CHECK;
void txn_permit_resume(struct txn_group *g);

#endif
