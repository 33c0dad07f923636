/* lsm_purge.c: the triggers of purges. lsm_compact.c carries them out. */
#include "storage/lsm/lsm_purge.h"

#include "base/config/optimization.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_temp.h"

/* A purge is worthwhile if it removes one in this many row versions. */
enum { AUTOMATIC_SHARE = 4, VACUUM_SHARE = 16 };

void lsm_purge_start(struct lsm *lsm, bool rewrites_all_files)
{
    lsm->skipped_keys = lsm->skipped_at_flush = lsm->memtable_work = 0;
    lsm->reclaim_ts = 0;
    if (lsm_is_damaged(lsm))
        return;
    lsm->purges_all_files = rewrites_all_files || (lsm->purge_wanted && lsm->purges_all_files);
    lsm->purges_partly = false;
    lsm->purge_wanted = true;
    lsm_note_change(lsm);
    lsm_post_freeze(lsm);
}

void lsm_purge_start_flush(struct lsm *lsm)
{
    if (lsm->mem->count >= (uint64_t)OPTIMIZATION(vacuum_flush_rows) && !lsm_is_damaged(lsm))
        lsm_post_freeze(lsm);
}

enum lsm_purge_state lsm_purge_state(const struct lsm *lsm)
{
    if (lsm->n_frozen && lsm_node_is_full(lsm->node))
        return LSM_PURGE_NO_SPACE;
    if (lsm->purge_wanted || lsm->is_purging)
        return LSM_PURGE_RUNNING;
    return lsm->purge_backoff ? LSM_PURGE_NO_SPACE : LSM_PURGE_DONE;
}

static bool is_busy(const struct lsm *lsm)
{
    return lsm->flushing || lsm->compacting || lsm->n_frozen;
}

/* ---- work that scans waste ---- */

/* Estimates the work of writing rows to files, in units of one deleted key that a scan skips. The
 * fixed part stands for creating and syncing files. */
static uint64_t write_cost(uint64_t rows, uint64_t bytes)
{
    enum { KEYS_PER_ROW = 16, BYTES_PER_KEY = 8 };
    return (uint64_t)OPTIMIZATION(purge_skipped_keys) + rows * KEYS_PER_ROW + bytes / BYTES_PER_KEY;
}

void lsm_account_skipped_keys(struct lsm *lsm)
{
    enum { FLUSH_SHARE = 8 }; /* A flush gains less than a purge, so it must be much cheaper. */
    if (!atomic_load_explicit(&lsm->version->skipped_keys, memory_order_relaxed))
        return;
    lsm->skipped_keys += atomic_exchange(&lsm->version->skipped_keys, 0);
    lsm->memtable_work += atomic_exchange(&lsm->version->memtable_work, 0);
    if (is_busy(lsm))
        return;
    uint64_t rows = lsm->mem->count, bytes = memtable_bytes(lsm->mem);
    uint64_t flush_cost = write_cost(rows, bytes);
    uint64_t purge_cost = write_cost(lsm->version->rows + rows, lsm->version->bytes + bytes);
    bool is_flush_cheap = flush_cost * FLUSH_SHARE < purge_cost;
    uint64_t purge_gain = lsm->skipped_keys + (is_flush_cheap ? 0 : lsm->memtable_work);
    uint64_t flush_gain = lsm->skipped_keys - lsm->skipped_at_flush + lsm->memtable_work;
    /* A few rows make a poor file, so they are flushed only in place of a purge. */
    bool is_flush_due =
        rows >= BATCH_ROWS ? flush_gain >= flush_cost : lsm->memtable_work >= purge_cost;
    if (purge_gain >> lsm->purge_backoff >= purge_cost) {
        lsm_purge_start(lsm, false);
    } else if (rows && is_flush_cheap && is_flush_due) {
        lsm->skipped_at_flush = lsm->skipped_keys;
        lsm->memtable_work = 0;
        lsm->flushes_for_scans = true;
        lsm_post_freeze(lsm);
    }
}

/* ---- space that dead rows occupy ---- */

/* Returns whether `rows` of `versions` are a large enough share, and occupy enough space. Spill
 * tablets and temporary tables are short-lived, so they are not worth the work. */
static bool is_worth_purging(const struct lsm *lsm, uint64_t rows, uint64_t versions,
                             uint64_t share)
{
    const struct kv_schema *schema = lsm->schema->schema;
    /* A version that inherits its long values makes little space dead. */
    uint64_t small = share == AUTOMATIC_SHARE ? lsm->inheriting_rows : 0;
    if (small >= rows)
        return false;
    rows -= small;
    versions -= small;
    return rows && rows * share >= versions && schema->home && !kv_is_temp(schema->id) &&
           (double)rows / (double)versions * (double)lsm->version->bytes >=
               (double)OPTIMIZATION(reclaimed_bytes);
}

static bool has_many_dead_rows(const struct lsm *lsm, const struct lsm_count *count, uint64_t share)
{
    return is_worth_purging(lsm, count->versions - count->live_rows, count->versions, share);
}

/* The rows outside the largest run may be updates, which only a merge can tell. */
static bool has_many_unmerged_rows(const struct lsm *lsm)
{
    const struct lsm_version *v = lsm->version;
    uint64_t largest = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        largest = v->runs[r].rows > largest ? v->runs[r].rows : largest;
    return is_worth_purging(lsm, v->rows - largest, v->rows, AUTOMATIC_SHARE);
}

void lsm_purge_note_carry(struct lsm *lsm, const struct lsm_carry *carry)
{
    uint64_t ended = carry->rows_ended;
    lsm->inheriting_rows -= ended < lsm->inheriting_rows ? ended : lsm->inheriting_rows;
}

hlc_time lsm_purge_horizon(const struct lsm *lsm)
{
    struct lsm_count count = lsm_count_estimate(lsm);
    return has_many_dead_rows(lsm, &count, VACUUM_SHARE) ? count.newest_ts : 0;
}

bool lsm_purge_awaits_horizon(const struct lsm *lsm)
{
    struct lsm_count count = lsm_count_estimate(lsm);
    if (count.newest_ts > atomic_load(&lsm->horizon) && lsm->version->bytes >= LSM_PURGE_BYTES_MIN)
        return true; /* Another replica may have dead rows even if this one has none. */
    return has_many_dead_rows(lsm, &count, AUTOMATIC_SHARE) || has_many_unmerged_rows(lsm);
}

/* The purge waits until the horizon has passed the writes that made it worthwhile. An old snapshot
 * therefore causes no purge that would have to keep the dead rows. */
void lsm_purge_on_horizon(struct lsm *lsm)
{
    struct lsm_count count = lsm_count_estimate(lsm);
    bool is_quiet = count.versions == lsm->versions_at_horizon;
    lsm->versions_at_horizon = count.versions;
    if (lsm->purge_wanted || lsm->is_purging)
        return;

    bool frees_space = has_many_dead_rows(lsm, &count, AUTOMATIC_SHARE);
    if (!frees_space && !(is_quiet && has_many_unmerged_rows(lsm)))
        lsm->reclaim_ts = 0;
    else if (!lsm->reclaim_ts)
        lsm->reclaim_ts = count.newest_ts;
    if (!lsm->reclaim_ts || lsm->reclaim_ts > atomic_load(&lsm->horizon) || is_busy(lsm))
        return;

    /* Deleting the oldest rows must not rewrite all the others because a few have been updated. */
    lsm_purge_start(lsm, false);
    lsm->purges_partly = frees_space && !lsm->needs_full_purge;
}

void lsm_purge_note_end(struct lsm *lsm, bool was_partial)
{
    lsm->skipped_keys = lsm->skipped_at_flush = lsm->purge_backoff = 0;

    /* Only a full purge corrects an estimate that is too high. */
    struct lsm_count count = lsm_count_estimate(lsm);
    lsm->needs_full_purge = was_partial && has_many_dead_rows(lsm, &count, AUTOMATIC_SHARE);
}

/* Old snapshots keep some dead rows, which must not cause one purge after another. */
static bool has_many_new_dead_rows(const struct lsm *lsm, const struct lsm_count *count)
{
    uint64_t dead = count->versions - count->live_rows;
    uint64_t retained = atomic_load(&lsm->horizon) < lsm->purged_gap_end ? lsm->retained_rows : 0;
    return dead > retained &&
           is_worth_purging(lsm, dead - retained, count->versions, AUTOMATIC_SHARE);
}

void lsm_purge_on_gaps(struct lsm *lsm)
{
    struct time_ranges gaps;
    lsm_find_gaps(lsm, &gaps);
    if (!gaps.count || lsm->purge_wanted || lsm->is_purging)
        return;

    struct lsm_count count = lsm_count_estimate(lsm);
    hlc_time gap_end = time_ranges_end(&gaps);
    bool has_new_writes = count.newest_ts >= lsm->purged_gap_end;
    bool is_quiet = count.newest_ts < gap_end;
    bool may_gain =
        has_many_new_dead_rows(lsm, &count) || (is_quiet && has_many_unmerged_rows(lsm));
    if (!has_new_writes || !may_gain)
        lsm->gap_purge_ts = 0;
    else if (!lsm->gap_purge_ts)
        lsm->gap_purge_ts = count.newest_ts;

    if (lsm->gap_purge_ts && lsm->gap_purge_ts < gap_end && !is_busy(lsm))
        lsm_purge_start(lsm, false);
}
