/* lsm_set.h: the tablets of one Raft group, of which periodic work visits only those in use.
 *
 * A tablet is *active* from each change until it needs no flush, compaction or purge, whatever the
 * time and the horizon. It then *rests*, and costs no CPU time. Its horizon is not advanced
 * meanwhile, which is safe because a lower horizon only keeps more row versions. The tablet asks
 * for the current horizon when it becomes active again.
 *
 * All functions run on the core of the tablets and never wait.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SET_H
#define CAIRN_STORAGE_LSM_LSM_SET_H

#include "base/encoding/time_ranges.h"
#include "base/list.h"
#include "storage/lsm/lsm_spans.h"

struct lsm_set;
typedef hlc_time lsm_horizon_fn(const struct lsm_set *set, uint64_t storage);
/* Adds to the empty *out the gaps (lsm_gc.h) of a tablet whose files have the log up to `index`. */
typedef void lsm_gaps_fn(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                         struct time_ranges *out);
/* Finds the keys of a tree that the group keeps. Returns false if the state is before `index`. */
typedef bool lsm_kept_fn(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                         struct arena *arena, struct lsm_spans *out);

struct lsm_set {
    struct list active;
    struct list changed; /* The tablets that lsm_set_take_changed has yet to return. */
    uint64_t changed_count;
    uint64_t removed_count; /* The tablets that were dropped or closed. The owner may reset it. */
    uint64_t file_bytes;    /* The size of all tablets' files. */
    lsm_horizon_fn *find_horizon;
    lsm_gaps_fn *find_gaps; /* The owner may set it. If it is NULL, there are no gaps. */
    lsm_kept_fn *find_kept; /* The owner may set it. If it is NULL, all keys are kept. */
};

void lsm_set_init(struct lsm_set *set, lsm_horizon_fn *find_horizon);
/* Adds a tablet, which stays in the set until lsm_drop or lsm_close. */
void lsm_set_add(struct lsm_set *set, struct lsm *lsm);
/* Gives the active tablets their current horizons. */
void lsm_set_advance_horizons(struct lsm_set *set);
/* Starts the due trims and purges of the active tablets, and lets the finished ones rest. */
void lsm_set_maintain(struct lsm_set *set);
/* Iterates over the active tablets. Pass NULL for the first. Returns NULL after the last. */
struct lsm *lsm_set_next_active(const struct lsm_set *set, const struct lsm *previous);
/* Returns a tablet whose size or schema may have changed since it was last returned, or NULL. */
struct lsm *lsm_set_take_changed(struct lsm_set *set);

uint64_t lsm_file_bytes(const struct lsm *lsm);

#endif
