/* kv_deferred_snapshot.c: decides whether a statement's snapshot is deferred, and acquires it with
 * separate requests where a scan cannot carry it (storage/kv_deferred_snapshot.h). */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_first_scan.h"

bool kv_group_is_remote(struct kv *kv, uint32_t group)
{
    const struct txn_group *g = txn_local_group(kv, group);
    return !g || !g->leading;
}

bool kv_group_needs_message(struct kv *kv, uint32_t group)
{
    return kv_group_is_remote(kv, group) ||
           (OPTIMIZATION(combined_core_requests) && !txn_group_is_here(txn_local_group(kv, group)));
}

bool kv_may_defer_snapshot(const struct kv_txn *txn, const struct kv_schema *const *schemas,
                           uint32_t n_schemas, enum kv_snapshot_use use)
{
    if (use == KV_SNAPSHOT_AT_START || txn->options.isolation != KV_READ_COMMITTED ||
        store_level(txn->kv->store) < KV_LEVEL_ROUND_TRIPS)
        return false;
    uint32_t last = 0;
    bool is_remote = false, is_spread = false;
    for (uint32_t i = 0; i < n_schemas; i++) {
        uint32_t n_shards = kv_is_temp(schemas[i]->id) ? 0 : schemas[i]->n_shards;
        for (uint32_t shard = 0; shard < n_shards && !(is_remote && is_spread); shard++) {
            uint32_t group = kv_group_of(txn->kv, schemas[i], shard);
            is_remote |= group != last && kv_group_is_remote(txn->kv, group);
            is_spread |= last && group != last;
            last = group;
        }
    }
    if (!is_remote)
        return false;
    if (use == KV_SNAPSHOT_UNUSED || !is_spread)
        return OPTIMIZATION(snapshot_with_first_request);
    /* A later scan in a group that was not asked would restart for every recent commit (R4). */
    return use == KV_SNAPSHOT_FOR_ONE_SCAN && OPTIMIZATION(open_needed_groups);
}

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
    int code = kv_closed_snapshot_acquire(task, txn, groups, n_groups, false, err);
    if (!code)
        kv_snapshot_publish(txn);
    return code;
}

int kv_snapshot_acquire(struct task *task, struct kv_txn *txn, struct err *err)
{
    if (!txn->reads.deferred)
        return 0;
    uint32_t groups[TXN_GROUP_ID_MAX];
    uint32_t n = (uint32_t)(txn->statement.named_groups.len / sizeof *groups);
    assert(n <= TXN_GROUP_ID_MAX);
    for (uint32_t i = 0; i < n; i++)
        groups[i] = load_le32(txn->statement.named_groups.data + i * sizeof *groups);
    return kv_snapshot_acquire_from(task, txn, groups, n, err);
}

/* ---- plan fragments on other nodes ----
 *
 *     request := group (u32), the body of TXN_OP_OPEN
 *     answer  := read_ts (u64), the response to TXN_OP_OPEN
 */

bool kv_snapshot_delegate(const struct kv_txn *txn, const struct kv_read *read, struct buf *out)
{
    if (txn->reads.deferred != read || txn->statement.named_groups.len != sizeof(uint32_t) ||
        !OPTIMIZATION(snapshot_with_first_request))
        return false;
    if (out) {
        buf_put(out, txn->statement.named_groups.data, txn->statement.named_groups.len);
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
    kv_txn_adopt_snapshot(txn, load_le32(txn->statement.named_groups.data), read_ts, answer.at,
                          buf_reader_left(&answer));
    kv_snapshot_publish(txn);
    return 0;
}
