/* prepared_replay.c: locks and writes the items of an image in batches. */
#include "server/backup/prepared_replay.h"

#include <stdlib.h>

#include "base/encoding/row_inherit.h"
#include "base/mem.h"
#include "server/backup/standby_rows.h"
#include "server/catalog/node_catalog.h"
#include "storage/kv_journal.h"
#include "storage/kv_schema.h"

enum { BATCH_KEYS = 256 };

struct replay {
    struct task *task;
    struct kv *kv;
    struct kv_txn *txn;
    const struct kv_schema *schema;
    struct buf_reader items; /* All items of the physical table. */
    struct bytes_view keys[BATCH_KEYS], new_keys[BATCH_KEYS];
    uint8_t results[BATCH_KEYS];
};

static int check_keys(const struct replay *r, struct err *err)
{
    struct buf_reader in = r->items;
    for (struct kv_prepared_item item; prepared_item_take(&in, &item); task_tick(r->task, 1)) {
        bool is_key = true;
        kv_schema_prefix_len(r->schema, r->schema->n_key, view_data(&item.key), item.key.len,
                             &is_key);
        if (!is_key)
            return err_set(err, ERR_DATA_CORRUPTED,
                           "a key does not match the definition of physical table %llu",
                           (unsigned long long)r->schema->id);
    }
    return 0;
}

/* A write may take a weaker lock than the transaction had, so all keys are locked first. */
static int lock_keys(struct replay *r, uint8_t mode, struct err *err)
{
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    for (struct buf_reader in = r->items; buf_reader_left(&in);) {
        struct kv_lock_request request = {
            .schema = r->schema, .read = &read, .mode = mode, .without_row = true, .keys = r->keys};
        for (struct kv_prepared_item item;
             request.n_rows < BATCH_KEYS && prepared_item_take(&in, &item); task_tick(r->task, 1))
            if (item.mode == mode)
                r->keys[request.n_rows++] = item.key;

        struct batch *changed = NULL;
        if (request.n_rows && kv_lock(r->task, r->txn, &request, r->results, &changed, err))
            return err->code;
        if (bug_if(changed, err))
            return err->code;
    }
    return 0;
}

static int delete_rows(struct replay *r, struct err *err)
{
    for (struct buf_reader in = r->items; buf_reader_left(&in);) {
        struct kv_write write = {.schema = r->schema,
                                 .op = KV_DELETE,
                                 .keys = r->keys,
                                 .moved_to = r->new_keys,
                                 .read_ts = HLC_MAX};
        for (struct kv_prepared_item item;
             write.n_rows < BATCH_KEYS && prepared_item_take(&in, &item); task_tick(r->task, 1)) {
            if (item.op != KV_PREPARED_DELETE)
                continue;
            r->keys[write.n_rows] = item.key;
            r->new_keys[write.n_rows++] = item.data;
        }
        if (kv_write(r->task, r->txn, &write, r->results, err))
            return err->code;
    }
    return 0;
}

static struct history_version version_of(const struct bytes_view *key, const uint8_t *row,
                                         size_t len)
{
    return (struct history_version){HISTORY_PUT, KV_STAGE_LOAD_TS, view_data(key),
                                    row,         key->len,         len};
}

/* ---- rows that inherit long values ---- */

static int fail_inheritance(const struct replay *r, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED,
                   "a row refers to a long value that physical table %llu does not have",
                   (unsigned long long)r->schema->id);
}

/* Appends the value that `stored` refers to. The committed row has it, because the transaction has
 * held that row's lock ever since it wrote the reference. */
static int append_inherited(const struct replay *r, const struct bytes_view *key,
                            uint32_t column_id, const struct datum *stored, struct buf *row,
                            struct err *err)
{
    struct row_reference reference;
    if (!row_reference_read(stored, &reference) || kv_schema_column(r->schema, column_id) < 0)
        return fail_inheritance(r, err);

    struct kv_span span = {.start = view_data(key), .start_len = key->len, .point = true};
    struct kv_scan_spec spec = {.schema = r->schema,
                                .column_ids = &column_id,
                                .n_columns = 1,
                                .spans = &span,
                                .n_spans = 1};
    struct kv_read read;
    struct kv_scan *scan;
    if (kv_read_latest(r->task, r->txn, &spec.schema, 1, &read, err) ||
        kv_scan_open(r->task, r->kv, r->txn, &read, &spec, &scan, err))
        return err->code;

    struct batch *batch = NULL;
    struct datum value = datum_null(PHYS_BYTES);
    int rc = kv_scan_next(r->task, scan, 1, &batch, err);
    if (batch && batch_count(batch)) {
        vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
        value = vec_datum(&batch->cols[0], batch_row(batch, 0));
    }
    if (!rc && !row_reference_matches(r->task, &reference, &value))
        rc = fail_inheritance(r, err);
    if (!rc)
        row_append(row, column_id, &value);

    if (batch)
        batch_destroy(batch);
    kv_scan_close(r->task, scan);
    return rc;
}

static int complete_row(const struct replay *r, const struct kv_prepared_item *item,
                        struct buf *row, struct err *err)
{
    struct row_parts parts = row_split(view_data(&item->data), item->data.len);
    struct row_reader reader;
    if (!row_reader_init(&reader, parts.body, parts.body_len))
        return fail_inheritance(r, err);

    uint32_t column_id;
    struct datum value;
    int found;
    row_begin(row);
    while ((found = row_next(&reader, &column_id, &value)) == 1) {
        if (!row_inherits_column(&parts, column_id))
            row_append(row, column_id, &value);
        else if (append_inherited(r, &item->key, column_id, &value, row, err))
            return err->code;
    }
    return found ? fail_inheritance(r, err) : 0;
}

/* Each such row is written on its own, because their values together may not fit into memory. The
 * leader makes references of them again. */
static int put_inheriting_row(const struct replay *r, const struct kv_prepared_item *item,
                              struct err *err)
{
    struct buf row = {.task = r->task}, bytes = {.task = r->task};
    int rc = complete_row(r, item, &row, err);
    if (!rc) {
        struct history_version v = version_of(&item->key, row.data, row.len);
        history_put(&bytes, &v);
        struct standby_rows rows = {r->schema, kv_schema_shard_of(r->schema, v.key, item->key.len),
                                    buf_reader_of(bytes.data, bytes.len)};
        rc = standby_rows_write(r->task, rows, r->txn, err);
    }
    buf_done(&row);
    buf_done(&bytes);
    return rc;
}

/* ---- all rows ---- */

static int put_rows(const struct replay *r, struct err *err)
{
    uint16_t shard_count = r->schema->n_shards;
    struct buf *versions = mem_zalloc(shard_count, sizeof *versions);
    struct buf_reader in = r->items;
    int rc = 0;
    for (struct kv_prepared_item item; !rc && prepared_item_take(&in, &item);
         task_tick(r->task, 10)) {
        if (item.op != KV_PREPARED_PUT)
            continue;
        if (row_inherits(view_data(&item.data), item.data.len)) {
            rc = put_inheriting_row(r, &item, err);
            continue;
        }

        struct history_version v = version_of(&item.key, view_data(&item.data), item.data.len);
        history_put(&versions[kv_schema_shard_of(r->schema, v.key, item.key.len)], &v);
    }

    for (uint16_t shard = 0; shard < shard_count; shard++) {
        struct standby_rows rows = {r->schema, shard,
                                    buf_reader_of(versions[shard].data, versions[shard].len)};
        if (!rc)
            rc = standby_rows_write(r->task, rows, r->txn, err);
        buf_done(&versions[shard]);
    }
    free(versions);
    return rc;
}

static int replay_part(struct replay *r, struct err *err)
{
    if (check_keys(r, err))
        return err->code;
    for (int mode = KV_LOCK_KEY_SHARE; mode <= KV_LOCK_UPDATE; mode++)
        if (lock_keys(r, (uint8_t)mode, err))
            return err->code;
    return delete_rows(r, err) ? (int)err->code : put_rows(r, err);
}

int prepared_replay(struct task *task, struct sql_node *node, struct buf_reader body,
                    struct kv_txn *txn, struct err *err)
{
    struct prepared_body decoded;
    if (prepared_body_decode(body, &decoded, err))
        return err->code;

    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct replay *r = mem_zalloc(1, sizeof *r);
    r->task = task;
    r->kv = node->kv;
    r->txn = txn;
    int rc = 0;
    for (struct prepared_part part; !rc && prepared_part_take(&decoded.parts, &part);) {
        /* Only an index that is dropped concurrently can go while a transaction uses it. */
        const struct cat_object *table = catalog_find(catalog, part.table_oid);
        r->schema = prepared_part_schema(&part, table);
        r->items = part.items;
        if (r->schema)
            rc = replay_part(r, err);
        else if (!table || !part.index_oid)
            rc = err_set(err, ERR_UNDEFINED_TABLE, "relation with OID %u does not exist",
                         part.table_oid);
    }
    free(r);
    catalog_unref(catalog);

    for (struct buf_reader record; !rc && prepared_record_take(&decoded.records, &record);)
        rc = kv_journal_append(task, txn, decoded.scope, record.at,
                               (uint32_t)buf_reader_left(&record), err);
    return rc;
}
