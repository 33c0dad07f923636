/* read_report.h: tells all leaders at which timestamps a node may still read (transactions.md,
 * R27).
 *
 * Each node reports once a second. A silent node keeps row versions for no longer than
 * READ_REPORT_NS, and its reads are then refused. In a large cluster, a node reports only while it
 * has a read that is older than the retention time. A message of TXN_METHOD_ACTIVE is:
 *
 *     0  u64 the oldest timestamp    8  all timestamps (needed_reads.h), unless redundant
 *
 * A message without the second part stands for all timestamps from the oldest on.
 */
#ifndef CAIRN_STORAGE_TXN_RECOVERY_READ_REPORT_H
#define CAIRN_STORAGE_TXN_RECOVERY_READ_REPORT_H

#include "storage/txn/group/kv_core.h"

#define READ_REPORT_NS (UINT64_C(10000) * TXN_MS)

void read_report_register(struct kv *kv);
/* Publishes what the core's transactions need. Its stale reads need all from `stale_ts` on. */
void read_report_sample(struct kv_core *core, hlc_time stale_ts);
/* Sends the last samples of all cores to the other nodes. */
void read_report_send(struct kv *kv, struct core *core);
/* Sets *out to the timestamps at which any node may read. In each database, they reach HLC_MAX. */
void read_report_collect(struct kv *kv, struct needed_reads *out);
/* Returns the oldest of these timestamps. */
hlc_time read_report_find_oldest(struct kv *kv);

#endif
