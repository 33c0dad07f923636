/* kv_history.h: the committed versions of a storage over a stretch of time, for backups.
 *
 * A page is a reading like any other (transactions.md, R2, R3, R5): nothing commits in its
 * group at or below its timestamp afterwards. It leaves no state at the leader, so the next page
 * may be another leader's, and it passes table locks: it neither waits for DDL nor makes DDL wait,
 * but says what DDL has taken away (base/encoding/history.h).
 */
#ifndef CAIRN_STORAGE_KV_HISTORY_H
#define CAIRN_STORAGE_KV_HISTORY_H

#include "base/encoding/history.h"
#include "storage/kv.h"

/* The collection threshold stays at or below `floor`, if it is there yet, until txn ends or this is
 * called again. For a transaction that has no readings of its own. */
void kv_history_keep(struct kv_txn *txn, hlc_time floor);
/* `page` becomes flags and versions. schema: as of range->ts. 72000: even ts is too old. */
int kv_history_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    uint16_t shard, const struct history_range *range, struct buf *page,
                    struct err *err) MUST_CHECK;

#endif
