#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/encoding/backup_wire.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_pending.h"
#include "storage/sst/sst_rows.h"

/* Frozen memtables become one run. The job works on memtables nobody changes; the edit and the
 * new version are the core's. One flush a tablet at a time. */

enum {
    RETRY_NS = 500000000,
    LARGE_SHARE = 8, /* of a full memtable: a flush that is worth a file of the last run */
};

struct flush_job {
    struct lsm_node *node;
    struct lsm_schema *schema;
    struct memtable **mems; /* oldest first */
    size_t n_mems;
    struct lsm_gc gc;
    struct lsm_out out;
    struct tombstone_log tombstones;
    bool *is_inherited; /* A flag for each column of the current row. */
    int code;
    struct err err;
};

/* The smallest (key, descending ts) of all cursors; the newer table wins a tie (it is the same
 * version). */
static size_t pick_smallest(struct mem_node **at, size_t n)
{
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < n; i++) {
        if (!at[i])
            continue;
        if (best == SIZE_MAX) {
            best = i;
            continue;
        }
        int cmp = key_compare(mem_node_key(at[i]), at[i]->key_len, mem_node_key(at[best]),
                              at[best]->key_len);
        if (cmp < 0 || (cmp == 0 && at[i]->ts > at[best]->ts))
            best = i;
    }
    return best;
}

static int decode_node(struct flush_job *job, const struct mem_node *n, struct datum *values,
                       struct sst_row *row)
{
    const struct kv_schema *schema = job->schema->schema;
    struct row_parts parts = row_split(mem_node_row(n), n->row_len);
    struct row_reference reference;
    int code = sst_row_values(schema, parts.body, parts.body_len, values, &job->err);
    row->values = values;
    for (uint16_t i = 0; !code && parts.count && i < schema->n_columns; i++) {
        job->is_inherited[i] = row_inherits_column(&parts, schema->columns[i].id);
        row->is_inherited = job->is_inherited;
        if (job->is_inherited[i] && !row_reference_read(&values[i], &reference))
            code = err_set(&job->err, ERR_DATA_CORRUPTED,
                           "a row of physical table %llu is malformed",
                           (unsigned long long)schema->id);
    }
    return code;
}

static int drop_node(struct flush_job *job, const struct mem_node *n, struct datum *values)
{
    struct sst_row row = {.key = mem_node_key(n), .key_len = n->key_len};
    if (n->deleted || !(job->out.carry.is_held || row_inherits(mem_node_row(n), n->row_len)))
        return 0;
    int code = decode_node(job, n, values, &row);
    if (!code)
        lsm_carry_drop(&job->out.carry, &row);
    return code;
}

static int add_node(struct task *task, struct flush_job *job, const struct mem_node *n,
                    struct datum *values)
{
    struct sst_row row = {
        .key = mem_node_key(n), .key_len = n->key_len, .ts = n->ts, .deleted = n->deleted};
    if (n->deleted) {
        row.moved_to = n->has_moved ? mem_node_row(n) : NULL;
        row.moved_len = n->row_len;
    } else if (decode_node(job, n, values, &row)) {
        return job->err.code;
    }
    return lsm_out_add(task, &job->out, &row, &job->err);
}

/* Consecutive rows that may be added one column at a time. */
struct pending {
    struct sst_rows rows;
    const struct mem_node *nodes[SST_ROWS_MAX];
    struct arena arena;
};

static int add_pending(struct task *task, struct flush_job *job, struct pending *p,
                       struct datum *values)
{
    struct lsm_out *out = &job->out;
    bool is_worthwhile = p->rows.count && p->rows.count >= OPTIMIZATION(flush_by_column_rows);
    bool is_decoded = is_worthwhile && sst_rows_decode(&p->rows, job->schema->schema, &p->arena);
    for (uint32_t i = 0; i < p->rows.count; i++) {
        if (is_decoded && out->builder && !out->carry.is_held)
            i = sst_builder_add_rows(out->builder, &p->rows, i, out->node->config.file_bytes_max);
        if (i < p->rows.count && add_node(task, job, p->nodes[i], values))
            return job->err.code;
    }
    p->rows.count = 0;
    if (is_worthwhile)
        arena_reset(&p->arena);
    return 0;
}

static int merge_mems(struct task *task, struct flush_job *job, struct mem_node **at,
                      struct pending *p, struct datum *values)
{
    const struct mem_node *last = NULL;
    for (;;) {
        size_t i = pick_smallest(at, job->n_mems);
        if (i == SIZE_MAX)
            return add_pending(task, job, p, values) ? job->err.code
                                                     : lsm_out_finish(task, &job->out, &job->err);
        const struct mem_node *n = at[i];
        at[i] = mem_node_next(n);
        bool same = last && key_compare(mem_node_key(last), last->key_len, mem_node_key(n),
                                        n->key_len) == 0;
        if (!same)
            lsm_gc_new_key(&job->gc);
        if (same && last->ts == n->ts)
            continue; /* the same version in two tables */
        last = n;
        enum lsm_gc_action action = lsm_gc_decide(&job->gc, n->ts, n->deleted);
        bool is_kept = action == LSM_GC_KEEP || action == LSM_GC_KEEP_IF_NEEDED;
        bool is_plain = is_kept && !same && !n->deleted && n->row_len <= SST_BLOB_THRESHOLD_BYTES &&
                        !row_inherits(mem_node_row(n), n->row_len);
        if ((!is_plain || p->rows.count == SST_ROWS_MAX) && add_pending(task, job, p, values))
            return job->err.code;
        if (is_plain) {
            p->nodes[p->rows.count] = n;
            p->rows.versions[p->rows.count++] = (struct history_version){
                HISTORY_PUT, n->ts, mem_node_key(n), mem_node_row(n), n->key_len, n->row_len};
            /* Rows that were written in key order lie behind each other. */
            __builtin_prefetch((const char *)n + 1024);
            __builtin_prefetch((const char *)n + 1088);
            continue;
        }
        if (!is_kept) {
            if (action == LSM_GC_DROP_AND_LOG)
                tombstone_log_add(&job->tombstones, mem_node_key(n), n->key_len, n->ts);
            if (drop_node(job, n, values))
                return job->err.code;
            continue;
        }
        int code = add_node(task, job, n, values);
        if (code)
            return code;
    }
}

static void run_flush(struct task *task, void *arg)
{
    struct flush_job *job = arg;
    struct mem_node **at = mem_alloc(job->n_mems * sizeof(struct mem_node *));
    struct datum *values = mem_zalloc(job->schema->schema->n_columns + 1u, sizeof *values);
    for (size_t i = 0; i < job->n_mems; i++)
        at[i] = memtable_first(job->mems[i]);
    job->is_inherited = mem_zalloc(job->schema->schema->n_columns + 1u, sizeof(bool));
    struct pending *pending = mem_zalloc(1, sizeof *pending);
    arena_init(&pending->arena, mem_budget_for_arena(BUDGET_COMPACTION));
    job->code = merge_mems(task, job, at, pending, values);
    arena_done(&pending->arena);
    free(pending);
    if (job->code)
        lsm_out_abort(task, &job->out);
    free(at);
    free(values);
    free(job->is_inherited);
}

uint64_t lsm_next_run(const struct lsm *lsm)
{
    uint64_t last = lsm->version->n_runs ? lsm->version->runs[0].id : 0;
    return (last > lsm->run_floor ? last : lsm->run_floor) + 1;
}

bool lsm_lies_behind(const struct lsm_version *v, const void *key, uint32_t key_len)
{
    for (size_t r = 0; r < v->n_runs; r++) {
        const struct manifest_file *f = &v->runs[r].files[v->runs[r].n_files - 1]->meta;
        if (key_compare(f->max_key, f->max_key_len, key, key_len) >= 0)
            return false;
    }
    return true;
}

/* A compaction writes no key behind those that it reads. Other work that takes its place, such as
 * a repair, needs all new files above the runs that it replaces. */
bool lsm_may_extend_last_run(const struct lsm *lsm)
{
    return !lsm->compacting || lsm->has_backlog;
}

/* Rows whose keys come after all that is in files hide nothing. Many of them join the last run at
 * once: what is loaded in key order is written one time. */
static void begin_output(struct lsm *lsm, struct flush_job *job)
{
    uint64_t bytes = 0, rows = 0, entries = 0;
    bool behind = lsm_may_extend_last_run(lsm);
    for (size_t i = 0; i < job->n_mems; i++) {
        const struct memtable *m = job->mems[i];
        bytes += memtable_bytes(m);
        rows += m->count;
        entries += m->max_index - m->min_index + 1;
        const struct mem_node *first = memtable_first(m);
        behind = behind && lsm_lies_behind(lsm->version, mem_node_key(first), first->key_len);
    }
    bool is_last = behind && bytes >= lsm->node->config.memtable_bytes_one / LARGE_SHARE;
    bool serves_scans =
        lsm->flushes_for_scans && OPTIMIZATION(large_block_rows) != OPTIMIZATION_NEVER;
    bool large =
        is_last || serves_scans || rows >= (uint64_t)OPTIMIZATION(large_block_rows) * entries;
    lsm->flushes_for_scans = false;
    uint64_t run = is_last ? 0 : lsm_next_run(lsm);
    lsm_out_init(&job->out, lsm->node, job->schema->schema, large, run);
}

void lsm_log_tombstones(const struct lsm *lsm, struct manifest_edit *edit,
                        const struct tombstone_log *log)
{
    storage_id home = lsm->schema->schema->home;
    /* All tables of the catalog have one home, as if they were its indexes. */
    if (home == lsm->id.storage || home == BACKUP_OBJECTS)
        manifest_put_tombstones(&edit->body, lsm->id, log);
}

/* The edit is queued before anything else can happen on this core. */
struct manifest_commit *lsm_commit_flushed(struct task *task, struct lsm *lsm,
                                           const struct manifest_file *files, size_t n_files,
                                           uint64_t index, const struct tombstone_log *dropped)
{
    struct manifest_edit *edit = manifest_edit_create();
    if (!lsm->schema_stored)
        manifest_edit_tablet_put(edit, lsm->id, lsm->group, lsm->schema->bytes.data,
                                 lsm->schema->bytes.len);
    lsm->schema_stored = true;
    for (size_t i = 0; i < n_files; i++)
        manifest_edit_file_add(edit, lsm->id, &files[i]);
    for (const struct lsm_pending *p = lsm->pending; p && p->index <= index; p = p->next) {
        for (size_t i = 0; i < p->file_count; i++)
            manifest_edit_file_add(edit, lsm->id, &p->files[i]);
        lsm_log_tombstones(lsm, edit, &p->tombstones);
    }
    manifest_edit_flushed(edit, lsm->id, index);
    if (dropped)
        lsm_log_tombstones(lsm, edit, dropped);
    return manifest_commit_start(task, lsm->node->manifest, edit);
}

/* The new files take the place of the first n frozen memtables. */
static void install_flush(struct lsm *lsm, struct flush_job *job, uint64_t max_index)
{
    struct lsm_file **add = mem_alloc((job->out.n_files + 1) * sizeof(struct lsm_file *));
    for (size_t i = 0; i < job->out.n_files; i++) {
        add[i] = lsm_file_get(lsm->node, &job->out.files[i]);
        lsm->stats.bytes_flushed += add[i]->meta.size_bytes;
        atomic_fetch_add(&lsm->node->flushed_bytes, add[i]->meta.size_bytes);
    }
    int64_t counted = (int64_t)lsm->version->live_keys;
    for (size_t i = 0; i < job->n_mems; i++) {
        counted += lsm->frozen[i]->added_rows;
        atomic_fetch_sub(&lsm->node->frozen_bytes, memtable_bytes(lsm->frozen[i]));
        memtable_unref(lsm->frozen[i]);
    }
    lsm->n_frozen -= job->n_mems;
    memmove(lsm->frozen, lsm->frozen + job->n_mems, lsm->n_frozen * sizeof(struct memtable *));
    lsm_install(lsm, lsm_version_edit(lsm->version, add, job->out.n_files, NULL, 0));
    lsm_count_add_excess(lsm, (int64_t)lsm->version->live_keys - counted);
    for (size_t i = 0; i < job->out.n_files; i++)
        lsm_file_unref(add[i]);
    free(add);
    lsm->flushed = max_index > lsm->flushed ? max_index : lsm->flushed;
    lsm_pending_end(lsm, max_index);
    lsm_purge_note_carry(lsm, &job->out.carry);
    lsm->memtable_work = 0;
    lsm->stats.flushes++;
    atomic_fetch_add(&lsm->node->flushes, 1);
    lsm_enforce_budget(lsm->node);
}

/* Returns the last pending adoption that precedes all rows of the live memtable, or 0. */
static uint64_t find_due_adoption(const struct lsm *lsm)
{
    return lsm_pending_find_last(lsm, lsm->mem->count ? lsm->mem->min_index - 1 : UINT64_MAX);
}

static int flush_some(struct task *task, struct lsm *lsm, struct err *err)
{
    struct flush_job job = {.node = lsm->node, .n_mems = lsm->n_frozen};
    struct memtable *mems[LSM_FROZEN_MAX];
    uint64_t max_index = find_due_adoption(lsm);
    for (size_t i = 0; i < job.n_mems; i++) {
        mems[i] = lsm->frozen[i];
        memtable_ref(mems[i]);
        max_index = mems[i]->max_index > max_index ? mems[i]->max_index : max_index;
    }
    job.mems = mems;
    job.schema = lsm->schema;
    atomic_fetch_add(&job.schema->refs, 1);
    lsm_prepare_gc(lsm, &job.gc);
    job.gc.is_bottom = lsm->version->n_runs == 0;
    begin_output(lsm, &job);
    job_run(task, run_flush, &job);
    int code = job.code;
    if (code)
        *err = job.err;
    if (code == 0 && atomic_load(&lsm->dropped)) {
        lsm_out_abort(task, &job.out);
    } else if (code == 0) {
        struct manifest_commit *commit = lsm_commit_flushed(
            task, lsm, job.out.files, job.out.n_files, max_index, &job.tombstones);
        code = manifest_commit_wait(task, commit, err);
        if (code == 0)
            install_flush(lsm, &job, max_index);
    }
    for (size_t i = 0; i < job.n_mems; i++)
        memtable_unref(mems[i]);
    lsm_schema_unref(job.schema);
    lsm_out_done(&job.out);
    buf_done(&job.tombstones.versions);
    return code;
}

static int commit_adoptions(struct task *task, struct lsm *lsm, uint64_t index, struct err *err)
{
    if (manifest_commit_wait(task, lsm_commit_flushed(task, lsm, NULL, 0, index, NULL), err))
        return err->code;
    lsm->flushed = index;
    lsm_pending_end(lsm, index);
    return 0;
}

int lsm_flush_frozen(struct task *task, struct lsm *lsm, struct err *err)
{
    while (lsm->flushing)
        wait_queue_wait_always(task, &lsm->idle);
    int code = 0;
    lsm->flushing = lsm->flushes_memtables = true;
    while (code == 0 && (lsm->n_frozen || find_due_adoption(lsm)) && !atomic_load(&lsm->dropped)) {
        if (!lsm->n_frozen) {
            code = commit_adoptions(task, lsm, find_due_adoption(lsm), err);
            continue;
        }
        code = flush_some(task, lsm, err);
        atomic_store_explicit(&lsm->node->disk_full, code == ERR_DISK_FULL, memory_order_relaxed);
    }
    lsm->flushing = lsm->flushes_memtables = false;
    wait_queue_wake_all(&lsm->idle);
    if (code && code != ERR_DISK_FULL)
        lsm_fail(lsm->node, err);
    else if (!code && !lsm->closing && !atomic_load(&lsm->dropped))
        lsm_schedule_compaction(lsm);
    return code;
}

static void flush_in_background(struct task *task, void *arg)
{
    struct lsm *lsm = arg;
    struct err err; /* reported through on_fatal */
    int code = lsm_flush_frozen(task, lsm, &err);
    /* On a full disk the memtables stay where they are until there is room again. */
    while (code == ERR_DISK_FULL && !lsm->closing && !atomic_load(&lsm->dropped)) {
        if (task_sleep(task, RETRY_NS, &err) != 0)
            break;
        code = lsm_flush_frozen(task, lsm, &err);
    }
    lsm->has_flush_retry = false;
    lsm_background_done(lsm);
}

void lsm_schedule_flush(struct lsm *lsm)
{
    if (lsm->flushing)
        return; /* it takes what has been frozen meanwhile */
    lsm_ref(lsm);
    lsm->background++;
    task_spawn(lsm->core, TASK_BACKGROUND, "lsm flush", flush_in_background, lsm);
}

/* The node counts as full until the frozen memtables are written, and the caller may not retry. */
static int end_flush(struct lsm *lsm, int code)
{
    if (code == ERR_DISK_FULL && !lsm->has_flush_retry && !lsm->closing) {
        lsm->has_flush_retry = true;
        lsm_schedule_flush(lsm);
    }
    lsm_background_done(lsm);
    return code;
}

int lsm_flush(struct task *task, struct lsm *lsm, struct err *err)
{
    lsm_ref(lsm);
    lsm->background++;
    while (lsm->mem->count && !atomic_load(&lsm->dropped) && !lsm_freeze(lsm)) {
        if (lsm->held) {
            wait_queue_wait_always(task, &lsm->idle);
            continue;
        }
        /* Too many frozen ones: let them go first. */
        int code = lsm_flush_frozen(task, lsm, err);
        if (code)
            return end_flush(lsm, code);
    }
    bool has_work = lsm->n_frozen || lsm->pending || lsm->flushing;
    int code = has_work ? lsm_flush_frozen(task, lsm, err) : 0;
    return end_flush(lsm, code);
}
