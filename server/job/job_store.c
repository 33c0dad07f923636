/* job_store.c: reads and writes the rows of jobs. */
#include "server/job/job_store.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "server/catalog/catalog_store.h"
#include "server/job/job_int.h"
#include "storage/kv_fence.h"
#include "storage/kv_full_disk.h"

enum { ATTEMPTS_MAX = 30, RETRY_MS = 10 };
/* A statement that waits for a job must have the time to read its outcome. */
enum { KEPT_US_MIN = 60 * 1000000 };

#define COLUMN(number, phys)                                                                       \
    {.id = (number),                                                                               \
     .kind = (phys),                                                                               \
     .dec_scale = -1,                                                                              \
     .absent = {.kind = (phys), .null = true, .dec_scale = -1}}

const struct kv_schema *job_store_schema(void)
{
    static uint32_t system_group[] = {1};
    static struct kv_column columns[] = {COLUMN(1, PHYS_INT64), COLUMN(2, PHYS_INT64),
                                         COLUMN(3, PHYS_INT64), COLUMN(4, PHYS_BYTES)};
    static struct kv_key_part key[] = {{.column = 0}, {.column = 1}, {.column = 2}};
    static const struct kv_schema schema = {.id = JOB_STORAGE,
                                            .home = JOB_STORAGE,
                                            .version = 1,
                                            .n_columns = 4,
                                            .n_key = 3,
                                            .n_shards = 1,
                                            .groups = system_group,
                                            .columns = columns,
                                            .key = key};
    return &schema;
}

/* ---- rows ---- */

/* Slots are stored with this bit inverted, so that they sort as unsigned numbers. */
#define SIGN_BIT (UINT64_C(1) << 63)

static void put_key_part(struct buf *out, uint64_t number)
{
    struct datum part = datum_i64((int64_t)number);
    key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &part);
}

struct bytes_view job_store_encode_key(struct job_key key, struct buf *out)
{
    put_key_part(out, key.section);
    put_key_part(out, key.id);
    put_key_part(out, key.slot ^ SIGN_BIT);
    return view_of(out->data, (uint32_t)out->len);
}

static int visit_batch(struct batch *batch, job_visit_fn *visit, void *arg, struct err *err)
{
    struct datum row[4];
    for (int c = 0; c < 4; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch); i++) {
        for (int c = 0; c < 4; c++)
            row[c] = vec_datum(&batch->cols[c], batch_row(batch, i));
        struct job_key key = {(enum job_section)row[0].u.i64, (uint64_t)row[1].u.i64,
                              (uint64_t)row[2].u.i64 ^ SIGN_BIT};
        if (visit(arg, key, buf_reader_of(view_data(&row[3].u.bytes), row[3].u.bytes.len), err))
            return err->code;
    }
    return 0;
}

static int scan_span(struct job_txn *t, const struct kv_span *span, enum kv_lock_mode lock,
                     job_visit_fn *visit, void *arg, struct err *err)
{
    enum { ROWS_PER_BATCH = 128 };
    static const uint32_t columns[] = {1, 2, 3, 4};
    struct kv_scan_spec spec = {.schema = job_store_schema(),
                                .column_ids = columns,
                                .n_columns = 4,
                                .spans = span,
                                .n_spans = 1,
                                .ordered = !span->point,
                                .lock = lock,
                                .wait = t->wait};
    struct kv_read read;
    struct kv_scan *scan;
    struct batch *batch;
    if (kv_read_latest(t->task, t->kv, &spec.schema, 1, &read, err) ||
        kv_scan_open(t->task, t->node->kv, t->kv, &read, &spec, &scan, err))
        return err->code;
    int rc = 0;
    while (!rc && !(rc = kv_scan_next(t->task, scan, ROWS_PER_BATCH, &batch, err)) && batch) {
        rc = visit_batch(batch, visit, arg, err);
        batch_destroy(batch);
    }
    kv_scan_close(t->task, scan);
    return rc;
}

int job_store_scan(struct job_txn *t, struct job_key start, struct job_key end, job_visit_fn *visit,
                   void *arg, struct err *err)
{
    struct buf from = {0}, to = {0};
    struct kv_span span = {.start_len = job_store_encode_key(start, &from).len,
                           .end_len = job_store_encode_key(end, &to).len};
    span.start = from.data;
    span.end = to.data;
    int rc = scan_span(t, &span, KV_LOCK_NONE, visit, arg, err);
    buf_done(&from);
    buf_done(&to);
    return rc;
}

static int copy_value(void *out, struct job_key key, struct buf_reader value, struct err *err)
{
    size_t len = buf_reader_left(&value);
    buf_put(out, buf_take(&value, len), len);
    return 0;
}

int job_store_fetch(struct job_txn *t, struct job_key key, enum kv_lock_mode lock,
                    struct buf *value, struct err *err)
{
    struct buf bytes = {0};
    struct kv_span span = {.start_len = job_store_encode_key(key, &bytes).len, .point = true};
    span.start = bytes.data;
    buf_reset(value);
    int rc = scan_span(t, &span, lock, copy_value, value, err);
    buf_done(&bytes);
    return rc;
}

int job_store_get(struct job_txn *t, struct job_key key, struct buf *value, struct err *err)
{
    return job_store_fetch(t, key, KV_LOCK_NONE, value, err);
}

int job_store_lock(struct job_txn *t, struct job_key key, struct buf *value, struct err *err)
{
    return job_store_fetch(t, key, KV_LOCK_UPDATE, value, err);
}

static int write_row(struct job_txn *t, enum kv_write_op op, struct job_key key,
                     const struct buf *value, struct err *err)
{
    struct buf bytes = {0};
    struct bytes_view view = job_store_encode_key(key, &bytes);
    struct arena arena;
    struct vec column;
    uint8_t result;
    arena_init(&arena, NULL);
    if (value) {
        struct datum datum =
            datum_bytes(value->len ? (const void *)value->data : "", (uint32_t)value->len);
        vec_const(&column, &datum, 1, &arena);
    }
    struct kv_write write = {.schema = job_store_schema(),
                             .op = op,
                             .n_rows = 1,
                             .keys = &view,
                             .columns = value ? &column : NULL,
                             .read_ts = HLC_MAX};
    int rc = kv_write(t->task, t->kv, &write, &result, err);
    arena_done(&arena);
    buf_done(&bytes);
    return rc;
}

int job_store_put(struct job_txn *t, struct job_key key, const struct buf *value, struct err *err)
{
    return write_row(t, value ? KV_PUT : KV_DELETE, key, value, err);
}

/* ---- transactions ---- */

static int run_retrying(struct task *task, struct sql_node *node, job_store_fn *fn, void *arg,
                        struct err *err)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    env_random(node->env, &options.session, sizeof options.session);
    bool uses_reserve = false;
    for (uint64_t attempt = 1;; attempt++) {
        struct job_txn t = {task, node, kv_txn_begin(node->kv, &options)};
        struct kv_read read;
        kv_txn_pass_fence(t.kv); /* These records belong to the cluster, whatever its role. */
        if (uses_reserve)
            kv_full_disk_use_reserve(t.kv);
        int rc = kv_stmt_begin(task, t.kv, NULL, 0, NULL, &read, err);
        if (!rc)
            rc = fn(&t, arg, err);
        bool may_retry = rc && kv_txn_retry(t.kv) != KV_RETRY_NONE;
        if (rc || !kv_txn_wrote(t.kv)) {
            task_mask(task);
            kv_abort(task, t.kv);
            task_unmask(task);
        } else {
            rc = kv_commit(task, t.kv, NULL, err);
        }
        if (rc == ERR_DISK_FULL && t.changes_job && !uses_reserve)
            may_retry = uses_reserve = true;
        if (!(may_retry || job_is_conflict(rc)) || attempt == ATTEMPTS_MAX)
            return rc;
        if (task_sleep(task, attempt * RETRY_MS * JOB_MS, err))
            return err->code;
    }
}

static int probe_table(struct job_txn *t, void *arg, struct err *err)
{
    struct buf value = {0};
    int rc = job_store_get(t, (struct job_key){JOB_SECTION_COUNTER}, &value, err);
    if (value.len)
        t->node->jobs->has_table = true;
    buf_done(&value);
    return rc && kv_txn_retry(t->kv) == KV_RETRY_SCHEMA ? 0 : rc;
}

/* The lock on the OID counter keeps two nodes from creating the table. */
static int create_table(struct job_txn *t, void *arg, struct err *err)
{
    struct buf key = {0};
    struct kv_read read;
    bool is_found;
    put_key_part(&key, CATALOG_COUNTER_OID);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    int rc = catalog_store_lock_row(t->task, t->kv, CATALOG_COUNTER, &view, &read, &is_found, err);
    buf_done(&key);
    if (rc || (rc = run_retrying(t->task, t->node, probe_table, NULL, err)) ||
        t->node->jobs->has_table)
        return rc;
    struct kv_schema schema = *job_store_schema();
    struct arena arena;
    struct buf zero = {0};
    arena_init(&arena, NULL);
    buf_put_varint(&zero, 0);
    rc = kv_storage_create(t->task, t->kv, &schema, false, &arena, err);
    if (!rc)
        rc = job_store_put(t, (struct job_key){JOB_SECTION_COUNTER}, &zero, err);
    arena_done(&arena);
    buf_done(&zero);
    return rc;
}

int job_store_prepare(struct task *task, struct sql_node *node, struct err *err)
{
    if (!node->jobs->has_table && run_retrying(task, node, probe_table, NULL, err))
        return err->code;
    return node->jobs->has_table ? 0 : run_retrying(task, node, create_table, NULL, err);
}

int job_store_exists(struct task *task, struct sql_node *node, bool *out, struct err *err)
{
    if (!node->jobs->has_table && run_retrying(task, node, probe_table, NULL, err))
        return err->code;
    *out = node->jobs->has_table;
    return 0;
}

int job_store_run(struct task *task, struct sql_node *node, job_store_fn *fn, void *arg,
                  struct err *err)
{
    bool has_table = false;
    int rc = job_store_exists(task, node, &has_table, err);
    return has_table ? run_retrying(task, node, fn, arg, err) : rc;
}

/* ---- records ---- */

int job_store_get_record(struct job_txn *t, uint64_t id, enum kv_lock_mode lock,
                         struct job_record *out, struct err *err)
{
    struct buf value = {0};
    memset(out, 0, sizeof *out);
    int rc = job_store_fetch(t, (struct job_key){JOB_SECTION_UNFINISHED, id}, lock, &value, err);
    t->changes_job |= lock == KV_LOCK_UPDATE && value.len;
    if (!rc && !value.len)
        rc = job_store_get(t, (struct job_key){JOB_SECTION_FINISHED, id}, &value, err);
    if (!rc && value.len)
        rc = job_record_decode(buf_reader_of(value.data, value.len), out, err);
    buf_done(&value);
    return rc;
}

int job_store_put_record(struct job_txn *t, const struct job_record *record, struct err *err)
{
    struct job_key key = {record->finished_us ? JOB_SECTION_FINISHED : JOB_SECTION_UNFINISHED,
                          record->id};
    struct buf value = {0};
    job_record_encode(record, &value);
    int rc = job_store_put(t, key, &value, err);
    buf_done(&value);
    return rc;
}

int job_store_get_progress(struct job_txn *t, uint64_t id, struct job_progress *out,
                           struct err *err)
{
    struct buf value = {0};
    memset(out, 0, sizeof *out);
    int rc = job_store_get(t, (struct job_key){JOB_SECTION_PROGRESS, id}, &value, err);
    if (!rc && value.len)
        rc = job_progress_decode(buf_reader_of(value.data, value.len), out, err);
    buf_done(&value);
    return rc;
}

int job_store_put_progress(struct job_txn *t, uint64_t id, const struct job_progress *progress,
                           struct err *err)
{
    struct job_progress stamped = *progress;
    struct buf value = {0};
    stamped.updated_us = env_wall_us(t->node->env);
    job_progress_encode(&stamped, &value);
    int rc = job_store_put(t, (struct job_key){JOB_SECTION_PROGRESS, id}, &value, err);
    buf_done(&value);
    return rc;
}

int job_store_next_id(struct job_txn *t, uint64_t *id, struct err *err)
{
    struct job_key key = {JOB_SECTION_COUNTER};
    struct buf value = {0};
    int rc = job_store_fetch(t, key, KV_LOCK_UPDATE, &value, err);
    if (!rc) {
        struct buf_reader in = buf_reader_of(value.data, value.len);
        *id = buf_take_varint(&in) + 1;
        buf_reset(&value);
        buf_put_varint(&value, *id);
        rc = job_store_put(t, key, &value, err);
    }
    buf_done(&value);
    return rc;
}

static int delete_row(void *t, struct job_key key, struct buf_reader value, struct err *err)
{
    return job_store_put(t, key, NULL, err);
}

static int delete_old_job(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    struct job_txn *t = arg;
    struct job_record record;
    int rc = job_record_decode(value, &record, err);
    if (rc || record.finished_us + KEPT_US_MIN > env_wall_us(t->node->env))
        return rc;
    for (; !rc && key.section <= JOB_SECTION_RESULT; key.section++)
        rc = job_store_put(t, key, NULL, err);
    return rc;
}

int job_store_finish(struct job_txn *t, struct job_record *record, struct err *err)
{
    uint64_t id = record->id, kept = (uint64_t)OPTIMIZATION(finished_jobs);
    assert(job_has_outcome(record) && !record->finished_us);
    record->finished_us = env_wall_us(t->node->env);
    if (job_store_put_record(t, record, err) ||
        job_store_put(t, (struct job_key){JOB_SECTION_UNFINISHED, id}, NULL, err) ||
        job_store_put(t, (struct job_key){JOB_SECTION_ARGUMENTS, id}, NULL, err) ||
        job_store_put(t, (struct job_key){JOB_SECTION_SETTINGS, id}, NULL, err) ||
        job_store_scan(t, (struct job_key){JOB_SECTION_CHECKPOINT, id},
                       (struct job_key){JOB_SECTION_CHECKPOINT, id + 1}, delete_row, t, err))
        return err->code;
    if (id <= kept)
        return 0;
    return job_store_scan(t, (struct job_key){JOB_SECTION_FINISHED},
                          (struct job_key){JOB_SECTION_FINISHED, id - kept + 1}, delete_old_job, t,
                          err);
}

/* ---- reads with their own transaction ---- */

struct reading {
    struct job_key key;
    void *out;
};

static int read_value(struct job_txn *t, void *arg, struct err *err)
{
    struct reading *r = arg;
    return job_store_get(t, r->key, r->out, err);
}

int job_store_read(struct task *task, struct sql_node *node, struct job_key key, struct buf *value,
                   struct err *err)
{
    buf_reset(value);
    return job_store_run(task, node, read_value, &(struct reading){key, value}, err);
}

static int read_record(struct job_txn *t, void *arg, struct err *err)
{
    struct reading *r = arg;
    return job_store_get_record(t, r->key.id, KV_LOCK_NONE, r->out, err);
}

int job_store_read_record(struct task *task, struct sql_node *node, uint64_t id,
                          struct job_record *out, struct err *err)
{
    memset(out, 0, sizeof *out);
    if (job_store_run(task, node, read_record, &(struct reading){{.id = id}, out}, err))
        return err->code;
    return out->id ? 0
                   : err_set(err, ERR_UNDEFINED_OBJECT, "job %lld does not exist", (long long)id);
}

struct listing {
    job_record_fn *fn;
    void *arg;
    struct job_txn *t;
};

static int visit_record(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    struct listing *l = arg;
    struct job_record record;
    return job_record_decode(value, &record, err) ? err->code : l->fn(l->t, &record, l->arg, err);
}

static int list_unfinished(struct job_txn *t, void *arg, struct err *err)
{
    struct listing *l = arg;
    l->t = t;
    return job_store_scan(t, (struct job_key){JOB_SECTION_UNFINISHED},
                          (struct job_key){JOB_SECTION_FINISHED}, visit_record, l, err);
}

int job_store_each_unfinished(struct task *task, struct sql_node *node, job_record_fn *fn,
                              void *arg, struct err *err)
{
    return job_store_run(task, node, list_unfinished, &(struct listing){fn, arg}, err);
}
