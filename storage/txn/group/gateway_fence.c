/* gateway_fence.c: proposes the fences of gateways, and compares locks with them. */
#include "storage/txn/group/gateway_fence.h"

#include "raft/raft.h"

struct lock_name gateway_lock_name(const struct txn_group *g, const struct lock_txn *txn)
{
    return txn->first_epoch ? (struct lock_name){txn->first_epoch, txn->first_incarnation}
                            : (struct lock_name){g->term, txn->incarnation};
}

bool gateway_fence_admits(const struct txn_group *g, uint32_t gateway, struct lock_name name)
{
    /* The recovery of a lost group may have lost fences with the end of its log. */
    return name.epoch >> RAFT_EPOCH_SHIFT == g->term >> RAFT_EPOCH_SHIFT &&
           txn_fence_admits(g->group, gateway, name);
}

struct node_set gateway_fence_missing(const struct txn_group *g)
{
    struct node_set members = store_nodes(g->kv->store);
    if (node_set_count(members) == 1)
        return NODE_SET_EMPTY;
    return node_set_minus(members, txn_fence_nodes(g->group));
}

bool gateway_fence_raise(struct task *task, struct txn_group *g, struct node_set nodes)
{
    if (node_set_is_empty(nodes))
        return true;

    struct lock_name fence = {g->term, g->locks.incarnation_next};
    if (g->kv->faults & TXN_FAULT_GATEWAY_UNFENCED)
        fence = (struct lock_name){0};

    raft_term term = g->term;
    struct buf entry = {0};
    txn_fence_encode(nodes, store_nodes(g->kv->store), fence, &entry);
    return txn_group_try_propose(task, g, &entry) == TXN_OK && txn_group_is_leading(g, term);
}

bool gateway_fence_exclude(struct task *task, struct txn_group *g, const struct kv_txn_id *id)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    uint32_t boot_epoch = id->gateway == g->kv->self ? g->kv->boot_epoch
                                                     : store_node_epoch(g->kv->store, id->gateway);
    bool has_restarted = boot_epoch > id->boot_epoch; /* Its lock log is then gone. */
    if (!txn || has_restarted || !gateway_fence_admits(g, id->gateway, gateway_lock_name(g, txn)))
        return true;

    uint64_t incarnation = txn->incarnation;
    if (!gateway_fence_raise(task, g, node_set_of(id->gateway)))
        return false;

    txn = lock_table_txn(&g->locks, id);
    return !txn || txn->incarnation == incarnation;
}
