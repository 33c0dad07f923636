/* group_availability.c: implements storage/kv_availability.h. */
#include "storage/kv_availability.h"
#include "storage/txn/route/txn_route.h"

#define SEARCH_NS (3000 * TXN_MS)

bool kv_group_has_quorum(struct kv *kv, uint32_t group)
{
    struct store_route route;
    uint32_t alive = 0;
    if (!store_route(kv->store, group, &route))
        return false;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        alive += store_node_alive(kv->store, route.nodes[i]);
    return 2 * alive > route.n_replicas;
}

bool kv_group_has_leader(struct kv *kv, uint32_t group)
{
    struct store_route route;
    return store_route(kv->store, group, &route) && route.leader_node &&
           store_node_alive(kv->store, route.leader_node) && kv_group_has_quorum(kv, group);
}

bool kv_group_is_available(struct task *task, struct kv *kv, uint32_t group)
{
    if (kv_group_has_leader(kv, group))
        return true;
    if (!kv_group_has_quorum(kv, group))
        return false;
    struct txn_call call = {.op = TXN_OP_OPEN,
                            .group = group,
                            .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                            .deadline_ns = env_mono_ns(kv->env) + SEARCH_NS};
    struct txn_result result = {0};
    struct err ignored;
    int code = txn_send(task, kv, &call, true, &result, &ignored);
    buf_done(&result.body);
    return !code;
}

/* While replicas move, a group can have a leader without a majority of its assigned nodes. */
bool kv_group_is_lost(struct kv *kv, uint32_t group)
{
    struct store_route route;
    return store_route(kv->store, group, &route) && !kv_group_has_quorum(kv, group) &&
           !(route.leader_node && store_node_alive(kv->store, route.leader_node)) &&
           kv_group_has_quorum(kv, PLACE_SYSTEM_GROUP) && store_has_quorum(kv->store);
}

int kv_fail_lost_group(uint32_t group, struct err *err)
{
    err_set(err, ERR_SYSTEM_ERROR, "group %u has no leader", group);
    return kv_hint_lost_group(group, err);
}

int kv_hint_lost_group(uint32_t group, struct err *err)
{
    if (group == PLACE_SYSTEM_GROUP)
        return err_hint(err, "Run \"cairnctl status\" to see which nodes are down.");
    return err_hint(err,
                    "Run \"cairnctl status\" to see which nodes are down. If they are lost for "
                    "good, run \"cairnctl group recover %u\".",
                    group);
}
