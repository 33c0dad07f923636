/* txn_inherit.c: shortens written rows, and completes them for their readers. */
#include "storage/txn/leader/txn_inherit.h"

#include "base/config/optimization.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/place.h"

/* Bulk loads write and remove rows without row locks. */
static bool is_being_loaded(const struct txn_group *g, uint64_t storage)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(g->group, key, txn_key_storage(key, 'B', storage), &value, &len);
}

int txn_inherit_shorten(struct task *task, struct txn_group *g, const struct txn_item *row,
                        struct buf *out, struct err *err)
{
    struct lsm *lsm = group_tablet(g->group, row->storage, row->shard);
    bool is_user_table =
        lsm && lsm_schema(lsm)->home == row->storage && row->storage >= PLACE_SYSTEM_STORAGES;
    if (!is_user_table || store_level(g->kv->store) < KV_LEVEL_LIVE_DATA ||
        is_being_loaded(g, row->storage))
        return 0;
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct lsm_inherit version = {snapshot, row->key, row->key_len, HLC_MAX, NULL};
    int code = lsm_inherit_shorten(task, &version, row->data, row->data_len, out, err);
    lsm_snapshot_release(snapshot);
    return code;
}

bool txn_inherit_is_preferred(const struct buf_reader *rows, uint64_t count)
{
    return buf_reader_left(rows) / count >= (uint64_t)OPTIMIZATION(inheriting_request_row_bytes);
}

void txn_inherit_reader_init(struct txn_inherit_reader *reader, struct txn_group *g,
                             const struct kv_schema *schema, uint16_t shard)
{
    struct lsm *lsm = group_tablet(g->group, schema->id, shard);
    *reader = (struct txn_inherit_reader){.snapshot = lsm ? lsm_snapshot_take(lsm) : NULL,
                                          .schema = schema};
}

void txn_inherit_reader_done(struct txn_inherit_reader *reader)
{
    lsm_snapshot_release(reader->snapshot);
    buf_done(&reader->row);
}

int txn_inherit_expand(struct task *task, struct txn_inherit_reader *reader, const uint8_t *key,
                       uint32_t key_len, const uint8_t **row, uint32_t *len, struct err *err)
{
    struct lsm_inherit version = {reader->snapshot, key, key_len, HLC_MAX, NULL};
    buf_reset(&reader->row);
    reader->row.task = task;
    if (bug_if(!reader->snapshot, err) ||
        lsm_inherit_expand(task, &version, row_split(*row, *len), reader->schema, reader->wanted,
                           &reader->row, err))
        return err->code;
    *row = reader->row.data;
    *len = (uint32_t)reader->row.len;
    return 0;
}
