/* kv_stale_snapshot.c: finds an older snapshot that nearby replicas can serve without a leader. */
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/leader/txn_follower_check.h"
#include "storage/txn/route/nearest_replica.h"

struct stale_check {
    struct txn_group *g;
    const struct kv_statement *statement;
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
                        const struct kv_statement *statement, hlc_time ts)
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
static bool mark_groups(const struct kv_txn *txn, const struct kv_statement *statement,
                        bool *is_read, uint32_t n_groups)
{
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        if (kv_is_temp(schema->id))
            continue;

        /* The root groups tell whether the table existed, even if they own none of its keys. */
        uint32_t groups[TXN_GROUP_ID_MAX], n = kv_groups_of(txn->kv, schema, groups);
        for (n = kv_range_add_owners(txn->kv, schema, groups, n); n--;) {
            uint32_t group = groups[n];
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
                                 const struct kv_statement *statement, uint64_t bound_us)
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
                                const struct kv_statement *statement, const bool *is_read,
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

struct kv_stale_snapshot kv_find_stale_snapshot(struct task *task, struct kv_txn *txn,
                                                const struct kv_statement *statement,
                                                uint64_t staleness_us)
{
    const struct kv_stale_snapshot none = {0};
    struct kv *kv = txn->kv;
    uint32_t n_groups = store_group_count(kv->store);
    bool is_read[TXN_GROUP_ID_MAX + 1] = {0};
    if (txn->ssi.is_requested || txn->n_parts || !mark_groups(txn, statement, is_read, n_groups))
        return none;

    /* Under REPEATABLE READ, the first statement has decided for all. */
    bool keeps_snapshot = txn->options.isolation != KV_READ_COMMITTED;
    if (keeps_snapshot && txn->snapshot.read_ts)
        return (struct kv_stale_snapshot){txn->snapshot.read_ts == txn->follower.stale_ts, 0};

    bool may_read_any = keeps_snapshot || statement->reads_other_tables;
    hlc_time ts =
        choose_stale_ts(task, kv, statement, is_read, n_groups, may_read_any, staleness_us);
    if (!ts || (ts == HLC_MAX && may_read_any))
        return none;

    for (uint32_t group = 1; group <= n_groups; group++) {
        bool is_read_here = is_read[group] && read_index_replica(kv, group);
        if (is_read_here && !has_rows_at(task, kv, group, statement, ts))
            return none;
    }
    return (struct kv_stale_snapshot){true, ts == HLC_MAX ? 0 : ts};
}
