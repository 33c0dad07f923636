/* deleted_ranges.h: remembers key ranges in which a scan has found only deleted rows, so that later
 * scans pass them in one step. The head of a job queue is such a range.
 *
 * The ranges belong to one version of a tablet's runs, and are lost with it. They hold for one set
 * of memtables, of which only the live one changes. Its writer knows nothing of the ranges, but
 * lists its insertions (memtable_log_writes). A scan compares the new ones with a range before it
 * uses that range, and splits the range around them. Scans on any thread share the ranges.
 *
 * Invariant: with the first `write_count` nodes of the live memtable, the newest version of every
 * key in a range is a tombstone at or below the range's `ts`.
 */
#ifndef CAIRN_STORAGE_LSM_DELETED_RANGES_H
#define CAIRN_STORAGE_LSM_DELETED_RANGES_H

#include "base/buf.h"
#include "storage/lsm/lsm.h"

struct deleted_ranges;
struct memtable;

struct deleted_range {
    struct buf start, end; /* The end is excluded. */
    hlc_time ts;
    uint64_t write_count;
    uint64_t key_count; /* The deleted keys, roughly. */
};

void deleted_range_done(struct deleted_range *range);
void deleted_ranges_destroy(struct deleted_ranges *ranges);

/* Returns the memtable to which `write_count` refers. */
struct memtable *deleted_ranges_get_live(const struct lsm_snapshot *snapshot);
/* Remembers a copy of the range, in place of the one that was used least recently. */
void deleted_ranges_add(const struct lsm_snapshot *snapshot, const struct deleted_range *range);
/* Copies to *out the range around `key` that is deleted at `ts` and reaches furthest in the scan's
 * direction. Returns false if there is none. The rows of an overlay do not count. */
bool deleted_ranges_find(const struct lsm_snapshot *snapshot, const void *key, size_t key_len,
                         hlc_time ts, bool is_backward, struct deleted_range *out);

#endif
