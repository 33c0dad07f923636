/* kv_regions.h: tells the executor which tables are in other regions, and starts their scans early.
 * The answers are hints, and no result depends on them. */
#ifndef CAIRN_STORAGE_KV_REGIONS_H
#define CAIRN_STORAGE_KV_REGIONS_H

#include "storage/kv.h"

enum kv_distance {
    KV_NEAR,
    KV_FAR,  /* A root group of the table is led in another region. */
    KV_LOST, /* A root group of the table has no quorum. */
};

/* Returns where the table is. In a cluster without regions, every table is near. */
enum kv_distance kv_table_distance(struct kv *kv, const struct kv_schema *schema);
/* Returns whether the cluster has regions, and the running statement has acquired its snapshot. */
bool kv_may_prefetch(const struct kv_txn *txn);
/* Sends the first requests of a new scan without waiting for them, if kv_may_prefetch allows it.
 * `rows` is the size of the first batch that the caller will ask for, or 0 for a full one. */
void kv_scan_prefetch(struct task *task, struct kv_scan *scan, uint32_t rows);

#endif
