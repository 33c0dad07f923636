/* txn_eval_read_index.c: reports closed timestamps to a replica, and grants it read leases
 * (transactions.md, F1 and F5). The leader never waits for a commit here. It reports a timestamp
 * below those in progress instead. */
#include "storage/tablet/group_follower.h"
#include "storage/txn/entry/txn_read_index.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/leader/txn_leader.h"

/* Returns the largest timestamp up to `ts` that is below every unfinished commit of the table, or
 * of any table if `table` is 0. */
static hlc_time close_below_commits(const struct txn_group *g, uint64_t table, hlc_time ts)
{
    if (g->kv->faults & TXN_FAULT_CLOSES_ABOVE_COMMITS)
        return ts;

    /* A transaction that changes the table's definition need not have written its rows. */
    if (table && lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0))
        table = 0;

    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE && txn->prep_ts <= ts &&
            (!table || lock_txn_may_write(txn, table)))
            ts = txn->prep_ts - 1;
    }
    return ts;
}

/* Must not wait. Later commits of this leader are above its clock (C4), and those of later leaders
 * are above the read limit (R6). */
static void put_closed(struct txn_group *g, const struct table_list *tables, uint8_t flags,
                       const struct kv_txn_id *sender, struct buf *out)
{
    hlc_time now = hlc_now(g->kv->hlc), limit = group_read_limit(g->group);
    hlc_time ts = now < limit ? now : limit;
    hlc_time lease_limit = flags & READ_INDEX_REFERENCES ? reference_limit(now) : 0;

    for (uint32_t i = 0; i < tables->n; i++) {
        hlc_time closed = close_below_commits(g, tables->ids[i], ts);
        buf_put_le64(out, closed);
        bool may_lease = flags & READ_INDEX_LEASES && closed == now;
        buf_put_u8(out, may_lease && read_leases_grant(g, tables->ids[i], sender, lease_limit));
    }
    buf_put_le64(out, close_below_commits(g, 0, ts));

    /* Unlike group_applied, this includes a large entry that is still being applied, and that may
     * have ended some transactions already. */
    buf_put_le64(out, g->applied);
}

int txn_eval_read_index(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint8_t flags = buf_take_u8(&in);
    uint64_t known_index = buf_take_le64(&in);
    struct table_list tables = {.n = buf_take_u8(&in)};
    in.bad |= tables.n > TABLE_LIST_MAX;
    for (uint32_t i = 0; i < tables.n && !in.bad; i++) {
        tables.ids[i] = buf_take_le64(&in);
        in.bad |= tables.ids[i] < PLACE_SYSTEM_STORAGES;
    }
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "read index request is malformed");

    for (uint32_t i = 0; flags & READ_INDEX_LEASES && i < tables.n; i++)
        read_leases_prepare(task, g, tables.ids[i], flags & READ_INDEX_REFERENCES);

    raft_index applied = g->applied;
    if (flags & READ_INDEX_OPENS) {
        struct txn_call open = *call;
        open.op = TXN_OP_OPEN;
        open.body = in.at;
        open.body_len = buf_reader_left(&in);
        int code = txn_eval(task, g, &open, result, err);
        if (code || result->status != TXN_OK)
            return code;
    }
    if (!txn_is_serving(g, result))
        return 0;

    /* The body lists the undecided transactions. If entries were applied, the request has waited
     * for the holder of a table lock, which may have committed in other groups only. */
    bool needs_clock = result->body.len || g->applied != applied;
    put_closed(g, &tables, flags, &call->txn, &result->body);
    if (flags & READ_INDEX_FLOOR)
        buf_put_le64(&result->body, needs_clock ? result->clock : txn_group_find_floor(g));

    /* The leader may have been paused since the check above (R5). */
    bool is_sender_behind = known_index < g->applied && call->txn.gateway != g->kv->self;
    if (txn_is_serving(g, result) && is_sender_behind)
        group_announce_commit(g->group);
    return 0;
}
