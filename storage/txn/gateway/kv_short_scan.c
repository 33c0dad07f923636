/* kv_short_scan.c: reads a whole scan at a snapshot that the leaders validate. */
#include "storage/txn/gateway/kv_short_scan.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_members.h"

/* A scan checks the locks of its own table, but not those of a parent or a pruned partition. */
static bool checks_all_table_locks(const struct kv_scan *scan)
{
    const struct buf *tables = &scan->txn->statement.tables;
    struct buf_reader in = buf_reader_of(tables->data, tables->len);
    storage_id table = buf_take_varint(&in);
    uint8_t mode = buf_take_u8(&in);
    return table == scan->spec->schema->home && mode == KV_ACCESS_SHARE && !buf_reader_left(&in);
}

bool kv_short_scan_applies(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    bool is_plain_read = !spec->with_key && !spec->lock && !spec->limit_hint;
    if (!is_plain_read || scan->n_streams < 2 || scan->begun)
        return false;

    /* The leaders validate the snapshot for nothing but these spans. */
    const struct kv_txn *txn = scan->txn;
    if (!kv_scan_covers_statement(scan) || !checks_all_table_locks(scan))
        return false;
    if (kv_statement_has_moved(txn))
        return false;

    struct kv_open_request request = kv_snapshot_request_for(scan);
    bool is_remote = false;
    for (uint32_t i = 0; i < request.n_groups; i++)
        is_remote |= kv_group_is_remote(scan->kv, request.groups[i]);

    /* A closed snapshot also takes one round trip, and no rows have to be sent (F10). */
    struct table_list tables;
    bool saves_trip = spec->is_short && is_remote && !kv_follower_may_close(txn, &request, &tables);
    return OPTIMIZATION_CHOOSES(validated_scans, saves_trip);
}

/* Opens all streams at once, because each delay lets more commits pass the snapshot. */
static int open_streams(struct task *task, struct kv_scan *scan, uint32_t rows_max, struct err *err)
{
    kv_streams_start(task, scan, rows_max);

    int code = 0;
    for (uint32_t i = 0; i < scan->n_streams && !code; i++)
        code = kv_stream_open(task, &scan->streams[i], err);
    return code;
}

/* Fills scan->ready, and sets *is_complete if that has all rows. */
static int read_rows(struct task *task, struct kv_scan *scan, bool *is_complete, struct err *err)
{
    uint32_t rows_max = (uint32_t)OPTIMIZATION(validated_scan_rows);
    uint64_t bytes_max = (uint64_t)OPTIMIZATION(validated_scan_bytes);
    int code = open_streams(task, scan, rows_max, err);
    if (code)
        return code;

    struct kv_ready_batch **tail = &scan->ready;
    uint64_t bytes = 0;
    for (uint32_t rows = 0; rows < rows_max && bytes < bytes_max;) {
        struct batch *batch = NULL;
        code = kv_scan_next(task, scan, rows_max - rows, &batch, err);
        if (code || !batch) {
            *is_complete = !code;
            return code;
        }

        *tail = arena_new(&scan->arena, struct kv_ready_batch);
        (*tail)->batch = batch;
        tail = &(*tail)->next;
        rows += batch_count(batch);
        bytes += kv_scan_flatten_batch(batch);
    }
    return 0;
}

int kv_short_scan_read(struct task *task, struct kv_scan *scan, struct err *err)
{
    struct kv_txn *txn = scan->txn;
    const struct kv_read *provisional = scan->deferred_read;
    assert(provisional == txn->reads.deferred && !scan->read.n_opened);

    /* A stream whose keys have moved must not acquire another snapshot in the meantime. */
    bool is_complete = false;
    scan->deferred_read = NULL;
    scan->read.uncertain_limit = HLC_MAX;
    int code = read_rows(task, scan, &is_complete, err);
    scan->read.uncertain_limit = provisional->uncertain_limit;
    scan->deferred_read = provisional;

    if (is_complete && kv_scan_covers_statement(scan)) {
        kv_txn_set_snapshot(txn, scan->read.read_ts, KV_EVERY_GROUP, 1);
        scan->is_read_ahead = true;
        return 0;
    }

    /* The snapshot is too old if this node's clock is behind a leader's garbage collection. */
    bool is_refused = txn->retry == KV_RETRY_STATEMENT || code == ERR_SNAPSHOT_TOO_OLD;
    if (code && !is_refused)
        return code;

    err_clear(err);
    txn->retry = KV_RETRY_NONE;
    kv_scan_rewind(task, scan);
    return 0;
}
