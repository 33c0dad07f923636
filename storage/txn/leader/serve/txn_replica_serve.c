#include "storage/txn/leader/serve/txn_replica_serve.h"

#include "storage/txn/group/read_leases.h"
#include "storage/txn/leader/txn_follower_check.h"
#include "storage/txn/leader/txn_scan.h"
#include "storage/txn/route/nearest_replica.h"
#include "storage/txn/route/read_index_request.h"

static hlc_time find_lease(struct txn_group *g, struct buf_reader *in)
{
    struct table_list tables = {0};
    struct kv_schema schema = {0};
    for (uint16_t shard; nearest_replica_take(in, &schema, &shard);)
        in->bad |= !table_list_add(&tables, schema.home);
    return in->bad || g->leading ? 0 : read_index_use_leases(g, &tables);
}

static hlc_time find_references(struct txn_group *g, struct buf_reader *in)
{
    struct kv_schema schema = {0};
    hlc_time newest = 0;
    for (uint16_t shard; nearest_replica_take(in, &schema, &shard);) {
        hlc_time ts = closed_find_reference(&g->closed, schema.home, read_index_clock_us(g->kv));
        if (!ts)
            return 0;
        newest = ts > newest ? ts : newest;
    }
    return newest;
}

static hlc_time find_stale(struct task *task, struct txn_group *g, uint64_t staleness_us,
                           struct buf_reader *in)
{
    struct kv_schema schema = {0};
    if (g->leading)
        read_index_request(task, g, &(struct table_list){0});
    hlc_time ts = read_index_find_stale(g, staleness_us);
    for (uint16_t shard; ts && nearest_replica_take(in, &schema, &shard);)
        if (!txn_follower_has_rows(g, &schema, shard, ts))
            return 0;
    return ts;
}

/* Returns the tablet if it has the table's rows at `ts`, or NULL. */
static struct lsm *find_tablet(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                               hlc_time ts)
{
    const struct kv_schema *stored = group_tablet_schema(g->group, schema->id, shard);
    if (!stored || stored->version != schema->version || owned_ranges_are_partial(g, schema->id))
        return NULL;

    struct lsm *lsm = group_tablet(g->group, schema->id, shard);
    bool is_current =
        g->leading ? group_lease_ok(g->group) : txn_follower_has_rows(g, schema, shard, ts);
    return is_current && lsm_flushed(lsm) <= group_applied(g->group) ? lsm : NULL;
}

/* U8. Returns a deadline if all keys, which are of one table, exist at *ts, and otherwise 0. The
 * gateway then locks them at the leader, which also deals with an unreadable file. */
static hlc_time find_keys(struct task *task, struct txn_group *g, struct buf_reader *in,
                          hlc_time *ts)
{
    struct kv_schema schema = {0};
    hlc_time deadline = 0;
    *ts = hlc_now(g->kv->hlc);
    for (uint16_t shard; nearest_replica_take(in, &schema, &shard); task_tick(task, 1)) {
        size_t key_len = 0;
        const uint8_t *key = buf_take_sized(in, &key_len);
        deadline = deadline ? deadline : read_leases_keep_keys(g, schema.home, ts);
        struct lsm *lsm = deadline && !in->bad ? find_tablet(g, &schema, shard, *ts) : NULL;

        struct lsm_version_info newest;
        struct err ignored;
        if (!lsm || lsm_get(task, lsm, key, (uint32_t)key_len, HLC_MAX, &newest, NULL, &ignored))
            return 0;
        if (!newest.found || newest.deleted || newest.ts > *ts)
            return 0;
    }
    return deadline;
}

int txn_replica_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    buf_reset(&result->body);
    result->status = TXN_BUSY;
    if (!txn_group_is_here(g))
        return 0;
    if (call->op == TXN_OP_SCAN)
        return txn_scan_serve(task, g, call, result, err);

    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint8_t question = buf_take_u8(&in);
    uint64_t staleness_us = buf_take_le64(&in);
    in.bad |= call->op != TXN_OP_READ_INDEX || question > REPLICA_KEYS;

    hlc_time ts;
    if (in.bad || !read_index_replica(g->kv, call->group))
        ts = 0;
    else if (question == REPLICA_LEASE)
        ts = find_lease(g, &in);
    else if (question == REPLICA_REFERENCE)
        ts = find_references(g, &in);
    else if (question == REPLICA_KEYS)
        ts = find_keys(task, g, &in, &result->clock);
    else
        ts = find_stale(task, g, staleness_us, &in);
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request to a replica is malformed");

    result->status = TXN_OK;
    buf_put_le64(&result->body, ts);
    return 0;
}
