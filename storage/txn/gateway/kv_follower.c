/* kv_follower.c: chooses snapshots that the local replicas can serve (storage/kv_follower.h). */
#include "storage/txn/gateway/kv_follower_int.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/leader/txn_follower_check.h"
#include "storage/txn/route/nearest_replica.h"

bool kv_follower_may_read(const struct kv_txn *txn, const struct kv_schema *schema)
{
    bool has_written = txn->writes.table_bits & kv_txn_table_bit(schema) &&
                       !(txn->kv->faults & TXN_FAULT_FOLLOWER_SKIPS_OWN_WRITES);
    return schema->home >= PLACE_SYSTEM_STORAGES && !has_written && !txn->ssi.is_requested &&
           !txn->locks.tables && !txn->created.tables;
}

/* ---- current snapshots ---- */

/* Lists the statement's tables. Returns the group that stores all of them, or 0 if there is none or
 * a follower may not serve one of them. */
static uint32_t list_tables(const struct kv_txn *txn, const struct kv_follower_statement *statement,
                            struct table_list *tables)
{
    uint32_t group = 0;
    tables->n = 0;
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        if (kv_is_temp(schema->id))
            continue;
        if (!kv_follower_may_read(txn, schema) || !table_list_add(tables, schema->home))
            return 0;
        for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
            uint32_t next = kv_group_of(txn->kv, schema, shard);
            if (group && next != group)
                return 0;
            group = next;
        }
    }
    return group;
}

/* Returns the snapshot that the read leases of this node or of the nearest replica give, or 0. */
static hlc_time use_leases(struct task *task, struct kv *kv, uint32_t group,
                           const struct table_list *tables)
{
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

bool kv_follower_choose(struct task *task, struct kv_txn *txn,
                        const struct kv_follower_statement *statement,
                        struct kv_follower_choice *choice)
{
    struct table_list tables;
    if (txn->options.isolation != KV_READ_COMMITTED || statement->reads_other_tables)
        return false;
    uint32_t group = list_tables(txn, statement, &tables);
    if (!group || !kv_group_is_remote(txn->kv, group))
        return false;
    hlc_time ts = OPTIMIZATION(read_leases) ? use_leases(task, txn->kv, group, &tables) : 0;
    if (ts) {
        *choice = (struct kv_follower_choice){KV_FOLLOWER_LEASE, group, ts};
        return true;
    }
    struct txn_group *g = read_index_replica(txn->kv, group);
    if (!g ||
        !OPTIMIZATION_CHOOSES(follower_reads, statement->n_schemas > 1 &&
                                                  !closed_is_paused(&g->closed, &tables,
                                                                    read_index_clock_us(txn->kv))))
        return false;
    *choice = (struct kv_follower_choice){KV_FOLLOWER_READ_INDEX, group, 0};
    return true;
}

void kv_follower_allow_shard_lease(struct kv_txn *txn)
{
    bool spans_groups = txn->statement.named_groups.len > sizeof(uint32_t);
    txn->follower.may_lease_shard = spans_groups && OPTIMIZATION(read_leases);
}

bool kv_follower_take_shard_lease(struct task *task, const struct kv_scan *scan)
{
    struct kv_txn *txn = scan->txn;
    const struct kv_schema *table = scan->spec->schema;
    /* Table locks revoke leases only in the groups of the table, and an index may lie elsewhere. */
    if (!txn->follower.may_lease_shard || table->id != table->home ||
        !kv_follower_may_read(txn, table))
        return false;
    uint32_t group = scan->streams[0].group;
    hlc_time ts = use_leases(task, txn->kv, group, &(struct table_list){1, {table->home}});
    if (!ts)
        return false;
    hlc_time provisional_ts = txn->snapshot.read_ts;
    txn->reads.oldest_ts = ts < txn->reads.oldest_ts ? ts : txn->reads.oldest_ts;
    txn->follower.closed_ts = ts;
    kv_txn_adopt_snapshot(txn, group, ts, NULL, 0);
    kv_snapshot_publish(txn);
    if (txn->snapshot.read_ts < provisional_ts) /* The transaction's timestamp never goes back. */
        txn->snapshot.read_ts = provisional_ts;
    return true;
}

/* ---- stale snapshots ---- */

struct stale_check {
    struct txn_group *g;
    const struct kv_follower_statement *statement;
    hlc_time ts;
    bool has_rows;
};

static void check_tablets(struct task *task, void *arg)
{
    struct stale_check *c = arg;
    c->has_rows = true;
    for (uint32_t i = 0; i < c->statement->n_schemas; i++) {
        const struct kv_schema *schema = c->statement->schemas[i];
        for (uint16_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++)
            if (kv_group_of(c->g->kv, schema, shard) == group_id(c->g->group))
                c->has_rows &= txn_follower_has_rows(c->g, schema, shard, c->ts);
    }
}

/* Returns whether the statement can read the group at `ts`. It cannot if, for example, one of its
 * tables or indexes was created later. */
static bool has_rows_at(struct task *task, struct kv *kv, uint32_t group,
                        const struct kv_follower_statement *statement, hlc_time ts)
{
    struct stale_check check = {txn_local_group(kv, group), statement, ts, false};
    struct core *core = store_group_core(kv->store, group);
    if (core == task_core(task))
        check_tablets(task, &check);
    else
        core_call(task, core, task->cls, check_tablets, &check);
    return check.has_rows;
}

/* Sets is_read[group] for the groups of the statement. Returns false if a follower may not serve
 * one of its tables. */
static bool mark_groups(const struct kv_txn *txn, const struct kv_follower_statement *statement,
                        bool *is_read, uint32_t n_groups)
{
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        for (uint32_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++) {
            uint32_t group = kv_group_of(txn->kv, schema, shard);
            if (group > n_groups || !kv_follower_may_read(txn, schema))
                return false;
            is_read[group] = true;
        }
    }
    return true;
}

/* Returns the stale timestamp of the nearest replica if the statement can be read at it, or 0. The
 * snapshot may be older. Its tables exist then, unless the caller finds that its catalog is
 * newer. */
static hlc_time ask_for_stale_ts(struct task *task, struct kv *kv, uint32_t group,
                                 const struct kv_follower_statement *statement, uint64_t bound_us)
{
    node_id node = nearest_replica_find(kv, group);
    if (!node)
        return 0;
    struct buf question = {0};
    nearest_replica_begin(&question, REPLICA_STALE, bound_us);
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        for (uint16_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++)
            if (kv_group_of(kv, schema, shard) == group)
                nearest_replica_add(&question, schema, shard);
    }
    return nearest_replica_ask(task, kv, node, group, &question);
}

/* Returns the oldest of the timestamps of the groups that are read, HLC_MAX if there are none, or 0
 * if one of them has no timestamp. With `may_read_any`, all other local groups count if they have
 * one. Every local group is told about the read, so that other tables are available later too. */
static hlc_time choose_stale_ts(struct task *task, struct kv *kv,
                                const struct kv_follower_statement *statement, const bool *is_read,
                                uint32_t n_groups, bool may_read_any, uint64_t bound_us)
{
    hlc_time oldest = HLC_MAX;
    for (uint32_t group = 1; group <= n_groups; group++) {
        struct txn_group *g = read_index_replica(kv, group);
        /* The newest data costs no message if this node leads the group. */
        if (g && g->leading && (is_read[group] || may_read_any))
            read_index_request(task, g, &(struct table_list){0});
        hlc_time ts = g                ? read_index_find_stale(g, bound_us)
                      : is_read[group] ? ask_for_stale_ts(task, kv, group, statement, bound_us)
                                       : 0;
        if (ts < oldest && (is_read[group] || (may_read_any && ts)))
            oldest = ts;
    }
    return oldest;
}

bool kv_follower_choose_stale(struct task *task, struct kv_txn *txn,
                              const struct kv_follower_statement *statement, uint64_t staleness_us,
                              struct kv_follower_choice *choice)
{
    struct kv *kv = txn->kv;
    uint32_t n_groups = store_group_count(kv->store);
    bool is_read[TXN_GROUP_ID_MAX + 1] = {0};
    bool keeps_snapshot = txn->options.isolation != KV_READ_COMMITTED;
    if (txn->ssi.is_requested || txn->n_parts || !mark_groups(txn, statement, is_read, n_groups))
        return false;
    if (keeps_snapshot && txn->snapshot.read_ts) {
        if (txn->snapshot.read_ts != txn->follower.stale_ts)
            return false;
        *choice = (struct kv_follower_choice){.kind = KV_FOLLOWER_STALE};
        return true;
    }
    bool may_read_any = keeps_snapshot || statement->reads_other_tables;
    hlc_time ts =
        choose_stale_ts(task, kv, statement, is_read, n_groups, may_read_any, staleness_us);
    if (!ts || (ts == HLC_MAX && may_read_any))
        return false;
    for (uint32_t group = 1; group <= n_groups; group++)
        if (is_read[group] && read_index_replica(kv, group) &&
            !has_rows_at(task, kv, group, statement, ts))
            return false;
    *choice = (struct kv_follower_choice){.kind = KV_FOLLOWER_STALE, .ts = ts == HLC_MAX ? 0 : ts};
    return true;
}

/* ---- beginning the statement ---- */

/* Declares the groups from `first` to `last` as free of read restarts. */
static void set_opened(struct kv_txn *txn, uint32_t first, uint32_t last)
{
    uint32_t n = last - first + 1;
    uint32_t opened[TXN_GROUP_ID_MAX];
    assert(n <= TXN_GROUP_ID_MAX);
    for (uint32_t i = 0; i < n; i++)
        opened[i] = first + i;
    kv_txn_set_opened(txn, opened, n);
}

bool kv_follower_take_snapshot(struct kv_txn *txn)
{
    const struct kv_follower_choice *choice =
        txn->follower.start ? txn->follower.start->choice : NULL;
    if (!choice || !choice->ts)
        return false;
    txn->snapshot.read_ts = txn->follower.closed_ts = choice->ts;
    if (!txn->reads.oldest_ts || choice->ts < txn->reads.oldest_ts)
        txn->reads.oldest_ts = choice->ts;
    txn->snapshot.n_pending = 0;
    if (choice->kind == KV_FOLLOWER_LEASE) {
        set_opened(txn, choice->group, choice->group);
    } else {
        set_opened(txn, PLACE_SYSTEM_GROUP, store_group_count(txn->kv->store));
        txn->follower.stale_ts = choice->ts;
    }
    return true;
}

int kv_follower_open_group(struct task *task, struct kv_txn *txn, struct txn_call *call,
                           struct txn_result *result, struct err *err)
{
    const struct kv_follower_start *start = txn->follower.start;
    assert(start->wanted_ts ||
           (start->choice->kind == KV_FOLLOWER_READ_INDEX && start->choice->group == call->group));
    return read_index_open(task, txn_local_group(txn->kv, call->group), &start->tables,
                           start->wanted_ts, call, result, err);
}

static bool is_closed(struct kv *kv, const struct kv_follower_start *start, hlc_time ts)
{
    struct txn_group *g = txn_local_group(kv, start->choice->group);
    uint64_t index;
    for (uint32_t i = 0; i < start->tables.n; i++)
        if (!closed_covers(&g->closed, start->tables.ids[i], ts, &index))
            return false;
    return true;
}

int kv_stmt_begin_on_follower(struct task *task, struct kv_txn *txn,
                              const struct kv_follower_statement *statement,
                              const struct kv_follower_choice *choice, struct kv_read *read,
                              bool *is_local, struct err *err)
{
    struct kv_follower_start start = {.choice = choice};
    bool asks_leader = choice->kind == KV_FOLLOWER_READ_INDEX;
    /* An enclosing statement must acquire its own snapshot before the hooks are active. */
    int code = kv_snapshot_acquire(task, txn, err);
    if (code)
        return code;
    hlc_time earlier_ts = txn->snapshot.read_ts;
    if (asks_leader)
        list_tables(txn, statement, &start.tables);
    txn->follower.start = asks_leader || choice->ts ? &start : NULL;
    code = kv_stmt_begin(task, txn, statement->schemas, statement->n_schemas, statement->modes,
                         read, err);
    txn->follower.start = NULL;
    if (code)
        return code;
    /* An enclosing statement that writes compares row versions with the transaction's timestamp,
     * which therefore must not go back. */
    if (txn->snapshot.read_ts < earlier_ts)
        txn->snapshot.read_ts = earlier_ts;
    *is_local = !asks_leader || (kv_read_is_opened(read, choice->group) &&
                                 is_closed(txn->kv, &start, read->read_ts));
    return 0;
}
