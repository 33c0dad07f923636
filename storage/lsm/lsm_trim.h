/* lsm_trim.h: removes the keys that a tree's group does not keep (ranges.md, N9).
 *
 * A trim drops the files that have only such *foreign* keys, and rewrites those that have some, one
 * at a time. It takes turns with compactions, and collects no garbage.
 *
 * A tree has all versions of the keys that its group kept at the tree's flushed index. A trim
 * therefore waits until the state store has reached that index, and its manifest edits raise the
 * index to the entry that gave up the keys. Open scans keep the files that they began with.
 *
 * All functions run on the tree's core. The kept keys come from its lsm_set.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_TRIM_H
#define CAIRN_STORAGE_LSM_LSM_TRIM_H

#include "storage/lsm/lsm_spans.h"

/* Notes that the kept keys may have changed, last in the log entry `index` or before it. */
void lsm_trim_request(struct lsm *lsm, uint64_t index);
/* Returns the log entry of the last request, or 0. */
uint64_t lsm_trim_last_request(const struct lsm *lsm);
/* Starts a requested trim in the background. lsm_set_maintain repeats this until it is complete. */
void lsm_trim_start(struct lsm *lsm);
/* Does a requested trim without waiting for a compaction slot, and checks that the files can be
 * divided at the bounds of `spans`. The caller keeps the tree from being closed. After
 * disk_full (53100) the move must not begin, because its adoption could need the same room. */
int lsm_trim_prepare(struct task *task, struct lsm *lsm, struct lsm_spans spans,
                     struct err *err) MUST_CHECK;
/* Trims the files that have keys within `unwanted` to `kept`, the kept keys as of the entry
 * `index`. It writes nothing if the tree has no such key. The tree must not be written, dropped or
 * closed meanwhile. */
int lsm_trim_spans(struct task *task, struct lsm *lsm, struct lsm_spans unwanted,
                   struct lsm_spans kept, uint64_t index, struct err *err) MUST_CHECK;

#endif
