/* prepared_replay.c: locks and writes the items of an image in batches. */
#include "server/backup/prepared_replay.h"

#include <stdlib.h>

#include "base/mem.h"
#include "server/backup/standby_rows.h"
#include "server/catalog/node_catalog.h"
#include "storage/kv_journal.h"
#include "storage/kv_schema.h"

enum { BATCH_KEYS = 256 };

struct replay {
    struct task *task;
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

static int put_rows(const struct replay *r, struct err *err)
{
    uint16_t shard_count = r->schema->n_shards;
    struct buf *versions = mem_zalloc(shard_count, sizeof *versions);
    struct buf_reader in = r->items;
    for (struct kv_prepared_item item; prepared_item_take(&in, &item); task_tick(r->task, 10)) {
        if (item.op != KV_PREPARED_PUT)
            continue;
        struct history_version v = {.kind = HISTORY_PUT,
                                    .ts = KV_STAGE_LOAD_TS,
                                    .key = view_data(&item.key),
                                    .key_len = item.key.len,
                                    .row = view_data(&item.data),
                                    .row_len = item.data.len};
        history_put(&versions[kv_schema_shard_of(r->schema, v.key, item.key.len)], &v);
    }

    int rc = 0;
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
