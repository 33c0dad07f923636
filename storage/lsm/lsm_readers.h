/* lsm_readers.h: moves the snapshots of paused scans forward as their tablet changes.
 *
 * A flush or compaction changes no row that a reader sees at or above the horizon and outside the
 * gaps. The tablet therefore replaces such a reader's snapshot by its newest one, which frees the
 * flushed memtables and the compacted files. Any other reader keeps its snapshot. So do all if the
 * columns have changed, or if the tablet was dropped or has received another replica's files.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_READERS_H
#define CAIRN_STORAGE_LSM_LSM_READERS_H

#include "storage/lsm/lsm_int.h"

/* The readers of a series of versions that have the same rows. Each version has a reference. */
struct lsm_readers {
    _Atomic uint32_t refs;
    struct lock lock;
    struct list readers;
    /* A snapshot of the newest version, for a reader that registers with an older one, or NULL. */
    struct lsm_snapshot *newest;
    struct time_ranges *gaps; /* Those in which the series may lack versions, or NULL. */
};

struct lsm_reader {
    struct lsm_readers *all; /* It is NULL unless the reader is registered. */
    hlc_time ts;
    /* Takes all->newest if it can, and returns the previous snapshot or NULL. The lock is held. */
    struct lsm_snapshot *(*advance)(struct lsm_reader *reader);
    /* The lock of `all` protects the remaining members. */
    struct list_node link;
    struct lsm_snapshot *snapshot;
    uint64_t generation; /* It counts the replacements of the snapshot. */
    hlc_time limit;      /* The end of its uncertainty interval, or `ts`. It never changes. */
};

struct lsm_readers *lsm_readers_create(void);
struct lsm_readers *lsm_readers_ref(struct lsm_readers *all);
void lsm_readers_unref(struct lsm_readers *all);
/* Declares that later versions of the series may lack the row versions in these gaps. */
void lsm_readers_add_gaps(struct lsm_readers *all, const struct time_ranges *gaps);
/* Offers the tablet's newest snapshot to all readers, and releases the ones that they give up. NULL
 * ends the series, which is necessary before the tablet releases its reference. */
void lsm_readers_advance(struct lsm_readers *all, struct lsm_snapshot *take_newest,
                         void (*release)(struct lsm_snapshot *snapshot));

#endif
