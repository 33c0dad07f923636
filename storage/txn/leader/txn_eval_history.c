/* txn_eval_history.c: serves a page of a tablet's row versions at the leader. See
 * storage/kv_history.h. */
#include "storage/lsm/lsm_history.h"
#include "storage/txn/leader/txn_leader.h"

/* Returns a transaction that may still change a tablet at or below `ts`, or NULL if there is none.
 * Such a transaction may add committed rows, move its spilled rows into the tablet
 * (transactions.md, B4), or create the tablet. */
static struct lock_txn *find_unfinished(const struct txn_group *g, hlc_time ts)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE &&
            (txn->settling ? txn->outcome_ts : txn->prep_ts) <= ts)
            return txn;
    }
    return NULL;
}

/* Closes the timestamp `ts` for the tablet. If result->status is TXN_OK afterwards, the tablet
 * contains every version at or below `ts` that it will ever have. */
static int close_timestamp(struct task *task, struct txn_group *g, const struct txn_call *call,
                           struct tablet_id id, hlc_time ts, struct txn_result *result,
                           struct err *err)
{
    struct kv_read read = {.txn = call->txn, .read_ts = ts, .deadline_ns = call->deadline_ns};
    for (;;) {
        bool ended;
        hlc_time outcome_ts;
        int code = txn_check_read(task, g, &read, result, err);
        if (code || result->status != TXN_OK)
            return code;
        txn_group_note_read(g, id.storage, id.shard, &(struct kv_span){0}, ts, &call->txn);
        struct lock_txn *other = find_unfinished(g, ts);
        if (!other || g->kv->faults & TXN_FAULT_HISTORY_UNWAITED)
            return 0;
        code = txn_wait_end(task, g, other, call->deadline_ns, &ended, &outcome_ts, err);
        if (code)
            return code;
    }
}

static bool has_columns(const struct kv_schema *schema, struct buf_reader ids)
{
    while (buf_reader_left(&ids) >= 4)
        if (kv_schema_column(schema, buf_take_le32(&ids)) < 0)
            return false;
    return true;
}

/* Appends the oldest snapshot that the versions above `floor` serve. If the table itself is younger
 * than that, its copy inherits its age (resharding.md, T8). */
static void put_age(const struct txn_group *g, uint64_t storage, hlc_time floor, struct buf *out)
{
    uint8_t made = TXN_MADE_REWRITTEN;
    hlc_time young = txn_state_young(g->group, storage, &made);
    buf_put_le64(out, young > floor ? young : floor);
    buf_put_u8(out, young >= floor ? made : TXN_MADE_REWRITTEN);
}

int txn_eval_history(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct history_range range;
    struct tablet_id id;
    id.storage = buf_take_le64(&in);
    id.shard = buf_take_le16(&in);
    if (!history_range_take(&in, &range))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for row versions is malformed");
    int code = close_timestamp(task, g, call, id, range.ts, result, err);
    if (code || result->status != TXN_OK)
        return code;
    struct lsm *lsm = group_tablet(g->group, id.storage, id.shard);
    if (!lsm) {
        buf_put_u8(&result->body, HISTORY_DROPPED | HISTORY_LAST);
        return 0;
    }
    const struct kv_schema *schema = group_tablet_schema(g->group, id.storage, id.shard);
    uint8_t flags = has_columns(schema, in) ? 0 : HISTORY_NARROWED;
    bool is_copy = call->op == TXN_OP_COPY_READ;
    if (is_copy && !range.known)
        range.floor = group_gc_threshold(g->group);
    if (range.floor < group_gc_threshold(g->group)) {
        range.floor = range.ts;
        flags |= HISTORY_COLLECTED;
    }
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    bool last = false;
    buf_put_u8(&result->body, 0);
    if (is_copy)
        put_age(g, id.storage, range.known ? 0 : range.floor, &result->body);
    result->body.task = task;
    code = lsm_history_read(task, snapshot, &range, HISTORY_PAGE_BYTES, &result->body, &last, err);
    result->body.task = NULL;
    result->body.data[0] = flags | (last ? HISTORY_LAST : 0);
    lsm_snapshot_release(snapshot);
    return code;
}
