/* kv_history.h: reads the committed row versions of a table or index in a time range, for backups.
 *
 * The versions are read page by page. Each page follows the rules of an ordinary read
 * (transactions.md, R2, R3, R5), so no later commit in the Raft group gets a timestamp at or below
 * that of the page. A page leaves no state at the leader, so a different leader may serve the next
 * page.
 *
 * These reads ignore table locks. They neither wait for DDL nor block it. Instead, each page
 * reports what DDL has removed (base/encoding/history.h).
 */
#ifndef CAIRN_STORAGE_KV_HISTORY_H
#define CAIRN_STORAGE_KV_HISTORY_H

#include "base/encoding/history.h"
#include "storage/kv.h"

/* Prevents the garbage collection (GC) threshold from advancing past `floor` until `txn` ends or
 * this function is called again. It does not help if the threshold is already higher. The
 * transaction must not run ordinary reads. */
void kv_history_keep(struct kv_txn *txn, hlc_time floor);
/* Declares that no version after `last` is needed, until the next call of kv_history_keep. */
void kv_history_bound(struct kv_txn *txn, hlc_time last);
/* Reads the next page of row versions of one shard into `page`, which receives a flags byte
 * followed by the versions. `schema` must be the schema as of range->ts. Fails with
 * snapshot_too_old (72000) if even range->ts is below the garbage collection threshold. */
int kv_history_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    uint16_t shard, const struct history_range *range, struct buf *page,
                    struct err *err) MUST_CHECK;
/* Acts as kv_history_read, but does not wait for a transaction whose outcome depends on one of the
 * groups in `unavailable` (a u32 each). The page then has the flag HISTORY_IN_DOUBT. */
int kv_history_read_without(struct task *task, struct kv_txn *txn, const struct buf *unavailable,
                            const struct kv_schema *schema, uint16_t shard,
                            const struct history_range *range, struct buf *page,
                            struct err *err) MUST_CHECK;
/* Sets *now to a timestamp above every acknowledged commit in the groups that answer, and appends
 * the other data groups to `unavailable` (a u32 each). A group counts as unavailable only while a
 * node is down, and after it has had time for an election. */
int kv_history_now(struct task *task, struct kv_txn *txn, hlc_time *now, struct buf *unavailable,
                   struct err *err) MUST_CHECK;

#endif
