/* lsm_scan_summary.h: lets a scan replace whole blocks by their bounds (storage/kv_scan_summary.h).
 *
 * A block is summarized if the block index and the zone maps prove that the scan would return all
 * of its rows: it has one visible version of each key, no other source has a key within it, and
 * every test holds. Consecutive blocks become one batch of two rows, which have the smallest and
 * the largest value of each column. A summary keeps its place in the order of the scan's batches.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SCAN_SUMMARY_H
#define CAIRN_STORAGE_LSM_LSM_SCAN_SUMMARY_H

#include <stdint.h>

struct lsm_scan;

/* Allows summaries from now on. It has no effect on a scan that runs backward, or that returns
 * anything but columns of an integer kind. */
void lsm_scan_allow_summaries(struct lsm_scan *scan);
/* Returns how many rows the summaries have left out since the last call. */
uint64_t lsm_scan_take_omitted_rows(struct lsm_scan *scan);

#endif
