/* exported_snapshots.h: snapshots that were imported lately count as read (transactions.md, R8).
 *
 * Time is cut into periods, and a snapshot counts until the end of the period after its own. So it
 * is let go although others are lent all the time. Pure; begins as zeros.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_EXPORTED_SNAPSHOTS_H
#define CAIRN_STORAGE_TXN_GROUP_EXPORTED_SNAPSHOTS_H

#include "storage/kv.h"

/* By then the importer's node has told all that it reads there (txn_upkeep.c). */
#define LENT_PERIOD_NS UINT64_C(5000000000)

struct lent_snapshots {
    struct lent_period {
        hlc_time oldest;
        uint64_t until_ns;
    } periods[2];
};

static inline void lent_snapshots_add(struct lent_snapshots *lent, hlc_time ts, uint64_t now_ns)
{
    uint64_t number = now_ns / LENT_PERIOD_NS, until_ns = (number + 2) * LENT_PERIOD_NS;
    struct lent_period *period = &lent->periods[number % 2];
    if (period->until_ns != until_ns || ts < period->oldest)
        *period = (struct lent_period){ts, until_ns};
}

/* UINT64_MAX: none counts any more. */
static inline hlc_time lent_snapshots_oldest(const struct lent_snapshots *lent, uint64_t now_ns)
{
    hlc_time oldest = UINT64_MAX;
    for (int i = 0; i < 2; i++)
        if (now_ns < lent->periods[i].until_ns && lent->periods[i].oldest < oldest)
            oldest = lent->periods[i].oldest;
    return oldest;
}

#endif
