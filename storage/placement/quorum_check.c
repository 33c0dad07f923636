/* quorum_check.c: the conditions under which a node may be drained or decommissioned. */
#include "storage/placement/quorum_check.h"

#include "storage/placement/region_rules.h"

/* Returns the live nodes other than `node` that are not drained, and so are expected to stay up. */
static struct node_set find_reliable(const struct store_identity *id,
                                     const struct cluster_observation *sight, uint32_t node)
{
    struct node_set rest = node_set_without(sight->alive, node);
    for (uint32_t other = 0; (other = node_set_next(rest, other));)
        if (id->nodes[other - 1].drained_epoch == sight->epochs[other])
            node_set_remove(&rest, other);
    return rest;
}

static int check_has_quorum(const struct cluster_observation *sight, uint32_t group,
                            struct node_set holders, struct err *err)
{
    if (node_set_is_majority(sight->alive, holders))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "group %u has no quorum: %u of its %u nodes are up", group,
            node_set_count(node_set_intersect(sight->alive, holders)), node_set_count(holders));
    return err_hint(err, "Restart the nodes that are down. If they are permanently lost, run: "
                         "cairnctl group recover");
}

static int add_advice(struct err *err)
{
    return err_hint(
        err, "Restart the nodes that are down, recommission those that are drained, or add nodes.");
}

static int check_remaining(uint32_t node, uint32_t group, uint32_t remaining, uint32_t replicas,
                           struct err *err)
{
    if (2 * remaining > replicas)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the cluster would lose its quorum without node %u: group %u would have %u of its %u "
            "replicas",
            node, group, remaining, replicas);
    return add_advice(err);
}

int quorum_check_drain(const struct store_identity *id, const struct cluster_observation *sight,
                       uint32_t node, struct err *err)
{
    struct node_set rest = find_reliable(id, sight, node);
    for (uint32_t group = 1; group <= 1 + id->n_data_groups; group++) {
        struct node_set holders = id->roster.holders[group - 1];
        uint32_t remaining = node_set_count(node_set_intersect(rest, holders));
        if (check_has_quorum(sight, group, holders, err) ||
            check_remaining(node, group, remaining, node_set_count(holders), err))
            return err->code;
    }
    if (node_set_is_majority(rest, store_identity_counted(id)))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the cluster would lose its quorum without node %u: too few voting nodes would remain",
            node);
    return add_advice(err);
}

int quorum_check_decommission(const struct store_identity *id,
                              const struct cluster_observation *sight, uint32_t node,
                              struct err *err)
{
    struct node_set leaving = node_set_with(id->roster.leaving, node);
    struct node_set rest = node_set_minus(find_reliable(id, sight, node), leaving);
    struct node_set replaced = node_set_union(leaving, sight->dead);
    for (uint32_t group = 1; group <= 1 + id->n_data_groups; group++) {
        struct node_set holders = id->roster.holders[group - 1];
        if (!node_set_has(holders, node))
            continue;
        struct node_set unfit = node_set_union(sight->full, region_find_banned(id, group));
        uint32_t takers = node_set_count(node_set_minus(rest, node_set_union(holders, unfit)));
        uint32_t moving = node_set_count(node_set_intersect(holders, replaced));
        uint32_t remaining =
            node_set_count(node_set_intersect(holders, rest)) + (takers < moving ? takers : moving);
        if (check_has_quorum(sight, group, holders, err) ||
            check_remaining(node, group, remaining, node_set_count(holders), err))
            return err->code;
    }
    return 0;
}

bool quorum_needs_zone_of(const struct store_identity *id, uint32_t node)
{
    struct zone_map zones;
    struct node_set staying = node_set_minus(store_identity_known(id), id->roster.leaving);
    struct node_set rest = node_set_without(staying, node);
    uint32_t replicas = store_identity_replication_factor(id);
    zone_map_init(&zones, id);
    return node_set_count(rest) >= replicas && !zone_can_spread(&zones, rest, replicas) &&
           zone_can_spread(&zones, node_set_with(rest, node), replicas);
}
