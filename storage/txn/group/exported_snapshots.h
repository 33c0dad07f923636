/* exported_snapshots.h: makes recently imported snapshots hold back garbage collection at the
 * exporter's node (transactions.md, R8).
 *
 * Time is divided into periods. A snapshot is held until the end of the period that follows the one
 * in which it was imported. It therefore expires even if other snapshots are imported continuously.
 * The module does no I/O, and a zeroed struct is the initial state.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_EXPORTED_SNAPSHOTS_H
#define CAIRN_STORAGE_TXN_GROUP_EXPORTED_SNAPSHOTS_H

#include "storage/kv.h"

/* The minimum time for which an imported snapshot holds back garbage collection on the exporter's
 * node. Within this time, the importer's node has reported the snapshot as one of its own active
 * reads (read_report.h). */
#define EXPORT_PERIOD_NS UINT64_C(5000000000)

struct exported_snapshots {
    struct export_period {
        hlc_time oldest;
        uint64_t until_ns;
    } periods[2];
};

static inline void exported_snapshots_add(struct exported_snapshots *lent, hlc_time ts,
                                          uint64_t now_ns)
{
    uint64_t number = now_ns / EXPORT_PERIOD_NS, until_ns = (number + 2) * EXPORT_PERIOD_NS;
    struct export_period *period = &lent->periods[number % 2];
    if (period->until_ns != until_ns || ts < period->oldest)
        *period = (struct export_period){ts, until_ns};
}

/* Returns the timestamp of the oldest snapshot that is still held, or UINT64_MAX if there is none.
 */
static inline hlc_time exported_snapshots_oldest(const struct exported_snapshots *lent,
                                                 uint64_t now_ns)
{
    hlc_time oldest = UINT64_MAX;
    for (int i = 0; i < 2; i++)
        if (now_ns < lent->periods[i].until_ns && lent->periods[i].oldest < oldest)
            oldest = lent->periods[i].oldest;
    return oldest;
}

#endif
