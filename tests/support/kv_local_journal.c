/* The in-memory store has no change journal, and no database in it is captured. */
#include "storage/kv_journal.h"

int kv_journal_append(struct task *task, struct kv_txn *txn, uint32_t scope, const void *record,
                      uint32_t len, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "the in-memory store has no change journal");
}

int kv_journal_define(struct task *task, struct kv_txn *txn, uint32_t scope, uint32_t key,
                      uint64_t hash, const void *record, uint32_t len, struct err *err)
{
    return kv_journal_append(task, txn, scope, record, len, err);
}

void kv_journal_watch(struct kv_txn *txn, storage_id table)
{
}

void kv_journal_account_for(struct kv_txn *txn, storage_id table)
{
}
