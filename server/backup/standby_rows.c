/* standby_rows.c: decodes row versions in batches, and writes them. */
#include "server/backup/standby_rows.h"

#include "base/encoding/row.h"
#include "base/runtime/task.h"
#include "storage/kv_schema.h"

enum { VALUES_AT_ONCE = 65536 };

struct decoded {
    struct history_version *puts, *deletes;
    uint32_t put_count, delete_count, capacity;
    struct vec *columns; /* The values of `puts`, as in a struct kv_write. */
    struct row_columns values;
};

static void prepare_batch(const struct standby_rows *rows, struct arena *arena, struct decoded *out)
{
    enum { VERSION_BYTES_MIN = 12 };
    const struct kv_schema *schema = rows->schema;
    size_t count = 1 + VALUES_AT_ONCE / (schema->n_columns + 1u);
    size_t count_max = 1 + buf_reader_left(&rows->versions) / VERSION_BYTES_MIN;
    count = count < BATCH_ROWS ? count : BATCH_ROWS;
    *out = (struct decoded){.capacity = (uint32_t)(count < count_max ? count : count_max)};
    out->puts = arena_alloc(arena, out->capacity * sizeof *out->puts);
    out->deletes = arena_alloc(arena, out->capacity * sizeof *out->deletes);
    out->columns = arena_array(arena, struct vec, schema->n_columns);
    out->values.items = arena_array(arena, struct row_column, schema->n_columns);
    for (uint32_t c = 0; c < schema->n_columns; c++) {
        if (kv_schema_is_key(schema, c))
            continue;
        struct vec *column = &out->columns[out->values.n];
        vec_alloc(column, schema->columns[c].kind, out->capacity, arena);
        column->dec_scale = schema->columns[c].dec_scale;
        out->values.items[out->values.n++] =
            (struct row_column){schema->columns[c].id, column, column, &schema->columns[c].absent};
    }
    row_columns_sort(&out->values);
}

/* A row can have columns that were dropped before the end of the step, or added after it. They are
 * removed, because ADD COLUMN may use their IDs again after a promotion. */
static bool decode_row(struct task *task, struct decoded *batch, struct history_version *v,
                       struct arena *arena)
{
    if (row_decode_whole(&batch->values, batch->put_count, v->row, v->row_len, arena))
        return true;
    if (!row_decode(&batch->values, batch->put_count, v->row, v->row_len, arena))
        return false;
    struct buf bytes = {.task = task};
    row_encode(&batch->values, batch->put_count, &bytes);
    v->row = arena_memdup(arena, bytes.data, bytes.len);
    v->row_len = bytes.len;
    buf_done(&bytes);
    return true;
}

static bool is_key_of_shard(const struct standby_rows *rows, const struct history_version *v)
{
    bool is_key = true;
    uint32_t len = (uint32_t)v->key_len;
    return kv_schema_prefix_len(rows->schema, rows->schema->n_key, v->key, len, &is_key) == len &&
           is_key && kv_schema_shard_of(rows->schema, v->key, len) == rows->shard;
}

static int take_batch(struct task *task, struct standby_rows *rows, struct arena *arena,
                      struct decoded *out, struct err *err)
{
    struct history_version v;
    bool is_valid = true;
    prepare_batch(rows, arena, out);
    while (is_valid && out->put_count + out->delete_count < out->capacity &&
           history_take(&rows->versions, &v)) {
        is_valid = is_key_of_shard(rows, &v) &&
                   (v.kind == HISTORY_DELETE ||
                    (v.kind == HISTORY_PUT && decode_row(task, out, &v, arena)));
        if (v.kind == HISTORY_PUT)
            out->puts[out->put_count++] = v;
        else
            out->deletes[out->delete_count++] = v;
        task_tick(task, rows->schema->n_columns);
    }
    for (uint32_t c = 0; c < out->values.n; c++)
        out->columns[c].n = out->put_count;
    if (is_valid && !rows->versions.bad)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED,
                   "rows in the archive do not match the definition of physical table %llu",
                   (unsigned long long)rows->schema->id);
}

static int write_versions(struct task *task, struct kv_txn *txn, struct kv_write write,
                          const struct history_version *versions, struct arena *arena,
                          struct err *err)
{
    struct bytes_view *keys = arena_array(arena, struct bytes_view, write.n_rows + 1);
    for (uint32_t i = 0; i < write.n_rows; i++)
        keys[i] = view_of(versions[i].key, (uint32_t)versions[i].key_len);
    write.keys = keys;
    write.read_ts = HLC_MAX;
    return kv_write(task, txn, &write, arena_alloc(arena, write.n_rows + 1), err);
}

static int write_batch(struct task *task, struct standby_rows *rows, struct kv_txn *txn,
                       struct arena *arena, struct err *err)
{
    struct decoded batch;
    if (take_batch(task, rows, arena, &batch, err))
        return err->code;
    struct kv_write puts = {
        .schema = rows->schema, .op = KV_PUT, .n_rows = batch.put_count, .columns = batch.columns};
    struct kv_write deletes = {
        .schema = rows->schema, .op = KV_DELETE, .n_rows = batch.delete_count};
    int rc = write_versions(task, txn, puts, batch.puts, arena, err);
    return rc ? rc : write_versions(task, txn, deletes, batch.deletes, arena, err);
}

int standby_rows_write(struct task *task, struct standby_rows rows, struct kv_txn *txn,
                       struct err *err)
{
    int rc = 0;
    while (!rc && buf_reader_left(&rows.versions)) {
        struct arena arena;
        arena_init(&arena, rows.account);
        rc = write_batch(task, &rows, txn, &arena, err);
        arena_done(&arena);
    }
    return rc;
}

int standby_rows_stage(struct task *task, struct standby_rows rows, struct kv_stage_writer *writer,
                       hlc_time ts, struct err *err)
{
    int rc = 0;
    while (!rc && buf_reader_left(&rows.versions)) {
        struct arena arena;
        struct decoded batch;
        arena_init(&arena, rows.account);
        rc = take_batch(task, &rows, &arena, &batch, err);
        for (uint32_t i = 0; !rc && i < batch.put_count + batch.delete_count; i++) {
            struct history_version *v =
                i < batch.put_count ? &batch.puts[i] : &batch.deletes[i - batch.put_count];
            v->ts = ts;
            rc = kv_stage_writer_put(task, writer, rows.shard, v, err);
        }
        arena_done(&arena);
    }
    return rc;
}
