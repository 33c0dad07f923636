/* txn_unread.c: finds the current version of a written row, and takes its values or references. */
#include "storage/txn/leader/txn_unread.h"

#include "storage/lsm/lsm_unread.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_inherit.h"

uint64_t txn_unread_columns(const struct txn_call *call)
{
    size_t tail = call->flags & TXN_CALL_SKIPS_REWRITTEN ? 12 : 8;
    if (call->op != TXN_OP_LOCK || !(call->flags & TXN_CALL_UNREAD_COLUMNS) ||
        call->body_len < tail)
        return 0;
    return load_le64(call->body + call->body_len - tail);
}

static int read_committed(struct task *task, struct txn_group *g, const struct txn_item *row,
                          struct buf *current, struct err *err)
{
    struct lsm *lsm = group_tablet(g->group, row->storage, row->shard);
    struct row_parts parts = row_split(row->data, row->data_len);
    struct lsm_unread request = {row->key, row->key_len, 0, txn_inherit_is_allowed(g, lsm)};
    struct lsm_version_info info = {0};
    for (size_t i = 0; request.wants_references && i < parts.count; i++)
        request.columns |= row_column_bit(load_le32(parts.ids + 4 * i));
    int code = lsm ? lsm_unread_get(task, lsm, &request, &info, current, err) : 0;
    if (info.deleted)
        buf_reset(current);
    return code;
}

/* A row in the spill tablet is newer than one in the ingest tablet. */
static int read_spilled(struct task *task, struct txn_group *g, const struct txn_call *call,
                        const struct txn_item *row, struct buf *current, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct lsm *spill = group_tablet(g->group, txn->spill, 0);
    struct lsm *ingest = txn_find_ingest_tablet(g, txn, row->storage, row->shard);
    struct txn_spill_read read = {UINT32_MAX, call->n_void, call->voided};
    struct kv_span point = {.start = row->key, .start_len = row->key_len, .point = true};
    struct lsm_scan_spec spec = {.spans = &point, .n_spans = 1};
    struct txn_spill_scan *scans[2] = {0};
    const struct txn_spill_found *found = NULL;
    struct arena arena;
    int code = 0;
    arena_init(&arena, NULL);
    if (spill)
        code = txn_spill_scan_open(task, lsm_snapshot_take(spill), txn->spill, row->storage,
                                   row->shard, &point, 1, false, &read, &scans[0], err);
    if (ingest && !code) {
        spec.schema = kv_schema_copy(lsm_schema(ingest), &arena);
        code = txn_spill_annex_open(task, lsm_snapshot_take(ingest), row->storage, row->shard,
                                    &spec, &read, &scans[1], err);
    }
    for (size_t i = 0; i < 2 && !code && !found; i++)
        code = scans[i] ? txn_spill_scan_at(task, scans[i], &found, err) : 0;
    if (!code && found && found->op == LOCK_OP_PUT)
        buf_put(current, found->data, found->data_len);
    for (size_t i = 0; i < 2; i++)
        if (scans[i])
            txn_spill_scan_close(scans[i]);
    arena_done(&arena);
    return code;
}

static int read_own(struct task *task, struct txn_group *g, const struct txn_call *call,
                    const struct txn_item *row, struct buf *current, struct err *err)
{
    const struct lock_row *lock =
        lock_table_find(&g->locks, row->storage, row->shard, row->key, row->key_len);
    const struct lock_value *value = NULL;
    if (lock && lock->writer == lock_table_txn(&g->locks, &call->txn))
        value = lock_value_seen(lock, UINT32_MAX, call->voided, call->n_void);
    if (!value)
        return read_spilled(task, g, call, row, current, err);
    if (value->op == LOCK_OP_PUT)
        buf_put(current, value->data, value->len);
    return 0;
}

/* Appends `written` to `out`, but takes the columns that `kept` lists from `current`. Returns false
 * if a row is malformed. */
static bool merge_rows(struct task *task, const struct row_parts *kept, struct row_parts written,
                       struct row_parts current, struct buf *out)
{
    struct buf ids = {0}, body = {.task = task};
    struct row_reader reader;
    struct datum value;
    uint32_t id;
    int got = row_reader_init(&reader, written.body, written.body_len) ? 1 : -1;
    row_begin(&body);
    while (got >= 0 && (got = row_next(&reader, &id, &value)) > 0) {
        bool is_kept = row_inherits_column(kept, id);
        if (is_kept && (got = row_find(current.body, current.body_len, id, &value)) <= 0)
            continue; /* The column was added later, and both versions read its default. */
        if (row_inherits_column(is_kept ? &current : &written, id))
            buf_put_le32(&ids, id);
        row_append(&body, id, &value);
    }
    if (ids.len)
        row_join(&(struct row_parts){ids.data, (uint32_t)(ids.len / 4), body.data, body.len}, out);
    else
        buf_put(out, body.data, body.len);
    buf_done(&ids);
    buf_done(&body);
    return got == 0;
}

int txn_unread_complete(struct task *task, struct txn_group *g, const struct txn_call *call,
                        const struct txn_item *row, bool is_own, struct buf *out, struct err *err)
{
    if (!row_inherits(row->data, row->data_len))
        return txn_inherit_shorten(task, g, row, out, err);
    struct row_parts kept = row_split(row->data, row->data_len);
    struct buf current = {0}, shortened = {0};
    struct txn_item plain = *row;
    plain.data = kept.body;
    plain.data_len = (uint32_t)kept.body_len;
    int code = is_own ? read_own(task, g, call, row, &current, err)
                      : read_committed(task, g, row, &current, err);
    if (!code)
        code = txn_inherit_shorten(task, g, &plain, &shortened, err);
    struct row_parts written = shortened.len ? row_split(shortened.data, shortened.len)
                                             : row_split(kept.body, kept.body_len);
    if (!code && (!current.len ||
                  !merge_rows(task, &kept, written, row_split(current.data, current.len), out)))
        code = err_set(err, ERR_INTERNAL_ERROR,
                       "an updated row of physical table %llu is missing or malformed",
                       (unsigned long long)row->storage);
    buf_done(&current);
    buf_done(&shortened);
    return code;
}
