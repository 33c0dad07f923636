/* kv_scan_summary.h: scans for a consumer that needs only the number of rows, and the smallest and
 * the largest value of each column.
 *
 * Such a scan may replace any rows by fewer rows that have the same bounds in each column, by
 * physical order and apart from nulls. It does so for whole blocks of tablets on this node.
 */
#ifndef CAIRN_STORAGE_KV_SCAN_SUMMARY_H
#define CAIRN_STORAGE_KV_SCAN_SUMMARY_H

#include "storage/kv.h"

/* Allows summaries in the batches that the scan has not read yet. */
void kv_scan_allow_summaries(struct kv_scan *scan);
/* Returns how many rows the summaries have left out. It is final when the scan has ended. */
uint64_t kv_scan_omitted_rows(const struct kv_scan *scan);

#endif
