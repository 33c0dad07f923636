/* lsm_span_cache.h: keeps the merged and decoded rows of hot spans (kv_span.is_hot) in the block
 * cache, so that a scan returns them without touching each row.
 *
 * Writers know nothing of the cache. An entry belongs to one version of the tablet's files, and
 * while that version is current, the memtables only gain nodes. An entry is therefore up to date if
 * its span has as many memtable nodes as before the rows were read.
 *
 * Invariants:
 * 1. An entry is made only by a scan that sees the newest version of every key in the span. It
 *    serves scans at that timestamp or later, for which none of these versions is uncertain.
 * 2. A scan with private rows neither makes nor uses entries.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SPAN_CACHE_H
#define CAIRN_STORAGE_LSM_LSM_SPAN_CACHE_H

#include "storage/lsm/lsm_scan_int.h"

/* Sets *is_served if the cache has or can take all rows of the scan's next span. *out is then a
 * batch of them, or NULL if there are none. Only columns of bytes without nulls are cached. */
int lsm_span_cache_read(struct task *task, struct lsm_scan *scan, uint32_t rows_max,
                        struct mem_account *account, bool *is_served, struct batch **out,
                        struct err *err) MUST_CHECK;

#endif
