#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_cache_size.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_merge.h"
#include "storage/lsm/lsm_steps.h"

/* Runs become one, with one job for each step (lsm_steps.h). A job works in slices of SLICE_BYTES
 * or one file of output, between which it can end or make way for other merges. The version
 * installed at its end is the current one minus inputs plus outputs: flushes go on meanwhile. */

enum { SLICE_BYTES = 8 << 20 };

/* A tombstone of the current key that is written only if an older version is kept (lsm_gc.h). */
struct deferred_tombstone {
    hlc_time ts; /* It is 0 if there is none. */
    uint64_t hash;
    bool has_moved;
    struct buf moved_to;
};

struct compact_job {
    struct lsm *lsm;
    struct lsm_schema *schema;   /* pinned */
    struct lsm_file **inputs;    /* all of them, grouped by source */
    size_t n_inputs;
    struct lsm_file **spared; /* of the last run: no inputs, between which output files must end */
    size_t n_spared, next_spared;
    uint64_t bytes_in;
    struct lsm_merge merge;
    struct lsm_out out;
    struct lsm_gc gc;
    struct tombstone_log tombstones;
    struct buf last_key;
    bool any_key;
    uint64_t rows_dropped, hash_dropped;
    struct deferred_tombstone deferred;
    uint64_t retained_rows; /* The kept versions that were dead by the end of the gaps. */
    uint64_t newest_run;    /* No step has an input above the run with this ID. */
    bool is_nested;
    bool ended;
    int code;
    struct err err;
};

/* Makes the inputs from each run one source. */
static void add_sources(struct compact_job *job)
{
    lsm_merge_init(&job->merge, job->schema->schema, job->n_inputs);
    for (size_t from = 0, end = 0; from < job->n_inputs; from = end) {
        while (end < job->n_inputs && job->inputs[end]->meta.run == job->inputs[from]->meta.run)
            end++;
        lsm_merge_add(&job->merge, job->inputs + from, end - from);
    }
}

/* An output file that spanned a spared file's keys would hide it: files of a run are disjoint. */
static int cut_before(struct task *task, struct compact_job *job, const struct sst_row *row)
{
    bool passed = false;
    while (job->next_spared < job->n_spared) {
        const struct manifest_file *f = &job->spared[job->next_spared]->meta;
        if (key_compare(f->min_key, f->min_key_len, row->key, row->key_len) > 0)
            break;
        job->next_spared++;
        passed = true;
    }
    return passed ? lsm_out_cut(task, &job->out, &job->err) : 0;
}

static void defer_tombstone(struct compact_job *job, const struct sst_row *row)
{
    struct deferred_tombstone *deferred = &job->deferred;
    deferred->ts = row->ts;
    deferred->hash = job->merge.hash_last;
    deferred->has_moved = row->moved_to != NULL;
    buf_reset(&deferred->moved_to);
    if (deferred->has_moved)
        buf_put(&deferred->moved_to, row->moved_to, row->moved_len);
}

static void drop_deferred(struct compact_job *job)
{
    if (!job->deferred.ts)
        return;
    tombstone_log_add(&job->tombstones, job->last_key.data, job->last_key.len, job->deferred.ts);
    job->rows_dropped++;
    job->hash_dropped += job->deferred.hash;
    job->deferred.ts = 0;
}

/* Writes the deferred tombstone, if there is one, before the kept version `older`. */
static int add_deferred(struct task *task, struct compact_job *job, const struct sst_row *older)
{
    struct deferred_tombstone *deferred = &job->deferred;
    if (!deferred->ts)
        return 0;

    struct sst_row row = {.key = older->key,
                          .key_len = older->key_len,
                          .ts = deferred->ts,
                          .deleted = true,
                          .moved_to = deferred->has_moved ? deferred->moved_to.data : NULL,
                          .moved_len = (uint32_t)deferred->moved_to.len,
                          .has_many_versions = older->has_many_versions};
    deferred->ts = 0;
    job->retained_rows++;
    return lsm_out_add(task, &job->out, &row, &job->err);
}

static int drop_or_add(struct task *task, struct compact_job *job, const struct sst_row *row)
{
    if (!job->any_key ||
        key_compare(job->last_key.data, job->last_key.len, row->key, row->key_len) != 0) {
        drop_deferred(job);
        lsm_gc_new_key(&job->gc);
        buf_reset(&job->last_key);
        buf_put(&job->last_key, row->key, row->key_len);
        job->any_key = true;
    }

    hlc_time dead_since = row->deleted ? row->ts : job->gc.successor_ts;
    enum lsm_gc_action action = lsm_gc_decide(&job->gc, row->ts, row->deleted);
    if (action == LSM_GC_KEEP) {
        job->retained_rows += dead_since && dead_since < time_ranges_end(&job->gc.gaps);
        if (cut_before(task, job, row) || add_deferred(task, job, row))
            return job->err.code;
        return lsm_out_add(task, &job->out, row, &job->err);
    }

    if (action == LSM_GC_KEEP_IF_NEEDED) {
        drop_deferred(job);
        defer_tombstone(job, row);
        return 0;
    }

    if (action == LSM_GC_DROP_AND_LOG)
        tombstone_log_add(&job->tombstones, row->key, row->key_len, row->ts);
    lsm_carry_drop(&job->out.carry, row);
    job->rows_dropped++;
    job->hash_dropped += job->merge.hash_last;
    return 0;
}

/* Rows and hash: in = out + dropped, where `out` was read back from the encoded blocks. */
static int check_sums(struct compact_job *job)
{
    if (job->merge.rows_in == job->out.rows + job->rows_dropped &&
        job->merge.hash_in == job->out.hash + job->hash_dropped)
        return 0;
    return err_set(
        &job->err, ERR_DATA_CORRUPTED,
        "compaction of tablet %llu/%u lost or changed rows: %llu in, %llu out, %llu dropped",
        (unsigned long long)job->lsm->id.storage, job->lsm->id.shard,
        (unsigned long long)job->merge.rows_in, (unsigned long long)job->out.rows,
        (unsigned long long)job->rows_dropped);
}

static void run_slice(struct task *task, void *arg)
{
    struct compact_job *job = arg;
    uint64_t rows = 0, bytes = 0;
    size_t file_count = job->out.n_files;
    while (bytes < SLICE_BYTES && rows < 1000000 && job->out.n_files == file_count) {
        struct sst_row row;
        bool found = false;
        job->code = lsm_merge_next(task, &job->merge, &found, &row, &job->err);
        if (job->code)
            return;
        if (!found) {
            job->ended = true;
            drop_deferred(job);
            job->code = lsm_out_finish(task, &job->out, &job->err);
            if (job->code == 0)
                job->code = check_sums(job);
            return;
        }
        job->code = drop_or_add(task, job, &row);
        if (job->code)
            return;
        rows++;
        bytes += row.key_len + 16u * job->schema->schema->n_columns;
    }
}

static void run_abort(struct task *task, void *arg)
{
    struct compact_job *job = arg;
    lsm_out_abort(task, &job->out);
}

static struct manifest_commit *start_commit(struct task *task, struct lsm *lsm,
                                            const struct compact_job *job)
{
    struct manifest_edit *edit = manifest_edit_create();
    for (size_t i = 0; i < job->n_inputs; i++)
        manifest_edit_file_remove(edit, lsm->id, job->inputs[i]->meta.number);
    for (size_t i = 0; i < job->out.n_files; i++)
        manifest_edit_file_add(edit, lsm->id, &job->out.files[i]);
    lsm_log_tombstones(lsm, edit, &job->tombstones);
    return manifest_commit_start(task, lsm->node->manifest, edit);
}

static void install_output(struct lsm *lsm, struct compact_job *job)
{
    struct lsm_file **add = mem_alloc((job->out.n_files + 1) * sizeof *add);
    uint64_t *remove = mem_alloc((job->n_inputs + 1) * sizeof *remove);
    uint64_t bytes_out = 0;
    for (size_t i = 0; i < job->out.n_files; i++) {
        add[i] = lsm_file_get(lsm->node, &job->out.files[i]);
        bytes_out += add[i]->meta.size_bytes;
    }
    for (size_t i = 0; i < job->n_inputs; i++)
        remove[i] = job->inputs[i]->meta.number;
    int64_t counted = (int64_t)lsm->version->live_keys;
    lsm_install(lsm, lsm_version_edit(lsm->version, add, job->out.n_files, remove, job->n_inputs));
    lsm_count_add_excess(lsm, (int64_t)lsm->version->live_keys - counted);
    for (size_t i = 0; i < job->out.n_files; i++)
        lsm_file_unref(add[i]);
    free(add);
    free(remove);
    lsm_purge_note_carry(lsm, &job->out.carry);
    if (lsm->is_purging && job->gc.is_bottom)
        lsm->retained_rows += job->retained_rows;
    lsm->stats.bytes_compacted += bytes_out;
    atomic_fetch_add(&lsm->node->compacted_in, job->bytes_in);
    atomic_fetch_add(&lsm->node->compacted_out, bytes_out);
}

/* Everything older than the newest input, in its key span, is an input: then tombstones may go. */
static bool is_bottom(const struct lsm_version *v, const struct lsm_pick *pick)
{
    return pick->first_run + pick->n_runs == v->n_runs;
}

static bool is_ending(const struct lsm *lsm)
{
    return lsm->closing || atomic_load(&lsm->dropped);
}

static uint64_t get_unit_bytes(const struct lsm *lsm)
{
    return lsm->node->config.memtable_bytes_one / 4096;
}

enum merge_kind {
    MERGE_PLAIN,
    MERGE_ALIGNING, /* Its output files end where those of the last run begin. */
    MERGE_NESTED,   /* It runs between two slices of a merge of older runs. */
};

static int run_steps(struct task *task, struct lsm *lsm, const struct lsm_pick *pick,
                     enum merge_kind kind, struct err *err);

/* Merging a large tree takes minutes. The runs that are flushed meanwhile, in this tree and in
 * those that wait for the slot, would stop all writers if they had to wait for its end. */
static int make_way(struct task *task, const struct compact_job *job, struct err *err)
{
    struct lsm *lsm = job->lsm;
    struct lsm_pick pick;
    lsm_slot_lend(task, lsm);
    if (job->is_nested || lsm->pending ||
        !lsm_pick_above(lsm->version, get_unit_bytes(lsm), job->newest_run, &pick))
        return 0;
    return run_steps(task, lsm, &pick, MERGE_NESTED, err);
}

static int run_job(struct task *task, struct compact_job *job, struct err *err)
{
    int code = 0;
    while (code == 0 && !job->ended && !is_ending(job->lsm)) {
        job_run(task, run_slice, job);
        code = job->code;
        if (code)
            *err = job->err;
        else if (!job->ended && !is_ending(job->lsm))
            code = make_way(task, job, err);
    }
    return code;
}

/* Returns whether most input rows are in larger blocks than the output would get, as the rows of a
 * bulk load are. An unreadable file does not count; the merge will report it. */
static bool has_larger_input_blocks(struct task *task, const struct compact_job *job)
{
    enum { BLOCK_ROWS_MIN = 128 }; /* A block with fewer rows is large only by its long values. */
    uint64_t rows = 0, rows_in_large = 0;
    for (size_t i = 0; i < job->n_inputs; i++) {
        const struct manifest_file *f = &job->inputs[i]->meta;
        struct sst_index *index;
        struct err ignored;
        rows += f->row_count;
        if (sst_file_index(task, job->inputs[i]->sst, NULL, &index, &ignored))
            continue;
        uint64_t blocks = index->n_blocks;
        sst_cached_unref(&index->cached);
        if (f->key_count >= blocks * BLOCK_ROWS_MIN &&
            f->raw_bytes > 2 * blocks * lsm_out_block_bytes(&job->out))
            rows_in_large += f->row_count;
    }
    return rows_in_large > rows / 2;
}

static int run_step(struct task *task, struct compact_job job, uint64_t run, bool large,
                    struct err *err)
{
    struct lsm *lsm = job.lsm;
    job.schema = lsm_schema_ref(lsm->schema);
    add_sources(&job);
    lsm_prepare_gc(lsm, &job.gc);
    hlc_time gap_end = time_ranges_end(&job.gc.gaps);
    job.merge.horizon = gap_end > job.gc.horizon ? gap_end : job.gc.horizon;
    lsm_out_init(&job.out, lsm->node, job.schema->schema, large, run);
    job.out.large = large || has_larger_input_blocks(task, &job);
    job.out.is_compared = true;
    if (!run)
        (void)lsm_find_kept(lsm, &job.out.arena, &job.out.tablets);
    int code = run_job(task, &job, err);
    if (code || !job.ended || atomic_load(&lsm->dropped)) {
        job_run(task, run_abort, &job);
    } else {
        lsm->editing = true;
        code = manifest_commit_wait(task, start_commit(task, lsm, &job), err);
        if (code == 0)
            install_output(lsm, &job);
        lsm->editing = false;
        wait_queue_wake_all(&lsm->idle);
    }
    lsm_merge_done(&job.merge);
    lsm_out_done(&job.out);
    buf_done(&job.last_key);
    buf_done(&job.deferred.moved_to);
    buf_done(&job.tombstones.versions);
    lsm_schema_unref(job.schema);
    return code;
}

static int run_steps(struct task *task, struct lsm *lsm, const struct lsm_pick *pick,
                     enum merge_kind kind, struct err *err)
{
    struct lsm_steps steps;
    lsm_steps_init(&steps, lsm->version, pick, kind == MERGE_ALIGNING);

    /* A step may empty the newest input run, whose ID a flush must not take again. */
    uint64_t newest_run = lsm->version->runs[pick->first_run].id;
    lsm->run_floor = newest_run > lsm->run_floor ? newest_run : lsm->run_floor;

    uint64_t run = pick->into_last ? 0 : newest_run;
    bool large = !run || steps.bytes >= lsm->node->config.memtable_bytes_one;
    struct compact_job job = {.lsm = lsm,
                              .spared = steps.bounds,
                              .n_spared = steps.bound_count,
                              .newest_run = newest_run,
                              .is_nested = kind == MERGE_NESTED,
                              .gc.is_bottom = is_bottom(lsm->version, pick)};
    int code = 0;
    for (size_t i = 0; i < steps.count && !code && !is_ending(lsm); i++) {
        job.inputs = steps.list[i].files;
        job.n_inputs = steps.list[i].file_count;
        job.bytes_in = steps.list[i].bytes;
        if (pick->runs_sparse_steps || !lsm_step_is_sparse(&steps.list[i]))
            code = run_step(task, job, run, large, err);
        lsm_step_release(&steps.list[i]);
        if (!code && i + 1 < steps.count && !is_ending(lsm))
            code = make_way(task, &job, err);
    }
    lsm_steps_done(&steps);
    return code;
}

/* Merges the upper runs of the pick into one run, and then that run into the last one. */
static int run_aligned(struct task *task, struct lsm *lsm, struct lsm_pick pick, struct err *err)
{
    struct lsm_pick upper = {.n_runs = pick.n_runs - 1, .only_file = -1};
    int code = run_steps(task, lsm, &upper, MERGE_ALIGNING, err);
    if (code || is_ending(lsm))
        return code;
    assert(lsm->version->n_runs >= 2); /* A merge of upper runs keeps a version of every key. */
    pick.first_run = lsm->version->n_runs - 2;
    pick.n_runs = 2;
    return run_steps(task, lsm, &pick, MERGE_PLAIN, err);
}

static void begin_purge(struct lsm *lsm)
{
    struct time_ranges gaps;
    lsm_find_gaps(lsm, &gaps);
    lsm->purged_gap_end = time_ranges_end(&gaps);
    lsm->retained_rows = lsm->gap_purge_ts = 0;
    lsm->purge_wanted = false;
}

int lsm_run_compaction(struct task *task, struct lsm *lsm, const struct lsm_pick *pick,
                       struct err *err)
{
    uint64_t space_bytes;
    lsm->is_purging = pick->is_purge;
    if (pick->is_purge)
        begin_purge(lsm);
    int code = lsm_steps_need_alignment(lsm->version, pick, &space_bytes)
                   ? run_aligned(task, lsm, *pick, err)
                   : run_steps(task, lsm, pick, MERGE_PLAIN, err);
    lsm->is_purging = false;
    if (code || is_ending(lsm))
        return code;
    lsm_count_add_excess(lsm, 0); /* A purge without inputs corrects the estimate too. */
    lsm->stats.compactions++;
    atomic_fetch_add(&lsm->node->compactions, 1);
    if (pick->is_purge)
        lsm_purge_note_end(lsm, !pick->runs_sparse_steps);
    return 0;
}

/* ---- when ---- */

static struct lsm_pick pick_everything(const struct lsm *lsm, bool whole)
{
    return (struct lsm_pick){.n_runs = lsm->version->n_runs,
                             .into_last = true,
                             .is_purge = true,
                             .whole = whole,
                             .runs_sparse_steps = whole || !lsm->purges_partly,
                             .only_file = -1};
}

static bool pick_at(const struct lsm *lsm, hlc_time horizon, struct lsm_pick *pick)
{
    return lsm_pick_compaction(lsm->version, get_unit_bytes(lsm), horizon, pick);
}

static bool pick_by_size(const struct lsm *lsm, struct lsm_pick *pick)
{
    return pick_at(lsm, atomic_load(&lsm->horizon), pick);
}

bool lsm_expects_compaction(const struct lsm *lsm)
{
    struct lsm_pick pick;
    return pick_at(lsm, HLC_MAX, &pick);
}

uint64_t lsm_compaction_debt(const struct lsm *lsm)
{
    const struct lsm_version *v = lsm->version;
    struct lsm_pick pick;
    uint64_t bytes = 0;
    if (lsm->purge_wanted || lsm->is_purging)
        return v->bytes;
    if (!pick_by_size(lsm, &pick))
        return 0;
    if (pick.only_file >= 0)
        return v->runs[pick.first_run].files[pick.only_file]->meta.size_bytes;
    for (size_t r = 0; r < pick.n_runs; r++)
        bytes += v->runs[pick.first_run + r].bytes;
    return bytes;
}

static bool pick_now(struct lsm *lsm, struct lsm_pick *pick)
{
    if (lsm->pending) /* Its flush schedules the next compaction. */
        return false;
    if (lsm->purge_wanted && !lsm->n_frozen) {
        *pick = pick_everything(lsm, lsm->purges_all_files);
        if (pick->n_runs && !lsm_is_damaged(lsm))
            return true;
        lsm->purge_wanted = false;
    }
    return pick_by_size(lsm, pick);
}

/* Counts from the last run, because flushes and installed steps shift the positions of runs. */
static size_t count_unsound_runs(const struct lsm *lsm)
{
    return lsm->version->n_runs - lsm_sound_runs(lsm->version);
}

/* Cancels the requested purge, and doubles the work that scans must do to request the next one. */
static void postpone_purge(struct lsm *lsm)
{
    enum { BACKOFF_MAX = 6 };
    lsm->purge_wanted = false;
    lsm->skipped_keys = lsm->skipped_at_flush = 0;
    if (lsm->purge_backoff < BACKOFF_MAX)
        lsm->purge_backoff++;
}

/* A purge is optional, so it must not take the space that the log and flushes need meanwhile. */
static bool has_space_for_purge(struct task *task, const struct lsm *lsm)
{
    uint64_t free_bytes, total_bytes, space_bytes;
    struct err err;
    struct lsm_pick pick = pick_everything(lsm, lsm->purges_all_files);
    (void)lsm_steps_need_alignment(lsm->version, &pick, &space_bytes);
    return !fs_free_space(task, lsm->node->manifest->dir, &free_bytes, &total_bytes, &err) &&
           free_bytes >= 2 * space_bytes + lsm_memtable_budget(lsm->node);
}

static void compact_in_background(struct task *task, void *arg)
{
    struct lsm *lsm = arg;
    struct lsm_pick pick;
    struct err err;
    int code = 0;
    lsm_publish_backlog(lsm);
    while (code == 0 && !lsm->closing && !atomic_load(&lsm->dropped) && pick_now(lsm, &pick)) {
        lsm_slot_take(task, lsm);
        if (lsm->purge_wanted && !has_space_for_purge(task, lsm))
            postpone_purge(lsm);
        size_t unsound = count_unsound_runs(lsm);
        if (!lsm->closing && !atomic_load(&lsm->dropped) && pick_now(lsm, &pick))
            code = lsm_run_compaction(task, lsm, &pick, &err);
        lsm_slot_give(lsm->node);
        if (lsm_is_unreadable(code) && count_unsound_runs(lsm) > unsound)
            code = 0; /* the next pick leaves it alone */
        if (lsm->trim.waiter_count)
            break; /* The trim schedules the next compaction after its step. */
    }
    /* On a full disk the runs stay as they are: the next flush asks again. */
    if (code == ERR_DISK_FULL)
        postpone_purge(lsm);
    if (code && code != ERR_DISK_FULL)
        lsm_fail(lsm->node, &err);
    lsm->compacting = lsm->has_backlog = false;
    lsm_publish_backlog(lsm);
    lsm_background_done(lsm);
}

void lsm_schedule_compaction(struct lsm *lsm)
{
    struct lsm_pick pick;
    if (lsm->compacting || !pick_now(lsm, &pick))
        return;
    lsm->compacting = lsm->has_backlog = true;
    lsm_ref(lsm);
    lsm->background++;
    task_spawn(lsm->core, TASK_BACKGROUND, "lsm compaction", compact_in_background, lsm);
}

int lsm_compact(struct task *task, struct lsm *lsm, struct err *err)
{
    lsm_ref(lsm);
    lsm->background++;
    while (lsm->compacting)
        wait_queue_wait_always(task, &lsm->idle);
    int code = 0;
    if (lsm->version->n_runs && !atomic_load(&lsm->dropped)) {
        lsm->compacting = true;
        lsm_slot_take(task, lsm);
        while (!code && lsm->pending && !atomic_load(&lsm->dropped))
            code = lsm_flush(task, lsm, err);
        struct lsm_pick pick = pick_everything(lsm, true);
        if (!code && !lsm->pending)
            code = lsm_run_compaction(task, lsm, &pick, err);
        lsm_slot_give(lsm->node);
        lsm->compacting = false;
    }
    lsm_background_done(lsm);
    return code;
}
