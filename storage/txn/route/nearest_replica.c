#include "storage/txn/route/nearest_replica.h"

#include "base/config/optimization.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/route/read_index_request.h"
#include "storage/txn/route/txn_route.h"

bool txn_node_is_far(const struct kv *kv, node_id node)
{
    if (!node || node == kv->self || !store_has_regions(kv->store))
        return false;
    struct node_set region = store_region_nodes(kv->store, node);
    return !node_set_is_empty(region) && !node_set_has(region, kv->self) &&
           !node_set_is_empty(store_region_nodes(kv->store, kv->self));
}

bool txn_group_is_far(const struct kv *kv, uint32_t group)
{
    struct store_route route;
    if (!store_has_regions(kv->store) || !store_route(kv->store, group, &route))
        return false;
    if (route.leader_node)
        return txn_node_is_far(kv, route.leader_node);

    for (uint32_t i = 0; i < route.n_replicas; i++)
        if (!txn_node_is_far(kv, route.nodes[i]))
            return false;
    return route.n_replicas > 0;
}

node_id nearest_replica_find(struct kv *kv, uint32_t group)
{
    if (!store_has_regions(kv->store) || !OPTIMIZATION(nearest_replica) ||
        read_index_replica(kv, group))
        return 0;
    struct node_set region = node_set_without(store_region_nodes(kv->store, kv->self), kv->self);
    struct node_set replicas = store_group_readers(kv->store, group);
    struct store_route route = {0};
    store_route(kv->store, group, &route);
    for (uint32_t i = 0; i < route.n_replicas; i++)
        node_set_add(&replicas, route.nodes[i]);
    for (node_id node = 0; (node = node_set_next(region, node));)
        if (node_set_has(replicas, node) && store_node_alive(kv->store, node))
            return node;
    return 0;
}

void nearest_replica_begin(struct buf *body, enum replica_question question, uint64_t staleness_us)
{
    buf_put_u8(body, (uint8_t)question);
    buf_put_le64(body, staleness_us);
}

void nearest_replica_add(struct buf *body, const struct kv_schema *schema, uint16_t shard)
{
    buf_put_le64(body, schema->home);
    buf_put_le64(body, schema->id);
    buf_put_le32(body, schema->version);
    buf_put_le16(body, shard);
}

bool nearest_replica_take(struct buf_reader *in, struct kv_schema *schema, uint16_t *shard)
{
    if (!buf_reader_left(in))
        return false;
    schema->home = buf_take_le64(in);
    schema->id = buf_take_le64(in);
    schema->version = buf_take_le32(in);
    *shard = buf_take_le16(in);
    in->bad |= schema->home < PLACE_SYSTEM_STORAGES;
    return !in->bad;
}

bool nearest_replica_send(struct task *task, struct kv *kv, node_id node, struct txn_call call,
                          struct txn_result *result)
{
    call.flags = TXN_CALL_AT_REPLICA;
    if (txn_try_node(task, kv, node, &call, result))
        return true;
    buf_done(&result->body);
    *result = (struct txn_result){0};
    return false;
}

hlc_time nearest_replica_ask(struct task *task, struct kv *kv, node_id node, uint32_t group,
                             struct buf *take_body)
{
    struct txn_result result = {0};
    struct txn_call call = {.op = TXN_OP_READ_INDEX,
                            .group = group,
                            .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                            .body = take_body->data,
                            .body_len = take_body->len};
    bool is_answered =
        nearest_replica_send(task, kv, node, call, &result) && result.body.len == sizeof(hlc_time);
    hlc_time ts = is_answered ? load_le64(result.body.data) : 0;
    buf_done(&result.body);
    buf_done(take_body);
    /* A node without a catalog lease must not get data that is newer than its catalog (F9). */
    return store_has_quorum_since(kv->store, UINT64_MAX) ? ts : 0;
}
