/* gc_plan.c: finds the timestamps at which a group, or one of its tables, has no reader. */
#include "storage/txn/recovery/gc_plan.h"

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "storage/lsm/lsm_count.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/recovery/read_report.h"

enum {
    /* A full set would join two gaps and so refuse a snapshot. The rest is left for moves. */
    GAPS_MAX = TIME_RANGES_MAX * 3 / 4,
    TABLE_GAPS_BYTES_MAX = 256 << 10, /* The remaining tables wait for a later entry. */
};

struct gc_plan {
    const struct txn_group *g;
    struct needed_reads needed;
    hlc_time threshold; /* It is not below the group's present threshold. */
    struct time_ranges group_gaps;
    struct buf table_gaps; /* They are encoded. */
    storage_id last_table; /* The last one in `table_gaps`. */
};

void kv_set_database_lookup(struct kv *kv, struct kv_database_lookup lookup)
{
    kv->database_lookup = lookup;
}

/* Adds the times outside `needed` to *gaps. Returns whether that frees more than the threshold does
 * in rows that were last changed at `written`. */
static bool widen_gaps(const struct gc_plan *plan, const struct time_ranges *needed,
                       hlc_time written, struct time_ranges *gaps)
{
    bool frees_space = false;
    for (uint32_t i = 0; i < needed->count; i++) {
        if (needed->items[i].first <= plan->threshold)
            continue;

        /* The first gap begins at 0, because the leader does not log each step of the threshold. */
        hlc_time first = i ? needed->items[i - 1].last + 1 : 0, last = needed->items[i].first - 1;
        if (gaps->count >= GAPS_MAX && !time_ranges_overlap(gaps, first, last))
            continue;

        hlc_time from = plan->threshold > first ? plan->threshold : first;
        if (from <= written)
            frees_space |= !time_ranges_contain(gaps, from, written < last ? written : last);
        time_ranges_add(gaps, first, last);
    }
    return frees_space;
}

static void plan_table(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct gc_plan *plan = arg;
    if (storage == plan->last_table || plan->table_gaps.len >= TABLE_GAPS_BYTES_MAX)
        return;
    hlc_time written = lsm_count_newest_ts(lsm);
    if (written <= plan->threshold)
        return;

    const struct kv_database_lookup *lookup = &plan->g->kv->database_lookup;
    uint32_t database = lookup->find(lookup->arg, lsm_schema(lsm)->home);
    if (database == KV_ALL_DATABASES)
        return;

    struct time_ranges needed, gaps = plan->group_gaps;
    needed_reads_select(&plan->needed, database, &needed);
    bool is_exact = txn_gaps_add_own(plan->g->group, storage, &gaps);
    if (!is_exact || !widen_gaps(plan, &needed, written, &gaps))
        return;

    txn_gaps_put_table(&plan->table_gaps, storage, &gaps);
    plan->last_table = storage;
}

hlc_time gc_plan_make(struct txn_group *g, struct buf *gaps)
{
    struct gc_plan plan = {.g = g, .threshold = group_gc_threshold(g->group)};
    hlc_time now = hlc_now(g->kv->hlc);
    read_report_collect(g->kv, &plan.needed);
    time_ranges_add(&plan.needed.everywhere, txn_stage_oldest_hold(g->group, now), HLC_MAX);
    txn_hold_add_needed(g->group, now, &plan.needed.everywhere);

    struct time_ranges needed;
    needed_reads_select(&plan.needed, KV_ALL_DATABASES, &needed);
    hlc_time oldest = needed.items[0].first;

    hlc_time written = g->newest_ts > g->start_clock ? g->newest_ts : g->start_clock;
    plan.threshold = oldest > plan.threshold ? oldest : plan.threshold;
    txn_gaps_get(g->group, &plan.group_gaps);
    bool frees_space = widen_gaps(&plan, &needed, written, &plan.group_gaps);

    bool may_tables_differ = plan.needed.scoped_count && g->kv->database_lookup.find;
    if (may_tables_differ && written > plan.threshold)
        group_tablet_each(g->group, 0, plan_table, &plan);

    if (frees_space || plan.table_gaps.len) {
        time_ranges_put(gaps, &plan.group_gaps);
        buf_put(gaps, plan.table_gaps.data, plan.table_gaps.len);
    }
    buf_done(&plan.table_gaps);
    return oldest;
}
