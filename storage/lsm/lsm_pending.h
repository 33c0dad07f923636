/* lsm_pending.h: the adoptions that a tree has in memory, but not yet in the manifest.
 *
 * The files of a *pending* adoption are part of the tree's version, and pins keep them on disk.
 * Like the rows in a memtable, they become durable with the flush that covers their log entry, and
 * a replay adopts them again after a crash.
 *
 * Invariants:
 * 1. lsm_unflushed_from counts a pending adoption, so no checkpoint passes it.
 * 2. No compaction, trim or repair picks files while an adoption is pending, because a manifest
 *    edit can remove only the files that the manifest has.
 *
 * All functions run on the tree's core.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_PENDING_H
#define CAIRN_STORAGE_LSM_LSM_PENDING_H

#include "base/arena.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/tombstone_log.h"

struct lsm_pending {
    struct lsm_pending *next;
    uint64_t index;     /* The adopting log entry. */
    struct arena arena; /* It holds the keys of the files. */
    struct manifest_file *files;
    size_t file_count;
    struct tombstone_log tombstones;
};

struct lsm_pending *lsm_pending_create(uint64_t index, const struct tombstone_log *tombstones);
/* Releases the pins, which deletes the files that no tree names. */
void lsm_pending_destroy(struct lsm_node *node, struct lsm_pending *take_pending);
/* Appends a file that the caller has written or pinned, and pins it once more. */
void lsm_pending_add_file(struct lsm_node *node, struct lsm_pending *pending,
                          struct manifest_file file);
/* The caller makes the files part of the tree's version before it waits. */
void lsm_pending_append(struct lsm *lsm, struct lsm_pending *take_pending);

/* Returns the entry of the last pending adoption up to `index`, or 0. */
uint64_t lsm_pending_find_last(const struct lsm *lsm, uint64_t index);
bool lsm_pending_has_file(const struct lsm *lsm, uint64_t number);
/* Destroys the adoptions up to `index`, which are now durable or obsolete. */
void lsm_pending_end(struct lsm *lsm, uint64_t index);

#endif
