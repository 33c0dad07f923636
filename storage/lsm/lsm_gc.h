/* lsm_gc.h: decides which row versions a flush or compaction drops (transactions.md, R29).
 *
 * A version is visible from its timestamp until that of its successor. It is dropped if all of that
 * time is below the horizon or in a *gap*, a range of timestamps at which reads are refused.
 * The caller passes the versions of each key newest first. The module does no I/O.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_GC_H
#define CAIRN_STORAGE_LSM_LSM_GC_H

#include "base/encoding/time_ranges.h"

struct lsm_gc {
    hlc_time horizon;
    struct time_ranges gaps;
    bool is_bottom;        /* No older versions exist outside the input. */
    hlc_time successor_ts; /* The timestamp of the key's previous version, or 0 before its first. */
};

enum lsm_gc_action {
    LSM_GC_KEEP,
    LSM_GC_DROP,
    LSM_GC_DROP_AND_LOG, /* It is a tombstone that an incremental backup may need. */
    /* It is a tombstone in a gap, which a lock on the row of an older snapshot must find. It may be
     * dropped and logged unless the key's next version that is not dropped gets LSM_GC_KEEP. */
    LSM_GC_KEEP_IF_NEEDED,
};

static inline void lsm_gc_new_key(struct lsm_gc *gc)
{
    gc->successor_ts = 0;
}

static inline enum lsm_gc_action lsm_gc_decide(struct lsm_gc *gc, hlc_time ts, bool is_deleted)
{
    hlc_time successor_ts = gc->successor_ts;
    gc->successor_ts = ts;
    if (successor_ts && successor_ts <= gc->horizon)
        return LSM_GC_DROP;
    if (is_deleted && ts <= gc->horizon)
        return gc->is_bottom ? LSM_GC_DROP_AND_LOG : LSM_GC_KEEP;
    if (!gc->gaps.count)
        return LSM_GC_KEEP;

    if (is_deleted) {
        bool may_drop = gc->is_bottom && time_ranges_contain(&gc->gaps, ts, ts);
        return may_drop ? LSM_GC_KEEP_IF_NEEDED : LSM_GC_KEEP;
    }
    hlc_time first = ts > gc->horizon ? ts : gc->horizon;
    bool is_unread = successor_ts && time_ranges_contain(&gc->gaps, first, successor_ts - 1);
    return is_unread ? LSM_GC_DROP : LSM_GC_KEEP;
}

#endif
