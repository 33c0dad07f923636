/* lsm_overlay.h: snapshots with a reader's private rows on top.
 *
 * An overlay is a snapshot with one more memtable, which belongs to no tablet. A range scan merges
 * that memtable like any other, so a transaction's uncommitted rows leave the blocks whole.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_OVERLAY_H
#define CAIRN_STORAGE_LSM_LSM_OVERLAY_H

#include "storage/lsm/lsm.h"

/* Returns an overlay without private rows. The caller releases it with lsm_snapshot_release. */
struct lsm_snapshot *lsm_overlay_create(const struct lsm_snapshot *base);
/* Copies a row or a deletion into the overlay, once for each key. For a range scan at row->ts, it
 * supersedes every stored version of the key. */
void lsm_overlay_put(struct task *task, struct lsm_snapshot *overlay, const struct lsm_write *row);
/* Returns a reference to `base`, with the private rows of `from` if that is an overlay. */
struct lsm_snapshot *lsm_overlay_move(const struct lsm_snapshot *from, struct lsm_snapshot *base);

#endif
