/* kv_closed_snapshot.c: acquires a snapshot from several groups so that this node's replicas can
 * serve it (transactions.md, F10). */
#include "storage/kv_closed_snapshot.h"

#include "base/config/optimization.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"

/* Lists those of the statement's tables that a follower may serve. Returns whether these are all,
 * apart from tables in which it only locks rows, such as the parent of a cascade. */
static bool list_tables(const struct kv_txn *txn, struct table_list *tables)
{
    bool is_complete = true;
    struct buf_reader in = buf_reader_of(txn->statement.tables.data, txn->statement.tables.len);
    tables->n = 0;
    while (buf_reader_left(&in)) {
        struct kv_schema table = {.home = buf_take_varint(&in)};
        bool only_locks = buf_take_u8(&in) == KV_ROW_SHARE;
        is_complete &=
            (kv_follower_may_read(txn, &table) && table_list_add(tables, table.home)) || only_locks;
    }
    return is_complete && tables->n;
}

static bool may_close(const struct kv_txn *txn, const uint32_t *groups, uint32_t count,
                      struct table_list *tables)
{
    struct kv *kv = txn->kv;
    bool is_remote = false;
    if (count < 2 || txn->follower.start || txn->ssi.is_requested ||
        !OPTIMIZATION(closed_snapshots) || !OPTIMIZATION(follower_reads) ||
        txn->options.isolation != KV_READ_COMMITTED)
        return false;
    for (uint32_t i = 0; i < count; i++)
        is_remote |= groups[i] != PLACE_SYSTEM_GROUP && kv_group_is_remote(kv, groups[i]);
    if (!is_remote || store_level(kv->store) < KV_LEVEL_LIVE_DATA)
        return false;
    (void)list_tables(txn, tables);
    for (uint32_t i = 0; tables->n && i < count; i++) {
        struct txn_group *g = read_index_replica(kv, groups[i]);
        if (!g || (!OPTIMIZATION_IS_FORCED(closed_snapshots) &&
                   closed_is_paused(&g->closed, tables, read_index_clock_us(kv))))
            return false;
    }
    return tables->n > 0;
}

int kv_closed_snapshot_acquire(struct task *task, struct kv_txn *txn, const uint32_t *groups,
                               uint32_t count, bool are_all, struct err *err)
{
    struct kv_follower_start start;
    txn->follower.is_below_lock_checks = false;
    if (kv_txn_precedes_commits(txn) || !may_close(txn, groups, count, &start.tables))
        return kv_txn_open_groups(task, txn, true, groups, count, are_all, err);
    hlc_time now = hlc_now(txn->kv->hlc);
    start.choice = NULL;
    /* An earlier snapshot may have come from a clock that was too far ahead to be merged. */
    start.wanted_ts = now > txn->snapshot.read_ts ? now : txn->snapshot.read_ts;
    txn->follower.start = &start;
    int code = kv_txn_open_groups(task, txn, true, groups, count, are_all, err);
    txn->follower.start = NULL;
    txn->follower.is_below_lock_checks = !code && txn->snapshot.read_ts == start.wanted_ts;
    return code;
}

static bool is_closed(struct txn_group *g, const struct table_list *tables, hlc_time ts)
{
    uint64_t index;
    for (uint32_t i = 0; i < tables->n; i++)
        if (!g || !closed_covers(&g->closed, tables->ids[i], ts, &index))
            return false;
    return true;
}

bool kv_closed_snapshot_is_local(const struct kv_txn *txn, const struct kv_read *read)
{
    struct table_list tables;
    bool is_remote = false;
    if (txn->statement.named_groups.len <= sizeof(uint32_t) || !OPTIMIZATION(closed_snapshots) ||
        (read->n_holds && !txn->follower.is_below_lock_checks) || !list_tables(txn, &tables))
        return false;
    for (size_t at = 0; at < txn->statement.named_groups.len; at += sizeof(uint32_t)) {
        uint32_t group = load_le32(txn->statement.named_groups.data + at);
        if (!kv_group_is_remote(txn->kv, group))
            continue;
        is_remote = true;
        if (!kv_read_is_opened(read, group) ||
            !is_closed(txn_local_group(txn->kv, group), &tables, read->read_ts))
            return false;
    }
    return is_remote;
}
