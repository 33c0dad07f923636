/* txn_reconcile.h: keeps a group's replicas equal when the recovery of a lost group turns a commit
 * into an abort (membership.md, M19).
 *
 * An earlier leader may have stored the rows of that transaction ahead of the log (L7), and no log
 * entry would take them back. The present leader therefore commits its own version of each row
 * again, while the transaction still holds the locks.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_RECONCILE_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_RECONCILE_H

#include "storage/txn/leader/txn_leader.h"

/* Does so for the transactions that the TXN_FINISH command `finish` aborts. The command may be
 * proposed only if the function returns 0 and leaves result->status at TXN_OK. */
int txn_reconcile_aborts(struct task *task, struct txn_group *g, const struct txn_command *finish,
                         struct txn_result *result, struct err *err) MUST_CHECK;

#endif
