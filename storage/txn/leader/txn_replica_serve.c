#include "storage/txn/leader/txn_replica_serve.h"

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
    in.bad |= call->op != TXN_OP_READ_INDEX || question > REPLICA_STALE;

    hlc_time ts;
    if (in.bad || !read_index_replica(g->kv, call->group))
        ts = 0;
    else if (question == REPLICA_LEASE)
        ts = find_lease(g, &in);
    else if (question == REPLICA_REFERENCE)
        ts = find_references(g, &in);
    else
        ts = find_stale(task, g, staleness_us, &in);
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request to a replica is malformed");

    result->status = TXN_OK;
    buf_put_le64(&result->body, ts);
    return 0;
}
