/* lsm_estimate.c: estimates the live rows of a tablet without reading it (lsm_count.h). */
#include "storage/lsm/lsm_int.h"

struct lsm_count lsm_count_sources(const struct lsm *lsm, int64_t *rows)
{
    struct lsm_count count = {.versions = lsm->version->rows, .newest_ts = lsm->version->max_ts};
    *rows = (int64_t)lsm->version->live_keys;
    for (size_t i = 0; i <= lsm->n_frozen; i++) {
        const struct memtable *m = i ? lsm->frozen[i - 1] : lsm->mem;
        count.versions += m->count;
        count.newest_ts = m->max_ts > count.newest_ts ? m->max_ts : count.newest_ts;
        *rows += m->added_rows;
    }
    return count;
}

struct lsm_count lsm_count_estimate(const struct lsm *lsm)
{
    int64_t rows;
    struct lsm_count count = lsm_count_sources(lsm, &rows);
    uint64_t live_rows = rows > lsm->excess_rows ? (uint64_t)(rows - lsm->excess_rows) : 0;
    count.live_rows = live_rows < count.versions ? live_rows : count.versions;
    return count;
}

void lsm_count_add_excess(struct lsm *lsm, int64_t rows)
{
    /* A merge that removes more than the known excess has found updates, so the estimate falls. */
    int64_t least = lsm->excess_rows < 0 ? lsm->excess_rows : 0;
    lsm->excess_rows = lsm->excess_rows + rows > least ? lsm->excess_rows + rows : least;
    /* A single run counts its rows exactly. A leftover excess would ask for purges forever. */
    if (lsm->version->n_runs <= 1)
        lsm->excess_rows = 0;
}

uint64_t lsm_estimate_dead_bytes(const struct lsm *lsm)
{
    const struct lsm_version *v = lsm->version;
    if (!v->rows)
        return 0;
    const struct lsm_run *oldest = &v->runs[v->n_runs - 1];
    struct lsm_count count = lsm_count_estimate(lsm);
    uint64_t full_rows = oldest->rows, live_rows = oldest->rows, deletes = 0;
    for (size_t i = 0; i < oldest->n_files; i++) {
        uint64_t dead = lsm_file_dead_rows(oldest->files[i]);
        full_rows -= oldest->files[i]->meta.delete_count;
        live_rows -= dead < live_rows ? dead : live_rows;
    }
    for (const struct lsm_run *run = v->runs; run < oldest; run++)
        for (size_t i = 0; i < run->n_files; i++)
            deletes += run->files[i]->meta.delete_count;
    live_rows -= deletes < live_rows ? deletes : live_rows;
    live_rows = count.live_rows < live_rows ? count.live_rows : live_rows;
    double live_share = live_rows < full_rows ? (double)live_rows / (double)full_rows : !!live_rows;
    return v->bytes - (uint64_t)(live_share * (double)oldest->bytes);
}
