/* lsm_count.c: scans a tablet without columns to count its rows. */
#include "storage/lsm/lsm_count.h"

#include "base/config/optimization.h"
#include "storage/lsm/lsm_int.h"

enum { CHANGE_SHARE = 32, SCAN_NS_MIN = 100000000 };
#define AGE_NS_MAX UINT64_C(60000000000)

/* Returns whether the tablet is one run with one live version of each key. */
static bool is_estimate_exact(const struct lsm *lsm, const struct lsm_count *count)
{
    return lsm->version->n_runs <= 1 && count->versions == lsm->version->rows &&
           count->versions == count->live_rows;
}

static bool is_current(const struct lsm_count *last, const struct lsm_count *now)
{
    uint64_t change = now->versions > last->versions ? now->versions - last->versions
                                                     : last->versions - now->versions;
    if (!change && now->newest_ts == last->newest_ts)
        return true;
    return now->versions >= (uint64_t)OPTIMIZATION(stale_row_count_versions) &&
           change < last->versions / CHANGE_SHARE && now->at_ns - last->at_ns < AGE_NS_MAX;
}

/* Sets *live_rows and corrects the estimate only if the scan reaches its end. */
static void scan_rows(struct task *task, struct lsm *lsm, uint64_t until_ns, uint64_t *live_rows)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct lsm_scan_spec spec = {.schema = snapshot->schema->schema};
    int64_t counted;
    spec.ts = lsm_count_sources(lsm, &counted).newest_ts;
    struct lsm_scan *scan = NULL;
    struct batch *batch;
    struct err ignored; /* The tablet reports and repairs a damaged file itself. */
    uint64_t rows = 0;
    bool is_open = !lsm_scan_open(task, snapshot, &spec, &scan, &ignored);
    while (is_open && !lsm_scan_next(task, scan, BATCH_ROWS, NULL, &batch, &ignored)) {
        if (!batch) {
            *live_rows = rows;
            if (lsm->version == snapshot->version)
                lsm->excess_rows = counted - (int64_t)rows;
            lsm_note_change(lsm);
            break;
        }
        rows += batch_count(batch);
        batch_destroy(batch);
        task_tick(task, BATCH_ROWS);
        if (rows > BATCH_ROWS && env_mono_ns(task->env) > until_ns)
            break;
    }
    if (scan)
        lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
}

void lsm_count_rows(struct task *task, struct lsm *lsm, uint64_t until_ns, uint64_t *live_rows,
                    uint64_t *dead_rows)
{
    struct lsm_count count = lsm_count_estimate(lsm);
    count.at_ns = env_mono_ns(task->env);
    if (is_estimate_exact(lsm, &count)) {
        lsm->count = count;
    } else if (is_current(&lsm->count, &count)) {
        count = lsm->count;
    } else if (count.at_ns + SCAN_NS_MIN < until_ns) {
        lsm_ref(lsm);
        scan_rows(task, lsm, until_ns, &count.live_rows);
        lsm->count = count;
        lsm_unref(lsm);
    }
    *live_rows = count.live_rows;
    *dead_rows = count.versions > count.live_rows ? count.versions - count.live_rows : 0;
}

hlc_time lsm_count_newest_ts(const struct lsm *lsm)
{
    return lsm_count_estimate(lsm).newest_ts;
}
