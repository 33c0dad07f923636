/* kv_lock_ahead.h: lets a scan lock its rows with the request that reads them (transactions.md,
 * L10).
 *
 * The scan still returns the rows of its snapshot, and the caller still passes them to kv_lock.
 * The leader has already executed that lock request, so kv_lock returns the stored results without
 * sending a message.
 */
#ifndef CAIRN_STORAGE_KV_LOCK_AHEAD_H
#define CAIRN_STORAGE_KV_LOCK_AHEAD_H

#include "storage/kv.h"

/* Announces that every row of the scan will be passed to kv_lock, in the scan's order, with this
 * mode and wait policy and with `same_row` set. Call it before the first kv_scan_next. It takes
 * effect only if the scan reads one shard that another node leads, and only for the rows of the
 * first response if those are few. kv_scan_next may then wait and fail as kv_lock does. */
void kv_scan_lock_ahead(struct kv_scan *scan, enum kv_lock_mode mode, enum kv_wait wait);

#endif
