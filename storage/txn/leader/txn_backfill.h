/* txn_backfill.h: adds sorted entries to an index that writers already maintain (index-builds.md).
 *
 * A BACKFILL request is a whole transaction. Instead of locking each key, it latches the range from
 * its first to its last key until its commit entry is applied. It never waits for a row lock.
 *
 *     request   storage, version (varints), is unique (u8), n (varint), entry x n (kv_entries.h)
 *     response  u8 enum kv_row_result x n, in which SKIPPED stands for a locked key
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_BACKFILL_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_BACKFILL_H

#include "storage/txn/leader/txn_leader.h"

int txn_eval_backfill(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err) MUST_CHECK;
/* Returns whether the key is latched, so that it must not be locked yet. If `key` is NULL, any key
 * of any shard counts. The end of a latch wakes g->claim_news. */
bool txn_backfill_is_latched(const struct txn_group *g, uint64_t storage, uint16_t shard,
                             const uint8_t *key, uint32_t key_len);

#endif
