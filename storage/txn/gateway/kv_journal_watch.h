/* kv_journal_watch.h: checks that the rows of a captured table reach the journal (kv_journal.h). */
#ifndef CAIRN_STORAGE_TXN_KV_JOURNAL_WATCH_H
#define CAIRN_STORAGE_TXN_KV_JOURNAL_WATCH_H

#include "storage/txn/gateway/kv_txn.h"

/* Counts the rows that a write has changed. `results` is NULL if it failed. */
void kv_journal_watch_count(struct kv_txn *txn, const struct kv_write *write,
                            const uint8_t *results);
/* Returns whether the transaction has written to a watched table of the tablespace. */
bool kv_journal_watch_has_tablespace(const struct kv_txn *txn, uint32_t tablespace);
void kv_journal_watch_roll_back(struct kv_txn *txn, uint32_t savepoint);
/* Fails with internal_error (XX000) if some rows were not accounted for. */
int kv_journal_watch_check(const struct kv_txn *txn, struct err *err) MUST_CHECK;

#endif
