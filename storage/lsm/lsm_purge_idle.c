/* lsm_purge_idle.c: the background work of tablets without recent writes. */
#include "base/config/optimization.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/lsm/lsm_shrinkage.h"

enum { IDLE_SHARE = 6 }; /* An idle tablet is purged if that may free one in this many bytes. */

static uint64_t get_last_index(const struct lsm *lsm)
{
    return lsm->mem->count ? lsm->mem->max_index : lsm->flushed;
}

/* Scans and restarts are faster with files. */
static bool is_worth_flushing(const struct lsm *lsm)
{
    enum { MEMTABLE_SHARE = 32 }; /* Of a full memtable. */
    return memtable_bytes(lsm->mem) >= lsm->node->config.memtable_bytes_one / MEMTABLE_SHARE;
}

/* Returns true once for each idle_tablet_ms that pass without a write. */
static bool has_idled(struct lsm *lsm)
{
    mono_ns now = env_mono_ns(lsm->node->env);
    uint64_t index = get_last_index(lsm);
    bool is_unchanged = index == lsm->idle_index;
    if (is_unchanged && (now - lsm->idle_since) / 1000000 < (uint64_t)OPTIMIZATION(idle_tablet_ms))
        return false;
    lsm->idle_index = index;
    lsm->idle_since = now;
    return is_unchanged;
}

static bool may_shrink(const struct lsm *lsm, const struct lsm_count *count)
{
    const struct lsm_version *v = lsm->version;
    const struct lsm_run *last = &v->runs[v->n_runs - 1];
    uint64_t newer = count->versions - last->rows;
    uint64_t small = lsm->inheriting_rows < newer ? lsm->inheriting_rows : newer;
    /* The last run is compressed better, and a short new version may hide a long one. */
    return last->id || (newer - small) * IDLE_SHARE >= count->versions - small ||
           lsm_estimate_dead_bytes(lsm) * IDLE_SHARE >= v->bytes;
}

/* The sample reads files, so it takes the place of a compaction. */
static void purge_if_shrunk(struct task *task, void *arg)
{
    struct lsm *lsm = arg;
    struct err ignored; /* The tablet reports and repairs a damaged file itself. */
    double share = 0;
    lsm_slot_take(task, lsm);
    bool is_sampled = !lsm->closing && !atomic_load(&lsm->dropped) &&
                      !lsm_shrinkage_sample(task, lsm, &share, &ignored);
    lsm_slot_give(lsm->node);
    lsm->compacting = false;
    if (!lsm->closing && !atomic_load(&lsm->dropped)) {
        if (is_sampled && share * IDLE_SHARE >= 1)
            lsm_purge_start(lsm, false);
        else
            lsm_schedule_compaction(lsm);
    }
    lsm_background_done(lsm);
}

static void start_sampling(struct lsm *lsm)
{
    lsm->sampled_index = lsm->idle_index;
    lsm->compacting = true;
    lsm->background++;
    lsm_ref(lsm);
    task_spawn(lsm->core, TASK_BACKGROUND, "lsm sample", purge_if_shrunk, lsm);
}

void lsm_purge_if_idle(struct lsm *lsm)
{
    if (lsm->flushing || lsm->compacting || lsm->n_frozen || !lsm->schema->schema->home ||
        !has_idled(lsm))
        return;
    struct lsm_count count = lsm_count_estimate(lsm);
    bool may_purge =
        lsm->version->bytes >= LSM_PURGE_BYTES_MIN && count.newest_ts <= atomic_load(&lsm->horizon);
    if (may_purge && may_shrink(lsm, &count))
        lsm_purge_start(lsm, false);
    else if (is_worth_flushing(lsm))
        lsm_post_freeze(lsm);
    else if (may_purge && lsm->sampled_index != lsm->idle_index)
        start_sampling(lsm);
    else
        lsm_schedule_compaction(lsm); /* A restart or a full disk may have left one undone. */
}

bool lsm_may_rest(const struct lsm *lsm)
{
    if (lsm->background || lsm->n_frozen || lsm->purge_wanted || lsm->reclaim_ts ||
        lsm->trim.is_wanted || is_worth_flushing(lsm) || lsm_purge_awaits_horizon(lsm) ||
        lsm_expects_compaction(lsm))
        return false;
    if (lsm->version->bytes < LSM_PURGE_BYTES_MIN)
        return true;
    struct lsm_count count = lsm_count_estimate(lsm);
    return !may_shrink(lsm, &count) && lsm->sampled_index == get_last_index(lsm);
}
