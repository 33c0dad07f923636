/* cluster_calm.c: finds the condition of the cluster that keeps tablets in place. */
#include "server/maintenance/cluster_calm.h"

#include "server/session/session.h"
#include "storage/placement/controller.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

/* While a node is missing, the others have more urgent work. */
static const char *find_node_obstacle(const struct store *store)
{
    struct node_set needed = store_nodes_counted(store);
    for (uint32_t group = 1; group <= store_group_count(store); group++)
        needed = node_set_union(needed, store_group_holders(store, group));

    for (uint32_t node = 0; (node = node_set_next(needed, node));) {
        struct store_report report = store_report_of(store, node);
        if (!store_node_alive(store, node))
            return "its group splits once all nodes are up";
        if (report.disk_full)
            return "its group splits once all nodes have disk space";
        if (!report.in_place)
            return "its group splits once the replicas of all nodes are in place";
    }
    return NULL;
}

const char *cluster_calm_find_obstacle(const struct sql_node *node)
{
    const struct store *store = node->store;
    if (!store_leads_roster(store))
        return "its group splits once the system group has a stable leader";
    if (node_set_count(store_nodes_counted(store)) < PLACE_REPLICAS)
        return "its group splits once the cluster has three nodes";

    const char *obstacle = find_node_obstacle(store);
    if (obstacle)
        return obstacle;
    if (!node_set_is_empty(store_nodes_leaving(store)))
        return "its group splits once no node is being removed";
    if (!controller_is_at_rest(node->placement_controller))
        return "its group splits once no replica is moving";
    return NULL;
}
