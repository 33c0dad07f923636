/* index_fill.c: fills an index in rounds. A round reads rows at one snapshot for a limited time,
 * sorts their entries, and writes them to several tablets at once.
 *
 *     checkpoint := u8 version (1), storage, rows before the round (varints), from, to, written
 *     from, to   := shard (varint), key (sized)
 *     written    := the position (sized) below which the round's entries are in the index
 *
 * If `written` is empty, the round has not begun and `to` has no meaning.
 */
#include "server/schema/index_fill.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "executor/vector_method.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/ddl_vector.h"
#include "storage/kv_history.h"
#include "storage/kv_schema.h"
#include "types/index/index_class.h"

enum {
    CHECKPOINT_VERSION = 1,
    WRITER_WAIT_NS = 100000000,
    READ_SECONDS_MAX = 20, /* A resumed round repeats its reading. */
    READ_SHARE = 4,        /* Reading a row counts as this fraction of its work. */
};

/* The first row that a round reads, or the first that it does not. */
struct row_position {
    uint16_t shard;
    struct buf key;
};

/* Entries that were computed at one snapshot. */
struct entry_set {
    struct entry_sorter *sorter;
    struct kv_backfill backfill;
    struct entry_batch *batch;
};

struct filling {
    struct task *task;
    struct job *job;
    uint32_t table_oid, index_oid;
    bool is_vector;
    uint16_t shard_count; /* That of the table, or 0 if the index needs no entries. */
    struct arena arena;
    struct kv_backfill target;
    struct kv_txn *keeper; /* It holds back garbage collection during a round. */

    storage_id storage;
    uint64_t earlier_rows;
    struct row_position from, to;
    struct buf written;

    struct entry_set round, reread;
    uint64_t round_rows, work;
    mono_ns read_until;
    struct buf doubtful_rows; /* The keys (sized) of the rows to read again. */
    struct buf duplicate;     /* The index key that one of them shares with another row. */
};

/* ---- transactions ---- */

struct ddl_step {
    index_step_fn *fn;
    void *arg;
};

static int run_step(struct task *task, struct job *job, void *arg, struct err *err)
{
    const struct ddl_step *step = arg;
    struct command_result result = {0};
    struct arena arena;
    arena_init(&arena, &job->s->account);
    struct ddl d = {.task = task, .s = job->s, .arena = &arena, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = step->fn(&d, step->arg, err);
    ddl_done(&d);
    return rc;
}

int index_fill_transact(struct task *task, struct job *job, index_step_fn *step, void *arg,
                        struct err *err)
{
    return job_transact(task, job, run_step, &(struct ddl_step){step, arg}, err);
}

static const struct cat_object *find_table(struct ddl *d, uint32_t index_oid, uint32_t *at,
                                           struct err *err)
{
    const struct cat_object *table = catalog_view_index_by_oid(d->view, index_oid, at);
    if (table && !table->relation->indexes[*at].retired)
        return table;
    err_set(err, ERR_UNDEFINED_OBJECT, "the index was dropped while it was being built");
    return NULL;
}

const struct cat_object *index_fill_lock_table(struct ddl *d, uint32_t index_oid,
                                               enum kv_table_lock mode, uint32_t *at,
                                               struct err *err)
{
    const struct cat_object *table = find_table(d, index_oid, at, err);
    return !table || ddl_lock_object(d, table->oid, mode, err) ? NULL
                                                               : find_table(d, index_oid, at, err);
}

/* ---- checkpoints ---- */

static void assign(struct buf *to, const uint8_t *data, size_t len)
{
    buf_reset(to);
    buf_put(to, data, len);
}

static void take_sized(struct buf_reader *in, struct buf *to)
{
    size_t len;
    const uint8_t *data = buf_take_sized(in, &len);
    assign(to, data, len);
}

static int save_checkpoint(struct filling *f, struct err *err)
{
    struct buf out = {0};
    buf_put_u8(&out, CHECKPOINT_VERSION);
    buf_put_varint(&out, f->storage);
    buf_put_varint(&out, f->earlier_rows);
    buf_put_varint(&out, f->from.shard);
    buf_put_sized(&out, f->from.key.data, f->from.key.len);
    buf_put_varint(&out, f->to.shard);
    buf_put_sized(&out, f->to.key.data, f->to.key.len);
    /* A prefix of the position is an earlier position, and keeps the checkpoint small. */
    buf_put_sized(&out, f->written.data, f->written.len < 4096 ? f->written.len : 4096);
    int rc = job_save(f->task, f->job, INDEX_FILL_SLOT, &out, f->work, err);
    buf_done(&out);
    return rc;
}

/* A checkpoint is ignored if the index has got new tablets since, as it does with its table. */
static int load_checkpoint(struct filling *f, struct err *err)
{
    struct buf bytes = {0};
    int rc = job_load(f->task, f->job, INDEX_FILL_SLOT, &bytes, &f->work, err);
    if (!rc && bytes.len) {
        struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
        bool is_known = buf_take_u8(&in) == CHECKPOINT_VERSION;
        if (buf_take_varint(&in) == f->storage) {
            f->earlier_rows = buf_take_varint(&in);
            f->from.shard = (uint16_t)buf_take_varint(&in);
            take_sized(&in, &f->from.key);
            f->to.shard = (uint16_t)buf_take_varint(&in);
            take_sized(&in, &f->to.key);
            take_sized(&in, &f->written);
        }
        if (in.bad || !is_known)
            rc = err_set(err, ERR_DATA_CORRUPTED, "checkpoint of an index build is malformed");
    }
    buf_done(&bytes);
    return rc;
}

static void raise_work(struct filling *f, uint64_t work)
{
    if (work <= f->work)
        return;
    job_advance(f->job, work - f->work);
    f->work = work;
}

/* ---- reading ---- */

/* Takes a snapshot of the table, and gives `set` an empty sorter. Returns NULL on an error. */
static const struct cat_object *begin_reading(struct ddl *d, struct filling *f,
                                              struct entry_set *set, struct kv_read *read,
                                              const struct cat_index **index, struct err *err)
{
    uint32_t at;
    const struct cat_object *table =
        index_fill_lock_table(d, f->index_oid, KV_ACCESS_SHARE, &at, err);
    if (!table)
        return NULL;
    *index = &table->relation->indexes[at];
    if ((*index)->storage != f->storage) {
        err_set(err, ERR_SERIALIZATION_FAILURE, "index \"%s\" got new tablets during its build",
                (*index)->name);
        return NULL;
    }
    const struct kv_schema *schema = table->relation->schema;
    if (kv_stmt_begin(d->task, d->txn, &schema, 1, NULL, read, err) ||
        kv_read_latest(d->task, d->txn, &schema, 1, read, err))
        return NULL;
    /* The read need not restart for a commit above its snapshot, because that writer maintains the
     * index (N1). */
    read->n_pending = 0;
    entry_sorter_destroy(d->task, set->sorter);
    set->sorter = entry_sorter_create(d->s, f->target.index, 1);
    set->backfill = f->target;
    set->backfill.read_ts = read->read_ts;
    return table;
}

static int visit_batch(void *arg, uint32_t row_count, const struct bytes_view *last_key,
                       bool *is_last, struct err *err)
{
    struct filling *f = arg;
    f->round_rows += row_count;
    raise_work(f, f->earlier_rows + f->round_rows / READ_SHARE);
    *is_last = !f->written.len && (env_mono_ns(f->task->env) >= f->read_until ||
                                   f->round_rows >= (uint64_t)OPTIMIZATION(backfill_round_rows));
    if (*is_last) {
        assign(&f->to.key, view_data(last_key), last_key->len);
        buf_put_u8(&f->to.key, 0); /* This gives the smallest key after it. */
    }
    return job_yield(f->task, f->job, err);
}

/* Sorts the entries of the round's rows. A new round sets f->to, and a resumed one keeps it. */
static int read_round(struct ddl *d, void *arg, struct err *err)
{
    struct filling *f = arg;
    const struct cat_index *index;
    struct kv_read read;
    const struct cat_object *table = begin_reading(d, f, &f->round, &read, &index, err);
    if (!table)
        return err->code;
    kv_history_keep(f->keeper, read.read_ts);
    entry_sorter_skip(f->round.sorter, &f->written);
    f->round_rows = 0;
    f->read_until = env_mono_ns(d->task->env) + READ_SECONDS_MAX * UINT64_C(1000000000);
    if (!f->written.len) {
        f->to.shard = f->shard_count;
        buf_reset(&f->to.key);
    }
    for (uint16_t shard = f->from.shard; shard < f->shard_count && shard <= f->to.shard; shard++) {
        struct kv_span span = {.start = (const uint8_t *)""};
        if (shard == f->from.shard && f->from.key.len) {
            span.start = f->from.key.data;
            span.start_len = (uint32_t)f->from.key.len;
        }
        if (shard == f->to.shard) {
            span.end = f->to.key.data;
            span.end_len = (uint32_t)f->to.key.len;
        }
        struct entry_scan part = {&read, &span, 1, &shard, f->round.sorter, NULL, visit_batch, f};
        if (ddl_scan_entries(d, table, index, &part, err))
            return err->code;
        if (!f->written.len && f->to.key.len)
            f->to.shard = shard;
    }
    return 0;
}

/* Computes the entries of the doubtful rows at a new snapshot (N4), or reports the duplicate. */
static int reread_rows(struct ddl *d, void *arg, struct err *err)
{
    struct filling *f = arg;
    const struct cat_index *index;
    struct kv_read read;
    const struct cat_object *table = begin_reading(d, f, &f->reread, &read, &index, err);
    if (!table)
        return err->code;
    struct buf_reader in = buf_reader_of(f->doubtful_rows.data, f->doubtful_rows.len);
    struct kv_span *points = arena_array(d->arena, struct kv_span, BATCH_ROWS);
    while (buf_reader_left(&in)) {
        struct entry_scan part = {.read = &read, .spans = points, .duplicate = &f->duplicate};
        for (size_t len; part.n_spans < BATCH_ROWS && buf_reader_left(&in);) {
            const uint8_t *key = buf_take_sized(&in, &len);
            points[part.n_spans++] =
                (struct kv_span){.start = key, .start_len = (uint32_t)len, .point = true};
        }
        if (f->duplicate.len && ddl_scan_entries(d, table, index, &part, err))
            return err->code;
        part.duplicate = NULL;
        part.sorter = f->reread.sorter;
        if (ddl_scan_entries(d, table, index, &part, err))
            return err->code;
    }
    return 0;
}

/* ---- writing ---- */

static int write_lane(struct task *task, void *arg, uint32_t number, struct err *err)
{
    const struct entry_set *set = arg;
    struct entry_lane *lane = &set->batch->lanes[number];
    if (!lane->entries.count)
        return 0;
    return kv_entries_backfill(task, &set->backfill, &lane->entries, lane->results.data, err);
}

static void note_doubtful_rows(struct filling *f, const struct entry_lane *lane)
{
    const uint8_t *results = lane->results.data;
    uint32_t count = lane->entries.count;
    if (!memchr(results, KV_ROW_EXISTS, count) && !memchr(results, KV_ROW_CHANGED, count))
        return;
    struct buf_reader entries = buf_reader_of(lane->entries.bytes.data, lane->entries.bytes.len);
    struct buf_reader tags = buf_reader_of(lane->tags.data, lane->tags.len);
    for (uint32_t i = 0; i < count; i++) {
        size_t len;
        const uint8_t *row_key = buf_take_sized(&tags, &len);
        struct kv_entry entry = kv_entry_take(&entries);
        assert(entry.key);
        if (results[i] != KV_ROW_OK)
            buf_put_sized(&f->doubtful_rows, row_key, len);
        if (results[i] == KV_ROW_EXISTS && !f->duplicate.len)
            assign(&f->duplicate, entry.key, entry.key_len);
    }
}

static int write_batch(struct filling *f, struct entry_set *set, struct err *err)
{
    if (entry_sorter_read(f->task, set->sorter, (size_t)OPTIMIZATION(backfill_request_bytes),
                          &set->batch, err) ||
        fan_out(f->task, "index backfill", ENTRY_LANES, write_lane, set, err))
        return err->code;
    for (uint32_t i = 0; i < ENTRY_LANES; i++)
        note_doubtful_rows(f, &set->batch->lanes[i]);
    return 0;
}

static int settle_doubtful_rows(struct filling *f, struct err *err)
{
    while (f->doubtful_rows.len) {
        if (index_fill_transact(f->task, f->job, reread_rows, f, err))
            return err->code;
        buf_reset(&f->doubtful_rows);
        buf_reset(&f->duplicate);
        while (entry_sorter_count(f->reread.sorter))
            if (write_batch(f, &f->reread, err))
                return err->code;
    }
    return 0;
}

static int run_round(struct filling *f, struct err *err)
{
    job_set_phase(f->job, "reading rows");
    if (index_fill_transact(f->task, f->job, read_round, f, err))
        return err->code;
    job_set_phase(f->job, "writing entries");
    uint64_t total = entry_sorter_count(f->round.sorter), end = f->earlier_rows + f->round_rows;
    double work_left = end > f->work ? (double)(end - f->work) : 0;
    for (uint64_t left = total; left;) {
        if (write_batch(f, &f->round, err) || settle_doubtful_rows(f, err))
            return err->code;
        if (!(left = entry_sorter_count(f->round.sorter)))
            break;
        assign(&f->written, f->round.batch->position.data, f->round.batch->position.len);
        raise_work(f, end - (uint64_t)(work_left * (double)left / (double)total));
        if ((job_is_save_due(f->job) && save_checkpoint(f, err)) || job_yield(f->task, f->job, err))
            return err->code;
    }
    raise_work(f, f->earlier_rows = end);
    f->from.shard = f->to.shard;
    assign(&f->from.key, f->to.key.data, f->to.key.len);
    buf_reset(&f->written);
    return save_checkpoint(f, err) ? (int)err->code : job_yield(f->task, f->job, err);
}

/* ---- vector indexes (vector-indexes.md, Q8) ---- */

struct vector_filling {
    struct vector_host host;
    struct filling *f;
    struct vector_step *step;
    struct buf end; /* Rows that writers append to the tablet from this key on are not read. */
    bool has_skipped;
};

static int call_vector_step(struct ddl *d, void *call, struct err *err)
{
    return ddl_vector_run(d, call, err);
}

static int transact_vector(struct vector_host *host, bool writes, vector_step_fn *fn, void *arg,
                           struct err *err)
{
    const struct filling *f = container_of(host, struct vector_filling, host)->f;
    struct ddl_vector_call call = {f->table_oid, f->storage, writes, false, fn, arg};
    int rc;
    while ((rc = index_fill_transact(f->task, f->job, call_vector_step, &call, err)) ==
           ERR_LOCK_NOT_AVAILABLE)
        if (task_sleep(f->task, WRITER_WAIT_NS, err))
            return err->code;
    return rc ? rc : job_yield(f->task, f->job, err);
}

static int visit_only_batch(void *arg, uint32_t row_count, const struct bytes_view *last_key,
                            bool *is_last, struct err *err)
{
    struct filling *f = ((struct vector_filling *)arg)->f;
    f->round_rows = row_count;
    assign(&f->to.key, view_data(last_key), last_key->len);
    buf_put_u8(&f->to.key, 0);
    *is_last = true;
    return 0;
}

static int plan_entry(void *arg, const struct bytes_view *row_key, const float *point,
                      struct err *err)
{
    struct vector_step *step = ((struct vector_filling *)arg)->step;
    return vector_method()->step_plan_entry(step, row_key, point, err);
}

/* Adds the entries of one batch of rows. f->to.key stays empty if the tablet needs no further
 * one. */
static int fill_vector_batch(struct vector_step *step, void *arg, struct err *err)
{
    struct vector_filling *v = arg;
    struct filling *f = v->f;
    struct kv_span span = {.start = f->from.key.len ? f->from.key.data : (const uint8_t *)"",
                           .start_len = (uint32_t)f->from.key.len};
    struct vector_txn *txn = vector_method()->step_txn(step);
    struct entry_scan part = {txn->read,
                              &span,
                              1,
                              &f->from.shard,
                              .visit = visit_only_batch,
                              .arg = v,
                              .add_point = plan_entry};
    v->step = step;
    f->round_rows = 0;
    buf_reset(&f->to.key);
    if (!v->end.len && vector_method()->step_find_end(step, f->from.shard, &v->end, err))
        return err->code;
    span.end = v->end.data;
    span.end_len = (uint32_t)v->end.len;
    bool has_rows =
        v->end.len && key_compare(span.start, span.start_len, span.end, span.end_len) < 0;
    v->has_skipped = false;
    if (has_rows && (ddl_vector_scan(txn, &part, err) ||
                     vector_method()->step_fill(step, &v->has_skipped, err)))
        return err->code;
    return 0;
}

static int fill_vector_rows(struct vector_filling *v, struct err *err)
{
    struct filling *f = v->f;
    while (f->from.shard < f->shard_count) {
        if (transact_vector(&v->host, true, fill_vector_batch, v, err) ||
            (v->has_skipped && task_sleep(f->task, WRITER_WAIT_NS, err)))
            return err->code;
        if (v->has_skipped)
            continue;
        raise_work(f, f->earlier_rows += f->round_rows);
        assign(&f->from.key, f->to.key.data, f->to.key.len);
        if (!f->to.key.len) {
            f->from.shard++;
            buf_reset(&v->end);
        }
        if (job_is_save_due(f->job) && save_checkpoint(f, err))
            return err->code;
    }
    return save_checkpoint(f, err);
}

static int fill_vector_index(struct filling *f, struct err *err)
{
    struct vector_filling v = {{f->task, &f->job->s->account, transact_vector}, f};
    struct vector_report report;
    job_set_phase(f->job, "writing entries");
    int rc = fill_vector_rows(&v, err);
    buf_done(&v.end);
    if (rc)
        return rc;
    job_set_phase(f->job, "clustering entries");
    return vector_method()->maintain(&v.host, &report, err);
}

/* ---- the whole index ---- */

static int await_writers(struct ddl *d, void *arg, struct err *err)
{
    struct filling *f = arg;
    uint32_t at;
    const struct cat_object *table = find_table(d, f->index_oid, &at, err);
    if (!table)
        return err->code;
    const struct cat_index *x = &table->relation->indexes[at];
    f->storage = x->storage;
    f->table_oid = table->oid;
    f->is_vector = x->form == INDEX_VECTOR;
    f->shard_count = x->valid || x->method == INDEX_BRIN ? 0 : ddl_shards(table->relation);
    f->target = (struct kv_backfill){.kv = d->s->node->kv,
                                     .index = kv_schema_copy(x->schema, &f->arena),
                                     .is_unique = x->unique && x->form == INDEX_ORDERED,
                                     .lock_timeout_ns = session_kv_options(d->s).lock_timeout_ns};
    return kv_table_lock_drain(d->task, d->txn, table->relation->schema, err);
}

int index_fill(struct task *task, struct job *job, uint32_t index_oid,
               struct index_fill_result *result, struct err *err)
{
    struct filling f = {.task = task, .job = job, .index_oid = index_oid};
    arena_init(&f.arena, &job->s->account);
    f.keeper = kv_txn_begin(job->s->node->kv, &(struct kv_txn_options){.read_only = true});
    job_set_phase(job, "waiting for writers");
    int rc = index_fill_transact(task, job, await_writers, &f, err);
    if (!rc)
        rc = load_checkpoint(&f, err);
    if (!rc && f.is_vector)
        rc = fill_vector_index(&f, err);
    while (!rc && f.from.shard < f.shard_count)
        rc = run_round(&f, err);
    if (!rc)
        *result = (struct index_fill_result){f.storage, f.work};
    kv_abort(task, f.keeper);
    entry_sorter_destroy(task, f.round.sorter);
    entry_sorter_destroy(task, f.reread.sorter);
    buf_done(&f.from.key);
    buf_done(&f.to.key);
    buf_done(&f.written);
    buf_done(&f.doubtful_rows);
    buf_done(&f.duplicate);
    arena_done(&f.arena);
    return rc;
}
