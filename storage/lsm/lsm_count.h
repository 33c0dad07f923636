/* lsm_count.h: counts the live rows of a tablet.
 *
 * A write does not know whether it replaces a row in an older file, so only a scan gives the count.
 * The tablet remembers the result. A small tablet is counted again after any change. A large one is
 * counted again once it has changed by 1/32, or a minute later, so that polling stays cheap.
 *
 * The estimate adds up what each file and memtable knows. It counts an updated row twice until a
 * compaction or a count finds that out. */
#ifndef CAIRN_STORAGE_LSM_LSM_COUNT_H
#define CAIRN_STORAGE_LSM_LSM_COUNT_H

#include "storage/lsm/lsm.h"

/* The last attempt to count a tablet. */
struct lsm_count {
    uint64_t versions; /* The stored row versions, including tombstones. */
    hlc_time newest_ts;
    uint64_t at_ns;
    uint64_t live_rows; /* It is an estimate if the scan failed or ran out of time. */
};

/* Returns the live rows, and the other row versions that are still stored. It uses the estimate of
 * lsm_stats_get if it cannot count them before the monotonic time `until_ns`. It must run on the
 * tablet's core. The tablet may have been dropped when it returns. */
void lsm_count_rows(struct task *task, struct lsm *lsm, uint64_t until_ns, uint64_t *live_rows,
                    uint64_t *dead_rows);
/* Returns the timestamp of the newest stored version, or 0. It must run on the tablet's core. */
hlc_time lsm_count_newest_ts(const struct lsm *lsm);

#endif
