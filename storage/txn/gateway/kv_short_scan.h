/* kv_short_scan.h: reads a few rows from several shards in one round trip (transactions.md, R34).
 *
 * The scan reads at the statement's provisional snapshot, which each leader validates for the
 * spans. All rows are read while the scan is being opened. An attempt that fails has therefore
 * shown nothing to the statement, which does not have to restart.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_SHORT_SCAN_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_SHORT_SCAN_H

#include "storage/txn/gateway/kv_scan.h"

/* Returns whether a scan with a deferred snapshot should try kv_short_scan_read. */
bool kv_short_scan_applies(struct kv_scan *scan);
/* Reads all rows into scan->ready, makes the transaction's snapshot final, and sets
 * scan->is_read_ahead. If a leader refuses the snapshot or the rows are too many, succeeds with the
 * scan rewound instead. Fails as kv_scan_next does. */
int kv_short_scan_read(struct task *task, struct kv_scan *scan, struct err *err) MUST_CHECK;

#endif
