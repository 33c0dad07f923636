/* txn_eval_ledger.h: opens and closes the ledgers of the change journal (journal.md, J14, J15). */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_EVAL_LEDGER_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_EVAL_LEDGER_H

#include "storage/txn/leader/txn_leader.h"

/* Tries to open the group's ledger of a scope, and fails only if the task is canceled. The caller
 * must check the ledger and its leadership afterward. */
int txn_eval_ledger_open(struct task *task, struct txn_group *g, uint32_t scope,
                         uint64_t deadline_ns, struct err *err) MUST_CHECK;
/* Serves JOURNAL_OPEN, JOURNAL_CLOSE or JOURNAL_RETIRE, and appends the rest of the response. */
int txn_eval_ledger(struct task *task, struct txn_group *g, uint8_t request, struct buf_reader in,
                    struct txn_result *result, struct err *err) MUST_CHECK;

/* The next two functions are in txn_eval_journal.c (J4). */

/* Returns a timestamp above which all commits will be that begin later. */
hlc_time txn_eval_journal_passed_ts(const struct txn_group *g);
/* Returns a timestamp at or below which the group will file nothing more. */
hlc_time txn_eval_journal_closed_ts(const struct txn_group *g);

#endif
