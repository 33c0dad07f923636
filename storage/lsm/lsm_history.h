/* lsm_history.h: reads the row versions in an LSM snapshot for backups, including tombstones and
 * superseded versions.
 *
 * Blocks are read without going through the block cache. If only changes since some timestamp are
 * requested, memtables, files and blocks with nothing newer are skipped. The read yields
 * periodically and may run on any core.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_HISTORY_H
#define CAIRN_STORAGE_LSM_LSM_HISTORY_H

#include "base/encoding/history.h"
#include "storage/lsm/lsm.h"

/* Appends row versions to `out` until it holds `bytes_max` bytes or the range is exhausted, and
 * sets *last in the latter case. range->floor must be at or above the tablet's garbage collection
 * horizon at the time of the snapshot. */
int lsm_history_read(struct task *task, struct lsm_snapshot *snapshot,
                     const struct history_range *range, size_t bytes_max, struct buf *out,
                     bool *last, struct err *err) MUST_CHECK;

#endif
