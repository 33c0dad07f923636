/* kv_closed_snapshot.h: tells whether a statement can read locally (transactions.md, F10). */
#ifndef CAIRN_STORAGE_KV_CLOSED_SNAPSHOT_H
#define CAIRN_STORAGE_KV_CLOSED_SNAPSHOT_H

#include "storage/kv.h"

/* Returns whether the statement that began last spans several groups, of which other nodes lead
 * some, and this node's replicas can serve all its tables at its snapshot `read`. */
bool kv_closed_snapshot_is_local(const struct kv_txn *txn, const struct kv_read *read);

#endif
