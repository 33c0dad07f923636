/* kv_journal_ledgers.h: maintains the system group's list of ledgers (journal.md, J15). */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_JOURNAL_KV_JOURNAL_LEDGERS_H
#define CAIRN_STORAGE_TXN_GATEWAY_JOURNAL_KV_JOURNAL_LEDGERS_H

#include "storage/txn/gateway/kv_journal_groups.h"

/* Lists each ledger of a group as open if the list has it as closed, but at another version than
 * the group. A recovery of either group can cause that. `listed` has the ledgers of all scopes. */
int kv_journal_ledgers_repair(struct task *task, struct kv *kv, uint32_t group,
                              struct buf_reader own, struct buf_reader listed,
                              struct err *err) MUST_CHECK;

#endif
