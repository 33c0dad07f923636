/* lsm_history.h: reads the row versions in an LSM snapshot for backups, including tombstones and
 * superseded versions.
 *
 * Blocks are read without going through the block cache. If only changes since some timestamp are
 * requested, memtables, files and blocks with nothing newer are skipped. The read yields
 * periodically and may run on any core.
 */
#ifndef CAIRN_STORAGE_LSM_TRANSFER_LSM_HISTORY_H
#define CAIRN_STORAGE_LSM_TRANSFER_LSM_HISTORY_H

#include "base/encoding/history.h"
#include "storage/lsm/lsm_spans.h"

/* Appends row versions to `out` until it holds `bytes_max` bytes or the range is exhausted, and
 * sets *last in the latter case. range->floor must be at or above the tablet's garbage collection
 * horizon at the time of the snapshot. */
int lsm_history_read(struct task *task, struct lsm_snapshot *snapshot,
                     const struct history_range *range, size_t bytes_max, struct buf *out,
                     bool *last, struct err *err) MUST_CHECK;
/* Acts as lsm_history_read on a new snapshot, but omits the rows that have not changed since
 * range->known, and includes the deletions since then. If the tablet has forgotten some of those
 * deletions, it omits nothing. It adds HISTORY_LAST and HISTORY_CHANGES_ONLY to *flags as they
 * apply. It runs on the tablet's core. */
int lsm_history_read_changes(struct task *task, struct lsm *lsm, const struct history_range *range,
                             struct buf *out, uint8_t *flags, struct err *err) MUST_CHECK;
/* Appends all stored versions within the spans, or only those in memtables. Unlike in history.h,
 * the row of a tombstone is the key to which it has moved. Fails with program_limit_exceeded
 * (54000) if `out` reaches `bytes_max` before the last version. */
int lsm_history_read_spans(struct task *task, struct lsm_snapshot *snapshot, struct lsm_spans spans,
                           bool skips_files, size_t bytes_max, struct buf *out,
                           struct err *err) MUST_CHECK;
/* Says that the next files from another replica may lack tombstones up to `ts`. */
void lsm_history_expect_files(struct lsm *lsm, hlc_time ts);

#endif
