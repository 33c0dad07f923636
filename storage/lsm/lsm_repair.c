#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

/* lsm_repair.c: repairs a tablet that has an unreadable file, using the files of another replica.
 * They replace everything that was flushed before the repair began. Runs that are flushed during
 * the repair are kept and stay newer than the received ones:
 *
 *     runs of this tablet    |  1 | 2 | 3 |          | flushed meanwhile: REPAIR_ROOM + 4 ...
 *                            '- replaced -'          '--- kept
 *     runs received          |  0 | 4 | 5 |          renumbered into the gap in between
 *
 * Compaction is suspended during the repair, so that the replaced and the kept runs are never
 * merged. The two replicas collect garbage independently, and a version that one has dropped below
 * its horizon may still exist in the other.
 */

enum { REPAIR_ROOM = 1 << 20 };

bool lsm_is_damaged(const struct lsm *lsm)
{
    return lsm_sound_runs(lsm->version) < lsm->version->n_runs;
}

bool lsm_damage_get(const struct lsm *lsm, struct lsm_damage *out)
{
    size_t r = lsm_sound_runs(lsm->version);
    if (r == lsm->version->n_runs)
        return false;
    for (size_t i = 0; i < lsm->version->runs[r].n_files; i++) {
        const struct sst_file *f = lsm->version->runs[r].files[i]->sst;
        if (!sst_file_is_damaged(f))
            continue;
        snprintf(out->path, sizeof out->path, "%s", sst_file_path(f));
        out->offset = sst_file_damaged_at(f);
        return true;
    }
    return false;
}

int lsm_mend_begin(struct task *task, struct lsm *lsm, uint64_t *index, struct err *err)
{
    lsm_ref(lsm);
    lsm->background++;
    while (lsm->compacting)
        if (wait_queue_wait(task, &lsm->idle, TASK_FOREVER) == PARK_CANCELED) {
            lsm_background_done(lsm);
            return task_cancel_error(task, err);
        }
    lsm->compacting = true;
    int code = lsm_flush(task, lsm, err);
    if (code) {
        lsm_mend_end(lsm);
        return code;
    }
    /* This fiber has not yielded since the flush ended, so every row in the memtables comes from a
     * Raft log entry after lsm->flushed. */
    lsm->mend_run = lsm->version->n_runs ? lsm->version->runs[0].id : 0;
    lsm->run_floor = lsm->mend_run + REPAIR_ROOM;
    *index = lsm->flushed_mending = lsm->flushed;
    return 0;
}

bool lsm_repair_is_outdated(const struct lsm *lsm)
{
    return lsm->adoption_index > lsm->flushed_mending;
}

void lsm_mend_end(struct lsm *lsm)
{
    lsm->compacting = false;
    if (!lsm->closing && !atomic_load(&lsm->dropped))
        lsm_schedule_compaction(lsm);
    lsm_background_done(lsm);
}

/* Lists the file numbers of the runs that the repair replaces, in an array that the caller must
 * free. Returns their count. */
static size_t list_old(const struct lsm *lsm, uint64_t **out)
{
    const struct lsm_version *v = lsm->version;
    size_t n = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        n += v->runs[r].n_files;
    uint64_t *numbers = mem_alloc((n + 1) * sizeof *numbers);
    n = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        for (size_t i = 0; v->runs[r].id <= lsm->mend_run && i < v->runs[r].n_files; i++)
            numbers[n++] = v->runs[r].files[i]->meta.number;
    *out = numbers;
    return n;
}

/* Gives the sorted runs received from another replica new IDs in the range that lsm_mend_begin
 * reserved, preserving their order. `files` lists the newest run first. The last (oldest) run keeps
 * the ID 0. */
static int number_runs(const struct lsm *lsm, struct manifest_file *files, size_t n,
                       struct err *err)
{
    uint64_t was = 0, now = 0, next = lsm->mend_run;
    for (size_t i = n; i-- > 0;) {
        if (files[i].run < was || next >= lsm->run_floor)
            return err_set(err, ERR_DATA_CORRUPTED, "received files are out of order");
        if (files[i].run > was)
            now = ++next;
        was = files[i].run;
        files[i].run = now;
    }
    return 0;
}

int lsm_mend_finish(struct task *task, struct lsm *lsm, struct manifest_file *files, size_t n_files,
                    uint64_t index, struct err *err)
{
    int code = number_runs(lsm, files, n_files, err);
    while (!code && lsm->flushing)
        wait_queue_wait_always(task, &lsm->idle);
    if (!code && atomic_load(&lsm->dropped))
        code = err_set(err, ERR_UNDEFINED_OBJECT, "the tablet was dropped concurrently");
    if (!code && lsm_repair_is_outdated(lsm))
        code = err_set(err, ERR_OBJECT_IN_USE, "the tablet has adopted a key range concurrently");
    if (code)
        return code;
    assert(lsm->compacting && index >= lsm->flushed_mending);
    /* Block flushes, so that manifest edits and LSM versions are installed in the same order. */
    lsm->flushing = true;
    uint64_t *old = NULL;
    size_t n_old = list_old(lsm, &old);
    struct manifest_edit *edit = manifest_edit_create();
    for (size_t i = 0; i < n_old; i++)
        manifest_edit_file_remove(edit, lsm->id, old[i]);
    for (size_t i = 0; i < n_files; i++)
        manifest_edit_file_add(edit, lsm->id, &files[i]);
    manifest_edit_flushed(edit, lsm->id, index);
    lsm_log_tombstones(lsm, edit, &(struct tombstone_log){.forgotten_ts = lsm->received_ts});
    code = manifest_commit(task, lsm->node->manifest, edit, err);
    if (code == 0) {
        lsm_restart_readers(lsm);
        lsm_install_received(lsm, files, n_files, old, n_old);
        lsm->flushed = index > lsm->flushed ? index : lsm->flushed;
    } else {
        lsm_fail(lsm->node, err);
    }
    free(old);
    lsm->flushing = false;
    wait_queue_wake_all(&lsm->idle);
    if (!lsm->closing && !atomic_load(&lsm->dropped) && lsm->n_frozen)
        lsm_schedule_flush(lsm);
    return code;
}
