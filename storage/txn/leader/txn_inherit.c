/* txn_inherit.c: shortens written rows, and completes them for their readers. */
#include "storage/txn/leader/txn_inherit.h"

#include "base/config/optimization.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/tablet/place.h"

bool txn_inherit_is_allowed(const struct txn_group *g, const struct lsm *lsm)
{
    const struct kv_schema *schema = lsm ? lsm_schema(lsm) : NULL;
    bool is_user_table =
        schema && schema->home == schema->id && schema->id >= PLACE_SYSTEM_STORAGES;

    /* Bulk loads write and remove rows without row locks. */
    return is_user_table && !txn_state_bulk(g->group, schema->id, NULL);
}

int txn_inherit_shorten(struct task *task, struct txn_group *g, const struct txn_item *row,
                        struct buf *out, struct err *err)
{
    struct lsm *lsm = group_tablet(g->group, row->storage, row->shard);
    if (!txn_inherit_is_allowed(g, lsm))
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

void txn_inherit_reader_follow(struct txn_inherit_reader *reader, const struct lsm_scan *scan)
{
    lsm_snapshot_release(reader->snapshot);
    reader->snapshot = NULL;
    reader->scan = scan;
}

void txn_inherit_reader_done(struct txn_inherit_reader *reader)
{
    lsm_snapshot_release(reader->snapshot);
    buf_done(&reader->row);
}

int txn_inherit_expand(struct task *task, struct txn_inherit_reader *reader, const uint8_t *key,
                       uint32_t key_len, const uint8_t **row, uint32_t *len, struct err *err)
{
    if (bug_if(!reader->snapshot && !reader->scan, err))
        return err->code;
    struct lsm_snapshot *pinned = reader->scan ? lsm_scan_snapshot(reader->scan) : NULL;
    struct lsm_inherit version = {pinned ? pinned : reader->snapshot, key, key_len, HLC_MAX, NULL};
    buf_reset(&reader->row);
    reader->row.task = task;
    int code = lsm_inherit_expand(task, &version, row_split(*row, *len), reader->schema,
                                  reader->wanted, &reader->row, err);
    lsm_snapshot_release(pinned);
    if (code)
        return code;
    *row = reader->row.data;
    *len = (uint32_t)reader->row.len;
    return 0;
}
