/* kv_first_scan.c: sends a scan request that also acquires the snapshot or locks the rows, and
 * keeps the results of those locks for kv_lock. */
#include "storage/txn/gateway/kv_first_scan.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_lock_ahead.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/gateway/kv_short_scan.h"
#include "storage/txn/leader/serve/txn_first_scan.h"

static bool has_one_remote_leaf(const struct kv_scan *scan)
{
    const struct kv_stream *leaf = kv_scan_first_leaf(scan);
    return leaf && !kv_scan_next_leaf(leaf) && !kv_is_temp(scan->spec->schema->id) &&
           kv_group_is_remote(scan->kv, leaf->group);
}

/* Replaces the scan's provisional snapshot with the one that the statement has acquired. */
static void take_snapshot(struct kv_scan *scan)
{
    kv_read_share(&scan->read, scan->deferred_read);
    scan->deferred_read = NULL;
}

static int acquire_with_read_index(struct task *task, struct kv_scan *scan,
                                   const struct table_list *tables, struct err *err)
{
    struct kv_open_request request = {&kv_scan_first_leaf(scan)->group, 1, .begins_statement = true,
                                      .closed_tables = tables};
    int code = kv_txn_open_groups(task, scan->txn, &request, err);
    if (code)
        return code;

    kv_snapshot_publish(scan->txn, scan);
    take_snapshot(scan);
    return 0;
}

int kv_first_scan_prepare(struct task *task, struct kv_scan *scan, struct err *err)
{
    bool is_one_remote = has_one_remote_leaf(scan);
    if (is_one_remote && kv_follower_take_shard_lease(task, scan)) {
        take_snapshot(scan);
        return 0;
    }

    /* A lease shows that its table is not locked, and other groups check that when they scan. */
    struct kv_txn *txn = scan->txn;
    if (!kv_scan_covers_statement(scan) && kv_scan_take_leases(scan)) {
        kv_txn_mark_partial(txn);
        kv_snapshot_publish(txn, NULL);
        take_snapshot(scan);
        return 0;
    }

    struct table_list tables;
    if (is_one_remote && kv_follower_expects_more_scans(scan, &tables))
        return acquire_with_read_index(task, scan, &tables, err);

    /* A single leader can choose the snapshot while it serves the scan. */
    if (is_one_remote && OPTIMIZATION(snapshot_with_first_request)) {
        kv_scan_first_leaf(scan)->is_combined = true;
        return 0;
    }

    /* Several leaders can validate the provisional snapshot for a few rows. */
    if (kv_short_scan_applies(scan) && kv_short_scan_read(task, scan, err))
        return err->code;
    if (scan->is_read_ahead) {
        kv_snapshot_publish(txn, scan);
        take_snapshot(scan);
        return 0;
    }

    /* Otherwise the groups of the scan must agree on it beforehand. */
    int code = kv_snapshot_acquire_for(task, scan, err);
    if (!code)
        take_snapshot(scan);
    return code;
}

void kv_scan_lock_ahead(struct kv_scan *scan, enum kv_lock_mode mode, enum kv_wait wait)
{
    assert(scan->txn && !scan->begun && !scan->spec->lock && mode != KV_LOCK_NONE);

    /* Above READ COMMITTED, a KEY SHARE lock is requested with another isolation level than the
     * scan's, because a change of other columns is no conflict. */
    bool needs_own_request = mode == KV_LOCK_KEY_SHARE && scan->read.isolation != KV_READ_COMMITTED;
    if (needs_own_request || !has_one_remote_leaf(scan) || scan->streams->pieces)
        return;
    if (!OPTIMIZATION(locking_scan))
        return;

    scan->lock_ahead_mode = (uint8_t)mode;
    scan->lock_ahead_wait = (uint8_t)wait;
    scan->streams[0].is_combined = true;
}

static void encode_request(const struct kv_stream *s, bool acquires, uint32_t rows_max,
                           struct buf *body)
{
    const struct kv_scan *scan = s->scan;
    struct txn_first_scan_head head = {
        .acquires = acquires,
        .tables = acquires ? scan->txn->statement.tables.data : NULL,
        .tables_len = acquires ? scan->txn->statement.tables.len : 0,
        .mode = scan->lock_ahead_mode,
        /* NOWAIT is left to kv_lock, whose caller knows how to report the error. */
        .wait = scan->lock_ahead_wait == KV_WAIT ? KV_WAIT : KV_SKIP_LOCKED,
    };
    txn_first_scan_head_encode(&head, body);

    struct kv_read read = kv_stream_read(s);
    txn_scan_request_encode(&read, &s->spec, rows_max, body);
}

/* Logs the locks of the response as those of a separate lock request. */
static void log_locks(const struct kv_stream *s, uint16_t flags, const struct buf *response)
{
    const struct kv_scan *scan = s->scan;
    struct txn_first_scan_answer answer;
    if (!txn_first_scan_answer_decode(response->data, response->len, &answer) || !answer.keys_len)
        return;

    struct buf_reader keys = buf_reader_of(answer.keys, answer.keys_len);
    uint64_t key_count = 0;
    for (size_t len; buf_reader_left(&keys) && !keys.bad; key_count++) {
        (void)buf_take_varint(&keys);
        (void)buf_take_sized(&keys, &len);
    }

    struct buf body = {0};
    kv_lock_put_header(&body, scan->spec->schema, scan->lock_ahead_mode, KV_WAIT, key_count);
    buf_put(&body, answer.keys, answer.keys_len);

    struct txn_call lock = {.op = TXN_OP_LOCK,
                            .flags = flags,
                            .seq = scan->txn->seq,
                            .body = body.data,
                            .body_len = body.len};
    lock_log_add_request(kv_txn_part(scan->txn, s->group)->log, &lock,
                         buf_reader_of(answer.results, answer.results_len));
    buf_done(&body);
}

static int send_request(struct task *task, const struct kv_stream *s, const struct buf *body,
                        struct txn_result *result, struct err *err)
{
    const struct kv_scan *scan = s->scan;
    struct kv_txn *txn = scan->txn;
    uint16_t below = kv_txn_precedes_commits(txn) ? TXN_CALL_BELOW_COMMITS : 0;
    if (scan->lock_ahead_mode) {
        const struct kv_schema *table = scan->spec->schema;
        if (scan->spec->n_spans != 1 || !scan->spec->spans->point)
            kv_expect_further_waits(txn);

        uint16_t flags = kv_lock_flags(txn, &scan->read, s->group, table, scan->lock_ahead_mode);
        int code =
            kv_txn_request(task, txn, kv_txn_part(txn, s->group), TXN_OP_FIRST_SCAN,
                           flags | below | TXN_CALL_SAME_ROW, body, &scan->read, result, err);
        /* If the scan has locked no row, kv_lock sends its own request before any write. */
        if (code || result->status == TXN_MOVED)
            return code;
        kv_note_lock(txn, s->group, table, scan->lock_ahead_mode, flags);
        log_locks(s, flags, &result->body);
        return 0;
    }

    /* A scan without locks does not make the group a participant. */
    struct txn_call call;
    kv_txn_call_init(txn, NULL, TXN_OP_FIRST_SCAN, s->group, &call);
    call.flags = below;
    call.body = body->data;
    call.body_len = body->len;
    return txn_send(task, txn->kv, &call, true, result, err);
}

static void keep_locks(const struct kv_scan *scan, const struct txn_first_scan_answer *answer)
{
    struct kv_locked_ahead *locked = &scan->txn->locks.ahead;
    buf_reset(&locked->bytes);
    buf_put(&locked->bytes, answer->keys, answer->keys_len);
    buf_put(&locked->bytes, answer->results, answer->results_len);
    locked->key_at = 0;
    locked->keys_end = locked->result_at = answer->keys_len;

    locked->storage = scan->spec->schema->id;
    locked->read_ts = scan->read.read_ts;
    locked->seq = scan->txn->seq;
    locked->isolation = scan->read.isolation;
    locked->mode = scan->lock_ahead_mode;
    locked->wait = scan->lock_ahead_wait;
}

/* Stores the snapshot and the lock results of a response, and leaves only its rows in `body`. */
static int take_answer(const struct kv_stream *s, bool acquires, struct buf *body, struct err *err)
{
    struct kv_scan *scan = s->scan;
    struct kv_txn *txn = scan->txn;
    struct txn_first_scan_answer answer;
    if (!txn_first_scan_answer_decode(body->data, body->len, &answer) ||
        (acquires && answer.read_ts < scan->read.read_ts && !kv_txn_precedes_commits(txn)))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a first scan is malformed");

    if (acquires) {
        kv_txn_adopt_snapshot(txn, s->group, answer.read_ts, answer.pending, answer.pending_len);
        kv_snapshot_publish(txn, scan);
        take_snapshot(scan);
    }
    if (answer.keys_len)
        keep_locks(scan, &answer);

    memmove(body->data, answer.rows, answer.rows_len);
    body->len = answer.rows_len;
    return 0;
}

int kv_first_scan_send(struct task *task, struct kv_stream *s, uint32_t rows_max,
                       struct txn_result *result, struct err *err)
{
    struct kv_scan *scan = s->scan;
    struct buf body = {0};
    assert(s->is_combined && !s->fetching);
    s->is_combined = false;

    bool acquires = scan->deferred_read && scan->deferred_read == scan->txn->reads.deferred;
    /* Another scan of the statement may have acquired the snapshot since this one was opened. */
    if (scan->deferred_read && !acquires)
        take_snapshot(scan);

    encode_request(s, acquires, rows_max, &body);
    int code = send_request(task, s, &body, result, err);
    scan->stats.remote_bytes += body.len;
    buf_done(&body);

    /* The rows may be in several groups now, so kv_lock sends its own requests. */
    if (!code && result->status == TXN_MOVED) {
        scan->lock_ahead_mode = KV_LOCK_NONE;
        return 0;
    }
    return code ? code : take_answer(s, acquires, &result->body, err);
}
