/* store_generation.c: replica IDs and Raft configurations for reused node numbers. */
#include "storage/tablet/store_generation.h"

#include <assert.h>

#include "base/rpc/rpc_generation.h"
#include "storage/tablet/group_int.h"

enum {
    GENERATION_SHIFT = 16,
    /* Marks a replica ID that stands for some former holder of the number. No replica has it. */
    FORMER_HOLDER = 1 << 15,
};

static_assert((int)STORE_NODES_MAX <= RPC_NODES_MAX, "the RPC layer must know every number");

void store_generations_publish(struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    for (uint32_t number = 1; number <= id->n_nodes; number++) {
        const struct store_node *node = &id->nodes[number - 1];
        struct store_peer *peer = &store->peers[number];
        if (node_set_has(id->roster.gone, number))
            hlc_forget_peer(&store->hlc, number);
        if (node->generation == atomic_load(&peer->generation))
            continue;
        /* group_conf_initial reads these two in the opposite order. */
        atomic_store(&peer->first_group, node->first_group);
        atomic_store(&peer->generation, node->generation);
        peer->counts_until_us = 0;
        peer->suspects = NODE_SET_EMPTY;
        peer->report = (struct store_report){0};
        atomic_store(&peer->alive_until_us, 0);
        /* This also discards heartbeats of the former holder that are still queued. */
        if (atomic_load(&peer->boot_epoch) < store_epoch_base(node->generation))
            atomic_store(&peer->boot_epoch, store_epoch_base(node->generation));
        atomic_fetch_add(&store->live.change_count, 1);
    }
}

uint32_t store_generation(const struct store *store, uint32_t node)
{
    return node_id_is_valid(node) ? atomic_load(&store->peers[node].generation) : 0;
}

bool store_has_high_numbers(const struct store *store)
{
    return atomic_load(&store->n_nodes) > NODE_MASK_MAX;
}

raft_replica_id store_replica_id(const struct store *store, uint32_t node)
{
    return (raft_replica_id)store_generation(store, node) << GENERATION_SHIFT | node;
}

uint32_t store_replica_node(raft_replica_id replica)
{
    return (uint32_t)(replica % FORMER_HOLDER);
}

static bool is_former(const struct store *store, const struct raft_member *member)
{
    return member->replica_id < store_replica_id(store, member->node_id) ||
           member->replica_id & FORMER_HOLDER;
}

struct node_set group_conf_current_nodes(const struct store *store, const struct raft_conf *conf,
                                         uint8_t roles)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < conf->count; i++)
        if (conf->members[i].roles & roles && !is_former(store, &conf->members[i]))
            node_set_add(&nodes, conf->members[i].node_id);
    return nodes;
}

bool group_conf_is_outdated(const struct store *store, const struct raft_conf *conf)
{
    for (uint32_t i = 0; i < conf->count; i++)
        if (is_former(store, &conf->members[i]))
            return true;
    return false;
}

void group_conf_initial(const struct group *group, struct raft_conf *conf)
{
    const struct store_group_config *first = &group->route->config;
    *conf = (struct raft_conf){0};
    for (uint32_t i = 0; i < first->n_replicas; i++) {
        uint32_t node = first->nodes[i];
        struct raft_member member = {store_replica_id(group->store, node), node, 1, RAFT_VOTER};
        if (first->group_id < atomic_load(&group->store->peers[node].first_group))
            member.replica_id = FORMER_HOLDER | node;
        bool fits = raft_conf_put(conf, member);
        assert(fits);
        (void)fits;
    }
}
