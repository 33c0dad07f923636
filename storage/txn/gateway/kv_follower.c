/* kv_follower.c: acquires current snapshots that nearby replicas can serve (transactions.md, F1 to
 * F10). */
#include "storage/txn/gateway/kv_follower_int.h"

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_members.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/route/nearest_replica.h"

bool kv_follower_may_read(const struct kv_txn *txn, const struct kv_schema *schema)
{
    bool has_written = txn->writes.table_bits & kv_txn_table_bit(schema) &&
                       !(txn->kv->faults & TXN_FAULT_FOLLOWER_SKIPS_OWN_WRITES);
    return schema->home >= PLACE_SYSTEM_STORAGES && !has_written && !txn->ssi.is_requested &&
           !txn->locks.tables && !txn->created.tables;
}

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

/* ---- read leases ---- */

/* Returns the snapshot that the read leases of this node or of the nearest replica give, or 0. */
static hlc_time use_leases(struct task *task, struct kv *kv, uint32_t group,
                           const struct table_list *tables)
{
    if (!OPTIMIZATION(read_leases))
        return 0;

    struct txn_group *g = read_index_replica(kv, group);
    if (g)
        return read_index_use_leases(g, tables);

    node_id node = txn_group_is_far(kv, group) ? nearest_replica_find(kv, group) : 0;
    if (!node)
        return 0;

    struct buf question = {0};
    nearest_replica_begin(&question, REPLICA_LEASE, 0);
    for (uint32_t i = 0; i < tables->n; i++)
        nearest_replica_add(&question, &(struct kv_schema){.home = tables->ids[i]}, 0);
    return nearest_replica_ask(task, kv, node, group, &question);
}

static bool is_paused(struct txn_group *g, const struct table_list *tables)
{
    return closed_is_paused(&g->closed, tables, read_index_clock_us(g->kv));
}

void kv_follower_examine(struct task *task, struct kv_txn *txn,
                         const struct kv_statement *statement, struct read_facts *facts)
{
    uint32_t group = txn->statement.groups[0];
    struct table_list tables;
    if (!list_tables(txn, &tables))
        return;

    facts->lease_ts = use_leases(task, txn->kv, group, &tables);
    if (kv_statement_has_moved(txn)) { /* The lease may be newer than the list of groups. */
        facts->lease_ts = 0;
        return;
    }
    if (facts->lease_ts)
        return;

    /* A single scan takes one round trip in any case. */
    struct txn_group *g = read_index_replica(txn->kv, group);
    facts->read_index_pays = g && OPTIMIZATION_CHOOSES(follower_reads, statement->n_schemas > 1 &&
                                                                           !is_paused(g, &tables));
}

void kv_follower_take_lease(struct kv_txn *txn, uint32_t group, hlc_time ts)
{
    txn->follower.closed_ts = ts;
    kv_txn_set_snapshot(txn, ts, group, 1);
}

bool kv_follower_take_shard_lease(struct task *task, const struct kv_scan *scan)
{
    struct kv_txn *txn = scan->txn;
    const struct kv_schema *table = scan->spec->schema;

    if (!txn->follower.may_lease_shard || !kv_follower_may_read(txn, table))
        return false;

    /* Without moves, a statement in one group has already tried the leases of that group. */
    const struct kv_stream *leaf = kv_scan_first_leaf(scan);
    bool is_index = table->id != table->home;
    if (is_index && !(kv_statement_has_moved(txn) && kv_stream_is_in_member(leaf)))
        return false;

    /* The snapshot of a lease is too old for any other group. */
    if (kv_statement_has_moved(txn) && !kv_scan_covers_statement(scan))
        return false;

    uint32_t group = leaf->group;
    hlc_time ts = use_leases(task, txn->kv, group, &(struct table_list){1, {table->home}});
    if (!ts || txn->first_scan.move_count != kv_range_move_count(txn->kv))
        return false;

    hlc_time provisional_ts = txn->snapshot.read_ts;
    kv_follower_take_lease(txn, group, ts);
    kv_snapshot_publish(txn, scan);
    if (ts < provisional_ts) /* The transaction's timestamp never goes back. */
        txn->snapshot.read_ts = provisional_ts;
    return true;
}

/* ---- read indexes ---- */

int kv_follower_open_read_index(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct table_list tables;
    (void)list_tables(txn, &tables);
    struct kv_open_request request = {txn->statement.groups, 1, .begins_statement = true,
                                      .closed_tables = &tables};
    txn->follower.is_below_lock_checks = false;
    int code = kv_txn_open_groups(task, txn, &request, err);
    if (!code && kv_statement_has_moved(txn)) /* The response has reported the first move. */
        kv_txn_mark_partial(txn);
    return code;
}

bool kv_follower_expects_more_scans(const struct kv_scan *scan, struct table_list *tables)
{
    const struct kv_txn *txn = scan->txn;
    if (!txn->follower.may_lease_shard || txn->first_scan.is_only_read ||
        !OPTIMIZATION(follower_reads))
        return false;

    /* The small tables and the growing ends of the large ones stay together in the root. */
    const struct kv_stream *leaf = kv_scan_first_leaf(scan);
    if (leaf->group != kv_group_of(txn->kv, leaf->spec.schema, leaf->spec.shard))
        return false;

    struct txn_group *g = read_index_replica(txn->kv, leaf->group);
    return g && kv_statement_has_moved(txn) && list_tables(txn, tables) && !is_paused(g, tables);
}

bool kv_follower_may_close(const struct kv_txn *txn, const struct kv_open_request *request,
                           struct table_list *tables)
{
    struct kv *kv = txn->kv;
    bool is_enabled = OPTIMIZATION(closed_snapshots) && OPTIMIZATION(follower_reads);
    bool is_newest = txn->options.isolation == KV_READ_COMMITTED && !kv_txn_precedes_commits(txn);
    if (request->n_groups < 2 || !is_enabled || !is_newest)
        return false;

    bool is_remote = false;
    for (uint32_t i = 0; i < request->n_groups; i++)
        is_remote |=
            request->groups[i] != PLACE_SYSTEM_GROUP && kv_group_is_remote(kv, request->groups[i]);
    if (!is_remote)
        return false;

    /* Every group needs a replica on this node that has kept up. */
    (void)list_tables(txn, tables);
    for (uint32_t i = 0; tables->n && i < request->n_groups; i++) {
        struct txn_group *g = read_index_replica(kv, request->groups[i]);
        if (!g || (!OPTIMIZATION_IS_FORCED(closed_snapshots) && is_paused(g, tables)))
            return false;
    }
    return tables->n > 0;
}

int kv_follower_open_closed(struct task *task, struct kv_txn *txn, struct kv_open_request request,
                            struct err *err)
{
    struct table_list tables;
    txn->follower.is_below_lock_checks = false;
    if (kv_follower_may_close(txn, &request, &tables)) {
        /* An earlier snapshot may have come from a clock that was too far ahead to be merged. */
        hlc_time now = hlc_now(txn->kv->hlc);
        request.wanted_ts = now > txn->snapshot.read_ts ? now : txn->snapshot.read_ts;
        request.closed_tables = &tables;
    }

    int code = kv_txn_open_groups(task, txn, &request, err);
    txn->follower.is_below_lock_checks = !code && txn->snapshot.read_ts == request.wanted_ts;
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

bool kv_follower_is_closed(const struct kv_txn *txn, const struct kv_read *read)
{
    struct table_list tables;
    if (!read->n_opened || !list_tables(txn, &tables))
        return false;

    bool is_remote = false;
    for (uint32_t i = 0; i < txn->statement.n_groups; i++) {
        uint32_t group = txn->statement.groups[i];
        if (!kv_group_is_remote(txn->kv, group))
            continue;

        is_remote = true;
        if (!kv_read_is_opened(read, group) ||
            !is_closed(txn_local_group(txn->kv, group), &tables, read->read_ts))
            return false;
    }
    return is_remote;
}
