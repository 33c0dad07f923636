/* lsm_ingest.c: ingestion of one tablet's files into another. */
#include "storage/lsm/transfer/lsm_ingest.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

/* Waits for pending manifest edits of both tablets. Until an edit is installed, the current LSM
 * version may refer to files that are already deleted. */
static void wait_for_edits(struct task *task, struct lsm *lsm, struct lsm *from)
{
    while (lsm->flushing || from->flushing || from->editing)
        wait_queue_wait_always(task, lsm->flushing ? &lsm->idle : &from->idle);
}

/* Returns the ID that a sorted run from another tablet gets in `lsm`. ID 0 is a tablet's last
 * (oldest) run. As in a flush (lsm_flush.c), an incoming run 0 whose keys come after all existing
 * files joins run 0 of `lsm`, so data loaded in key order is never compacted. Any other run becomes
 * the newest run. */
static uint64_t place_run(const struct lsm *lsm, const struct lsm_run *run, uint64_t *next)
{
    const struct manifest_file *first = &run->files[0]->meta;
    bool is_last = run->id == 0 && lsm_may_extend_last_run(lsm) &&
                   lsm_lies_behind(lsm->version, first->min_key, first->min_key_len);
    return is_last ? 0 : (*next)++;
}

/* Returns an allocated array of manifest entries for the files of `v`, with new run IDs and the
 * timestamp `ts`. Their key bounds point into `v`. */
static struct manifest_file *list_stamped(const struct lsm *lsm, const struct lsm_version *v,
                                          hlc_time ts, size_t *n)
{
    uint64_t next = lsm_next_run(lsm);
    size_t count = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        count += v->runs[r].n_files;
    struct manifest_file *files = mem_alloc((count + 1) * sizeof *files);
    *n = 0;
    for (size_t r = v->n_runs; r-- > 0;) {
        uint64_t run = place_run(lsm, &v->runs[r], &next);
        for (size_t i = 0; i < v->runs[r].n_files; i++) {
            struct manifest_file *f = &files[(*n)++];
            *f = v->runs[r].files[i]->meta;
            f->run = run;
            manifest_file_stamp(f, ts);
        }
    }
    return files;
}

int lsm_ingest_files(struct task *task, struct lsm *lsm, struct lsm *from, hlc_time ts,
                     uint64_t index, struct err *err)
{
    wait_for_edits(task, lsm, from);
    assert(!lsm_unflushed_from(lsm) && lsm->flushed < index);
    /* Block flushes, so that manifest edits and LSM versions are installed in the same order. */
    lsm->flushing = true;
    struct lsm_snapshot *pinned = lsm_snapshot_take(from);
    size_t n;
    struct manifest_file *files = list_stamped(lsm, pinned->version, ts, &n);
    struct manifest_commit *commit = lsm_commit_flushed(task, lsm, files, n, index, NULL);
    int code = manifest_commit_wait(task, commit, err);
    if (code == 0) {
        lsm_install_received(lsm, files, n, NULL, 0);
        lsm->flushed = index;
    }
    free(files);
    lsm_snapshot_release(pinned);
    lsm->flushing = false;
    wait_queue_wake_all(&lsm->idle);
    if (code)
        lsm_fail(lsm->node, err);
    else
        lsm_schedule_compaction(lsm);
    return code;
}
