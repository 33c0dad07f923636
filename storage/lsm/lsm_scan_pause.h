/* lsm_scan_pause.h: lets a scan with lsm_scan_spec.may_pause give up its snapshot between batches.
 *
 * A paused scan remembers its next key, and leaves its snapshot to the tablet (lsm_readers.h). If
 * the tablet has replaced the snapshot, the next batch begins with a seek. The batches of such a
 * scan have copies of the values that come from memtables.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SCAN_PAUSE_H
#define CAIRN_STORAGE_LSM_LSM_SCAN_PAUSE_H

#include "storage/lsm/lsm.h"

/* Pauses a scan that was opened ahead of its use. lsm_scan_next does this after each batch. The
 * scan may be NULL. */
void lsm_scan_pause(struct lsm_scan *scan);
/* Returns a reference to a snapshot with the scan's rows. The scan must have rows left, or
 * lsm_scan_spec.keeps_snapshot. Several threads may call this while none reads the scan. */
struct lsm_snapshot *lsm_scan_snapshot(const struct lsm_scan *scan);
/* Returns what a batch has needed if it failed for lsm_scan_spec.granted_bytes, and otherwise 0. */
uint64_t lsm_scan_refused_bytes(const struct lsm_scan *scan);

#endif
