/* row_update.c: reads, locks and writes a single row of a catalog table. */
#include "server/sequence/row_update.h"

#include "base/encoding/key.h"
#include "base/runtime/task.h"
#include "server/catalog/catalog_store.h"
#include "server/catalog/session_catalog.h"

void row_update_key(const struct row_update *u, struct buf *out)
{
    for (uint32_t i = 0; i < u->n_key; i++)
        key_append(out, &(struct key_part){.kind = u->key[i].kind, .dec_scale = -1}, &u->key[i]);
}

static int read_row(struct task *task, struct row_update *u, const struct kv_read *read,
                    enum kv_lock_mode lock, struct datum *values, struct err *err)
{
    struct buf key = {0};
    row_update_key(u, &key);
    struct kv_span span = {.start = key.data, .start_len = (uint32_t)key.len, .point = true};
    struct kv_scan_spec spec = {.schema = catalog_storage_schema(u->storage),
                                .column_ids = u->column_ids,
                                .n_columns = (uint16_t)u->n_columns,
                                .spans = &span,
                                .n_spans = 1,
                                .lock = lock};
    struct kv_scan *scan;
    int rc = kv_scan_open(task, u->node->kv, u->txn, read, &spec, &scan, err);
    if (!rc) {
        struct batch *batch;
        rc = kv_scan_next(task, scan, 1, &batch, err);
        if (!rc && batch && batch_count(batch)) {
            u->found = true;
            for (uint32_t c = 0; c < u->n_columns; c++) {
                vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
                values[c] = vec_datum(&batch->cols[c], batch_row(batch, 0));
            }
        }
        if (!rc)
            batch_destroy(batch);
        kv_scan_close(task, scan);
    }
    buf_done(&key);
    return rc;
}

static int begin_within(struct task *task, struct row_update *u, struct datum *values, bool *found,
                        struct err *err)
{
    struct buf key = {0};
    struct kv_read read;
    row_update_key(u, &key);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    u->txn = u->within;
    u->found = false;
    int rc = catalog_store_lock_row(task, u->txn, u->storage, &view, &read, found, err);
    if (*found)
        rc = read_row(task, u, &read, KV_LOCK_NONE, values, err);
    buf_done(&key);
    return rc;
}

enum { LOCKED_RETRY_NS = 2000000 };

int row_update_begin(struct task *task, struct row_update *u, struct datum *values, bool *found,
                     struct err *err)
{
    if (u->memory) {
        *found = u->memory->found;
        memcpy(values, u->memory->columns, u->n_columns * sizeof *values);
        return 0;
    }
    if (u->within)
        return begin_within(task, u, values, found, err);
    const struct kv_schema *schema = catalog_storage_schema(u->storage);
    for (;;) {
        struct kv_read read;
        u->found = false;
        u->txn = kv_txn_begin(u->node->kv, &u->options);
        int rc = kv_stmt_begin(task, u->txn, &schema, 1, NULL, &read, err);
        if (!rc)
            rc = read_row(task, u, &read, u->looks ? KV_LOCK_NONE : KV_LOCK_UPDATE, values, err);
        if (!rc) {
            *found = u->found;
            return 0;
        }
        enum kv_retry retry = kv_txn_retry(u->txn);
        kv_abort(task, u->txn);
        u->txn = NULL;
        if (retry == KV_RETRY_NONE || rc == ERR_DEADLOCK_DETECTED)
            return rc;
        /* A table lock rejects the request without waiting. Sleep before retrying, because the
         * lock's holder may need this core. */
        rc =
            retry == KV_RETRY_GATE ? task_sleep(task, LOCKED_RETRY_NS, err) : task_check(task, err);
        if (rc)
            return rc;
    }
}

void row_update_cancel(struct task *task, struct row_update *u)
{
    if (!u->within && !u->memory)
        kv_abort(task, u->txn);
    u->txn = NULL;
}

int row_update_end(struct task *task, struct row_update *u, const struct datum *values, bool *again,
                   struct err *err)
{
    *again = false;
    if (u->memory) {
        u->memory->found = values != NULL;
        if (values)
            memcpy(u->memory->columns, values, u->n_columns * sizeof *values);
        return 0;
    }
    struct buf key = {0};
    row_update_key(u, &key);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    struct arena arena;
    arena_init(&arena, NULL);
    struct vec columns[2];
    for (uint32_t c = 0; values && c < u->n_columns; c++)
        vec_const(&columns[c], &values[c], 1, &arena);
    struct kv_write write = {.schema = catalog_storage_schema(u->storage),
                             .op = !values    ? KV_DELETE
                                   : u->found ? KV_PUT
                                              : KV_INSERT,
                             .n_rows = 1,
                             .keys = &view,
                             .columns = values ? columns : NULL,
                             .read_ts = u->within ? HLC_MAX : 0};
    uint8_t result = KV_ROW_OK;
    int rc = kv_write(task, u->txn, &write, &result, err);
    if (u->within) {
        *again = !rc && result == KV_ROW_EXISTS;
    } else if (rc || result == KV_ROW_EXISTS) {
        *again = !rc || kv_txn_retry(u->txn) != KV_RETRY_NONE;
        kv_abort(task, u->txn);
        rc = *again ? 0 : rc;
    } else {
        rc = kv_commit(task, u->txn, NULL, err);
        /* The transaction certainly did not commit, so a retry is safe. */
        if (rc == ERR_SERIALIZATION_FAILURE) {
            *again = true;
            rc = 0;
        }
    }
    u->txn = NULL;
    arena_done(&arena);
    buf_done(&key);
    return rc;
}
