#include "storage/lsm/lsm_int.h"

/* Tiers above a leveled last run. Adjacent runs are merged once they are together 2.5 times
 * as large as the largest of them, so a row is rewritten once for each tripling, however small
 * flushes are. When three or more runs above the last one reach 1/4 of it, they join it. A file
 * of the last run that is mostly dead versions is rewritten alone. */

enum { LAST_RUN_SHARE = 4, UPPER_RUNS_MIN = 3, UPPER_RUNS_MAX = 9, GARBAGE_SHARE = 3 };
#define GROWTH_MIN 2.5

uint64_t lsm_file_dead_rows(const struct lsm_file *file)
{
    return file->meta.row_count - file->meta.key_count + file->meta.delete_count;
}

/* Picks the adjacent runs among the first `upper` whose total is largest relative to the largest of
 * them, and returns that ratio. */
static double pick_similar(const struct lsm_version *v, size_t upper, uint64_t unit_bytes,
                           struct lsm_pick *pick)
{
    double best = 0;
    for (size_t first = 0; first < upper; first++) {
        uint64_t total = 0, largest = 1;
        for (size_t r = first; r < upper; r++) {
            uint64_t bytes = v->runs[r].bytes > unit_bytes ? v->runs[r].bytes : unit_bytes;
            total += bytes;
            largest = bytes > largest ? bytes : largest;
            if ((double)total / (double)largest <= best)
                continue;
            best = (double)total / (double)largest;
            *pick = (struct lsm_pick){.first_run = first, .n_runs = r + 1 - first, .only_file = -1};
        }
    }
    return best;
}

static bool pick_garbage(const struct lsm_version *v, hlc_time horizon, struct lsm_pick *pick)
{
    if (!v->n_runs || v->runs[v->n_runs - 1].id != 0)
        return false;
    const struct lsm_run *last = &v->runs[v->n_runs - 1];
    for (size_t i = 0; i < last->n_files; i++) {
        const struct manifest_file *f = &last->files[i]->meta;
        uint64_t dead = lsm_file_dead_rows(last->files[i]);
        if (f->max_ts > horizon || dead * GARBAGE_SHARE < f->row_count || dead == 0)
            continue;
        *pick = (struct lsm_pick){
            .first_run = v->n_runs - 1, .n_runs = 1, .into_last = true, .only_file = (int64_t)i};
        return true;
    }
    return false;
}

size_t lsm_sound_runs(const struct lsm_version *v)
{
    for (size_t r = 0; r < v->n_runs; r++)
        for (size_t i = 0; i < v->runs[r].n_files; i++)
            if (sst_file_is_damaged(v->runs[r].files[i]->sst))
                return r;
    return v->n_runs;
}

bool lsm_pick_above(const struct lsm_version *v, uint64_t unit_bytes, uint64_t run_id,
                    struct lsm_pick *pick)
{
    size_t count = lsm_sound_runs(v);
    while (count && v->runs[count - 1].id <= run_id)
        count--;
    return pick_similar(v, count, unit_bytes, pick) >= GROWTH_MIN || count > UPPER_RUNS_MAX;
}

bool lsm_pick_compaction(const struct lsm_version *v, uint64_t unit_bytes, hlc_time horizon,
                         struct lsm_pick *pick)
{
    /* What cannot be read stays where it is, and what is older with it. */
    size_t sound = lsm_sound_runs(v);
    bool whole = sound == v->n_runs;
    bool has_last = whole && sound && v->runs[sound - 1].id == 0;
    size_t upper = sound - has_last;
    uint64_t upper_bytes = 0, last_bytes = has_last ? v->runs[sound - 1].bytes : 0;
    for (size_t i = 0; i < upper; i++)
        upper_bytes += v->runs[i].bytes;
    if (whole && upper >= UPPER_RUNS_MIN && upper_bytes * LAST_RUN_SHARE >= last_bytes) {
        *pick = (struct lsm_pick){.n_runs = sound, .into_last = true, .only_file = -1};
        return true;
    }
    if (lsm_pick_above(v, unit_bytes, 0, pick))
        return true;
    return whole && pick_garbage(v, horizon, pick);
}
