/* kv_deferred_snapshot.c: acquires a deferred snapshot with separate
 * requests where a scan cannot carry it (storage/kv_deferred_snapshot.h). */
#include <assert.h>

#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_late_groups.h"
#include "storage/txn/gateway/kv_members.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/serve/txn_first_scan.h"

void kv_snapshot_defer(struct kv_txn *txn, struct kv_read *read)
{
    assert(!txn->reads.deferred && !read->n_opened);
    if (read->read_ts == txn->snapshot.read_ts)
        txn->reads.deferred = read;

    /* The first statement's snapshot can be above this one if it came from a leader whose clock is
     * more than max_clock_offset ahead. */
    if (read->read_ts < txn->reads.oldest_ts)
        txn->reads.oldest_ts = read->read_ts;
}

void kv_snapshot_abandon(struct kv_txn *txn)
{
    txn->reads.deferred = NULL;
}

bool kv_scan_covers_statement(const struct kv_scan *scan)
{
    const struct kv_txn_first_scan *first = &scan->txn->first_scan;
    for (uint32_t i = 0; i < scan->n_streams; i++)
        if (!kv_pieces_are_complete(&scan->streams[i]))
            return false;
    return first->is_only_read && first->move_count == kv_range_move_count(scan->kv);
}

void kv_snapshot_publish(struct kv_txn *txn, const struct kv_scan *scan)
{
    assert(txn->reads.deferred);

    /* Only some members of a table that has moved were asked. If these own all that the statement
     * reads, the snapshot is final wherever those keys go (ranges.md, N10). */
    if (!txn->snapshot.n_pending && kv_statement_has_moved(txn)) {
        if (scan && kv_scan_covers_statement(scan))
            kv_txn_set_snapshot(txn, txn->snapshot.read_ts, KV_EVERY_GROUP, 1);
        else
            kv_txn_mark_partial(txn);
    }

    kv_txn_copy_snapshot(txn, txn->reads.deferred);
    txn->reads.deferred = NULL;
}

struct kv_open_request kv_snapshot_request_for(struct kv_scan *scan)
{
    uint32_t *groups = arena_array(&scan->arena, uint32_t, kv_scan_count_leaves(scan));
    struct kv_open_request request = {groups, 0, .begins_statement = true};
    for (const struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s))
        kv_groups_add(groups, &request.n_groups, s->group);
    return request;
}

int kv_snapshot_acquire_for(struct task *task, struct kv_scan *scan, struct err *err)
{
    if (!scan->n_streams || kv_is_temp(scan->spec->schema->id))
        return kv_snapshot_acquire(task, scan->txn, err);

    struct kv_open_request request = kv_snapshot_request_for(scan);
    int code = kv_follower_open_closed(task, scan->txn, request, err);
    if (!code)
        kv_snapshot_publish(scan->txn, scan);
    return code;
}

int kv_snapshot_acquire(struct task *task, struct kv_txn *txn, struct err *err)
{
    if (!txn->reads.deferred)
        return 0;

    struct kv_open_request request = {txn->statement.groups, kv_late_groups_start(txn),
                                      .begins_statement = true};
    int code = kv_follower_open_closed(task, txn, request, err);
    if (code)
        return code;

    if (txn->late.may_be_scanned)
        kv_txn_mark_partial(txn);
    kv_snapshot_publish(txn, NULL);
    return 0;
}

/* ---- plan fragments on other nodes ----
 *
 *     request := group (u32), the body of TXN_OP_OPEN
 *     answer  := read_ts (u64), the response to TXN_OP_OPEN
 */

bool kv_snapshot_delegate(const struct kv_txn *txn, const struct kv_read *read, struct buf *out)
{
    if (txn->reads.deferred != read || txn->statement.n_groups != 1)
        return false;
    if (out) {
        buf_put_le32(out, txn->statement.groups[0]);
        buf_put(out, txn->statement.tables.data, txn->statement.tables.len);
    }
    return true;
}

int kv_snapshot_serve(struct task *task, struct kv *kv, struct buf_reader request,
                      struct kv_read *read, struct arena *arena, struct buf *answer,
                      struct err *err)
{
    struct txn_result result = {0};
    uint32_t group = buf_take_le32(&request);
    if (request.bad || !group || group > TXN_GROUP_ID_MAX)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "snapshot request of a fragment is malformed");

    struct txn_call call = {.op = TXN_OP_OPEN,
                            .class_ = read->class_,
                            .group = group,
                            .txn = read->txn,
                            .deadline_ns = read->deadline_ns,
                            .body = request.at,
                            .body_len = buf_reader_left(&request)};

    /* The root of tables that have moved is not worth a request. The scans check table locks. */
    bool asks_root = !kv_group_is_remote(kv, group) || !kv_tables_have_moved(kv, request);
    int code = asks_root ? txn_send(task, kv, &call, true, &result, err) : 0;
    if (!asks_root)
        result.clock = hlc_now(kv->hlc);

    /* The gateway may not know that other groups have keys of the tables. */
    if (!code && (!asks_root || kv_tables_have_moved(kv, request))) {
        buf_reset(&result.body);
        buf_put_u8(&result.body, 0);
    }
    if (!code) {
        txn_use_snapshot(kv, group, &result, arena, read);
        buf_put_le64(answer, read->read_ts);
        buf_put(answer, result.body.data, result.body.len);
    }
    buf_done(&result.body);
    return code;
}

int kv_snapshot_adopt(struct kv_txn *txn, struct buf_reader answer, struct err *err)
{
    hlc_time read_ts = buf_take_le64(&answer);
    if (answer.bad || !txn->reads.deferred || read_ts < txn->reads.deferred->read_ts)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "snapshot of a fragment is malformed");

    (void)!hlc_merge(txn->kv->hlc, read_ts);
    kv_txn_adopt_snapshot(txn, txn->statement.groups[0], read_ts, answer.at,
                          buf_reader_left(&answer));
    kv_snapshot_publish(txn, NULL);
    return 0;
}
