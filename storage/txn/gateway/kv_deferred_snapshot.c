/* kv_deferred_snapshot.c: acquires a deferred snapshot with separate
 * requests where a scan cannot carry it (storage/kv_deferred_snapshot.h). */
#include <assert.h>

#include "storage/kv_deferred_snapshot.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_first_scan.h"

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

void kv_snapshot_publish(struct kv_txn *txn)
{
    assert(txn->reads.deferred);
    kv_txn_copy_snapshot(txn, txn->reads.deferred);
    txn->reads.deferred = NULL;
}

int kv_snapshot_acquire_from(struct task *task, struct kv_txn *txn, const uint32_t *groups,
                             uint32_t n_groups, struct err *err)
{
    struct kv_open_request request = {groups, n_groups, .begins_statement = true};
    int code = kv_follower_open_closed(task, txn, request, err);
    if (!code)
        kv_snapshot_publish(txn);
    return code;
}

int kv_snapshot_acquire(struct task *task, struct kv_txn *txn, struct err *err)
{
    if (!txn->reads.deferred)
        return 0;
    return kv_snapshot_acquire_from(task, txn, txn->statement.groups, txn->statement.n_groups, err);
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
    int code = txn_send(task, kv, &call, true, &result, err);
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
    kv_snapshot_publish(txn);
    return 0;
}
