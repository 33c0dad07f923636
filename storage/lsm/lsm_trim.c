/* lsm_trim.c: finds the files with foreign keys, and drops or rewrites them. */
#include "storage/lsm/lsm_trim.h"

#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_span_rows.h"

#define RETRY_NS UINT64_C(5000000000)

/* The next step of a trim. */
struct plan {
    struct arena arena;
    struct lsm_spans kept;
    uint64_t index;
    struct buf foreign;          /* The numbers of the files without a kept key. */
    struct lsm_file *straddling; /* A referenced file with both kinds of keys, or NULL. */
};

static bool is_ending(const struct lsm *lsm)
{
    return lsm->closing || atomic_load(&lsm->dropped);
}

/* ---- changing files ---- */

/* Takes the place of a compaction, as soon as the running one has ended. */
static int begin_turn(struct task *task, struct lsm *lsm, struct err *err)
{
    bool is_canceled = false;
    lsm->trim.waiter_count++;
    while (lsm->compacting && !is_canceled)
        is_canceled = wait_queue_wait(task, &lsm->idle, TASK_FOREVER) == PARK_CANCELED;
    lsm->trim.waiter_count--;
    if (is_canceled)
        return task_cancel_error(task, err);

    lsm->compacting = true;
    return 0;
}

static void end_turn(struct lsm *lsm)
{
    lsm->compacting = false;
    wait_queue_wake_all(&lsm->idle);
    if (!is_ending(lsm))
        lsm_schedule_compaction(lsm);
}

static int replace_files(struct task *task, struct lsm *lsm, const uint64_t *numbers, size_t count,
                         const struct lsm_out *out, uint64_t index, struct err *err)
{
    struct manifest_edit *edit = manifest_edit_create();
    for (size_t i = 0; i < count; i++)
        manifest_edit_file_remove(edit, lsm->id, numbers[i]);
    for (size_t i = 0; i < out->n_files; i++)
        manifest_edit_file_add(edit, lsm->id, &out->files[i]);
    manifest_edit_flushed(edit, lsm->id, index);
    if (manifest_commit(task, lsm->node->manifest, edit, err)) {
        lsm_fail(lsm->node, err);
        return err->code;
    }

    double excess_share = (double)lsm->excess_rows / (double)(lsm->version->rows + 1);
    lsm_restart_readers(lsm);
    lsm_install_received(lsm, out->files, out->n_files, numbers, count);
    lsm->excess_rows = (int64_t)(excess_share * (double)lsm->version->rows);
    lsm->flushed = index > lsm->flushed ? index : lsm->flushed;
    return 0;
}

static int rewrite_file(struct task *task, struct lsm *lsm, struct lsm_file *file,
                        struct lsm_spans kept, uint64_t index, struct err *err)
{
    struct lsm_out out;
    int code = lsm_span_rows_copy(task, kept, file, lsm, &out, err);
    if (!code)
        code = replace_files(task, lsm, &file->meta.number, 1, &out, index, err);
    lsm_out_done(&out);
    return code;
}

/* ---- planning ---- */

static void plan_done(struct plan *plan)
{
    if (plan->straddling)
        lsm_file_unref(plan->straddling);
    buf_done(&plan->foreign);
    arena_done(&plan->arena);
}

static int plan_file(struct task *task, struct plan *plan, struct lsm_file *file, uint64_t epoch,
                     struct err *err)
{
    if (file->trim_epoch != epoch) {
        uint64_t kept_rows;
        if (lsm_span_rows_count(task, plan->kept, file, &kept_rows, err))
            return err->code;
        file->foreign_rows = file->meta.row_count - kept_rows;
        file->trim_epoch = epoch;
    }

    if (file->foreign_rows == file->meta.row_count) {
        buf_put(&plan->foreign, &file->meta.number, sizeof file->meta.number);
    } else if (file->foreign_rows && !plan->straddling) {
        lsm_file_ref(file);
        plan->straddling = file;
    }
    return 0;
}

static bool has_work(const struct plan *plan)
{
    return plan->foreign.len || plan->straddling;
}

/* Returns whether the tree can be trimmed now. It ends the request if the group keeps all keys. */
static bool find_kept(struct lsm *lsm, struct arena *arena, struct lsm_spans *kept)
{
    if (!lsm->trim.is_wanted || is_ending(lsm) || !lsm_find_kept(lsm, arena, kept))
        return false;
    lsm->trim.is_wanted = !lsm_spans_cover_all(*kept);
    return lsm->trim.is_wanted;
}

static bool may_trim(struct lsm *lsm)
{
    struct arena arena;
    struct lsm_spans kept;
    arena_init(&arena, NULL);
    bool is_found = find_kept(lsm, &arena, &kept);
    arena_done(&arena);
    return is_found;
}

static bool needs_flush(const struct lsm *lsm)
{
    uint64_t unflushed = lsm_unflushed_from(lsm);
    return lsm->pending || (unflushed && unflushed <= lsm->trim.index);
}

/* Ends the request if no file has foreign keys. The caller ends the plan in any case. */
static int make_plan(struct task *task, struct lsm *lsm, struct plan *plan, struct err *err)
{
    *plan = (struct plan){.index = lsm->trim.index};
    arena_init(&plan->arena, NULL);
    if (needs_flush(lsm) || !find_kept(lsm, &plan->arena, &plan->kept))
        return 0;

    /* The kept keys say nothing about the files that the tree adopts from now on. */
    uint64_t epoch = lsm->trim.epoch;
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    const struct lsm_version *version = snapshot->version;
    int code = 0;
    for (size_t r = 0; r < version->n_runs; r++)
        for (size_t i = 0; i < version->runs[r].n_files && !code; i++)
            code = plan_file(task, plan, version->runs[r].files[i], epoch, err);
    lsm_snapshot_release(snapshot);

    if (!code && !has_work(plan) && epoch == lsm->trim.epoch)
        lsm->trim.is_wanted = false;
    lsm_note_change(lsm);
    return code;
}

/* ---- trimming a whole tree ---- */

/* A trim can wait, so it leaves room for a flush. */
static int check_space(struct task *task, const struct lsm *lsm, const struct lsm_file *file,
                       struct err *err)
{
    uint64_t free_bytes, total_bytes;
    if (fs_free_space(task, manifest_dir(lsm->node->manifest), &free_bytes, &total_bytes, err))
        return err->code;
    if (free_bytes >= file->meta.size_bytes + lsm->node->config.memtable_bytes_one)
        return 0;
    return err_set(err, ERR_DISK_FULL, "there is no room to rewrite a file of physical table %llu",
                   (unsigned long long)lsm->id.storage);
}

static int run_plan(struct task *task, struct lsm *lsm, const struct plan *plan, bool takes_slot,
                    struct err *err)
{
    if (!has_work(plan) || is_ending(lsm))
        return 0;
    if (plan->foreign.len)
        return replace_files(task, lsm, (const uint64_t *)plan->foreign.data,
                             plan->foreign.len / sizeof(uint64_t), &(struct lsm_out){0},
                             plan->index, err);

    if (takes_slot)
        lsm_slot_take(task, lsm);
    int code = check_space(task, lsm, plan->straddling, err);
    if (!code)
        code = rewrite_file(task, lsm, plan->straddling, plan->kept, plan->index, err);
    if (takes_slot)
        lsm_slot_give(lsm->node);
    return code;
}

static int run_step(struct task *task, struct lsm *lsm, bool takes_slot, struct err *err)
{
    if (needs_flush(lsm))
        return lsm_flush(task, lsm, err);

    /* The first plan spares a trimmed tree the wait for its turn. */
    struct plan plan;
    int code = make_plan(task, lsm, &plan, err);
    bool needs_turn = !code && has_work(&plan);
    plan_done(&plan);
    if (!needs_turn)
        return code;

    if (begin_turn(task, lsm, err))
        return err->code;
    code = make_plan(task, lsm, &plan, err);
    if (!code)
        code = run_plan(task, lsm, &plan, takes_slot, err);
    plan_done(&plan);
    end_turn(lsm);
    return code;
}

static int run_steps(struct task *task, struct lsm *lsm, bool takes_slot, struct err *err)
{
    while (may_trim(lsm))
        if (task_check(task, err) || run_step(task, lsm, takes_slot, err))
            return err->code;
    return 0;
}

static void trim_in_background(struct task *task, void *arg)
{
    struct lsm *lsm = arg;
    struct err ignored; /* A damaged file, a full disk and a failed edit are reported elsewhere. */
    if (run_steps(task, lsm, true, &ignored))
        lsm->trim.retry_at_ns = env_mono_ns(task->env) + RETRY_NS;
    lsm->trim.is_running = false;
    lsm_background_done(lsm);
}

void lsm_trim_request(struct lsm *lsm, uint64_t index)
{
    lsm->trim.is_wanted = lsm->set && lsm->set->find_kept;
    lsm->trim.index = index;
    lsm->trim.epoch++;
    lsm_note_change(lsm);
}

uint64_t lsm_trim_last_request(const struct lsm *lsm)
{
    return lsm->trim.index;
}

void lsm_trim_start(struct lsm *lsm)
{
    if (!lsm->trim.is_wanted || lsm->trim.is_running || lsm_is_damaged(lsm) ||
        env_mono_ns(lsm->node->env) < lsm->trim.retry_at_ns)
        return;

    /* Most trees keep all keys. Others are tried even inside an entry, which ends before the fiber
     * begins. */
    (void)may_trim(lsm);
    if (!lsm->trim.is_wanted)
        return;

    lsm->trim.is_running = true;
    lsm->background++;
    lsm_ref(lsm);
    task_spawn(lsm->core, TASK_BACKGROUND, "lsm trim", trim_in_background, lsm);
}

/* ---- making way for a move ---- */

/* Sets *found to a file that has keys within the spans, or to NULL. It takes no reference. */
static int find_file(struct task *task, struct lsm *lsm, struct lsm_spans spans,
                     struct lsm_file **found, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    const struct lsm_version *version = snapshot->version;
    int code = 0;
    *found = NULL;
    for (size_t r = 0; r < version->n_runs; r++) {
        for (size_t i = 0; i < version->runs[r].n_files && !code; i++) {
            uint64_t row_count = 0;
            code = lsm_span_rows_count(task, spans, version->runs[r].files[i], &row_count, err);
            if (row_count)
                *found = version->runs[r].files[i];
        }
    }
    lsm_snapshot_release(snapshot);
    return code;
}

int lsm_trim_prepare(struct task *task, struct lsm *lsm, struct lsm_spans spans, struct err *err)
{
    struct lsm_file *unused;
    lsm_ref(lsm);
    lsm->background++;
    int code = run_steps(task, lsm, false, err);
    if (!code && !is_ending(lsm))
        code = find_file(task, lsm, spans, &unused, err);

    if (is_ending(lsm)) {
        err_clear(err);
        code = 0;
    }
    lsm_background_done(lsm);
    return code;
}

int lsm_trim_spans(struct task *task, struct lsm *lsm, struct lsm_spans unwanted,
                   struct lsm_spans kept, uint64_t index, struct err *err)
{
    struct lsm_file *file;
    int code = lsm_span_rows_need_flush(unwanted, lsm) ? lsm_flush(task, lsm, err) : 0;
    if (!code)
        code = find_file(task, lsm, unwanted, &file, err);
    if (code || !file)
        return code;

    /* The edits raise the flushed index to `index`. */
    if (lsm_flush(task, lsm, err) || begin_turn(task, lsm, err))
        return err->code;
    while (!code && file) {
        code = find_file(task, lsm, unwanted, &file, err);
        if (!code && file)
            code = rewrite_file(task, lsm, file, kept, index, err);
    }
    end_turn(lsm);
    return code;
}
