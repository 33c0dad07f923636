/* lsm_prefetch.h: issues the cold reads of lookups in several tablets together (sst_prefetch.h).
 * A scan prefetches for its own keys and rows by itself. */
#ifndef CAIRN_STORAGE_LSM_LSM_PREFETCH_H
#define CAIRN_STORAGE_LSM_LSM_PREFETCH_H

#include "storage/lsm/lsm.h"
#include "storage/sst/sst_prefetch.h"

struct lsm_prefetch_key {
    struct lsm_snapshot *snapshot;
    const uint8_t *key;
    uint32_t key_len;
};

/* Prefetches the newest versions of the first keys, and returns the number of keys covered. */
uint32_t lsm_prefetch_keys(struct task *task, const struct lsm_prefetch_key *keys, uint32_t count,
                           bool with_rows);
/* Returns whether the scan, which may be NULL, has waited for the disk. */
bool lsm_scan_has_waited(const struct lsm_scan *scan);
/* Prefetches the first rows of the spans of scans that have not begun. Elements of `scans` may be
 * NULL. Returns the number of scans that were covered, at least in part. */
uint32_t lsm_prefetch_scans(struct task *task, struct lsm_scan *const *scans, uint32_t count);

#endif
