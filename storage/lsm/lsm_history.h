/* lsm_history.h: the versions of a snapshot, tombstones and superseded ones too, for backups.
 *
 * Blocks are read past the cache. Where only changes are wanted, memtables, files and blocks that
 * hold nothing newer are not looked at. Gives way as it goes; any core.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_HISTORY_H
#define CAIRN_STORAGE_LSM_LSM_HISTORY_H

#include "base/encoding/history.h"
#include "storage/lsm/lsm.h"

/* Appends versions until `out` has bytes_max or, *last, there are no more. range->floor is at or
 * above the horizon that the tablet had when the snapshot was taken. */
int lsm_history_read(struct task *task, struct lsm_snapshot *snapshot,
                     const struct history_range *range, size_t bytes_max, struct buf *out,
                     bool *last, struct err *err) MUST_CHECK;

#endif
