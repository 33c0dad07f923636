/* cluster_members.c: the simulated operator's membership commands, and the checks for a stable
 * cluster. */
#include "tests/sim/cluster/cluster_members.h"

#include <assert.h>
#include <string.h>

#include "storage/placement/membership_plan.h"
#include "storage/tablet/group_int.h"
#include "tests/sim/cluster/cluster_sim.h"
#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/env_sim.h"

const char *members_zone(const struct cluster_config *config, uint32_t machine)
{
    static const char *const layouts[2][CLUSTER_NODES_MAX] = {{"a", "a", "b", "c", "b"},
                                                              {"a", "a", "b", "c", "a"}};
    return config->members && !config->policies && config->seed % 2
               ? layouts[config->seed / 2 % 2][machine]
               : NULL;
}

const char *members_region(uint32_t machine)
{
    static const char *const regions[CLUSTER_NODES_MAX] = {"a", "a", "b", "c", "d"};
    return regions[machine];
}

static void change_policy(struct client *cl)
{
    static const char *const policies[] = {
        "regions = 'a,b,c', read_regions = 'd'", "regions = 'd,b,a', read_regions = 'c'",
        "regions = 'c,d,b', read_regions = 'a'", "regions = 'b,a,d,c', read_regions = 'a,c'"};
    const char *policy = policies[client_draw(cl, sizeof policies / sizeof *policies)];
    if (client_change_node(cl) &&
        sql_run(cl->task, &cl->c, "ALTER TABLESPACE wide SET (%s)", policy) == SQL_REFUSED &&
        strcmp(cl->c.sqlstate, "55000") != 0)
        work_judge(cl->w, &cl->c, "a policy");
}

static void set_replication(struct client *cl, uint32_t factor)
{
    if (client_change_node(cl) &&
        sql_run(cl->task, &cl->c, "SELECT cairn_replication_set(%u)", factor) == SQL_REFUSED &&
        strcmp(cl->c.sqlstate, "55000") != 0)
        work_judge(cl->w, &cl->c, "replication factor");
}

/* Recommissions a node that would otherwise wait for the operator forever. That is a drained node,
 * or one that was marked for replacement and came back before a new node had replaced it. */
static void take_back(struct client *cl, uint32_t node)
{
    if (client_change_node(cl))
        sql_run(cl->task, &cl->c,
                "SELECT cairn_node_recommission(%u) WHERE cairn_node_replace(%u, true)::text "
                "LIKE '%%start a new node with%%'",
                node, node);
    if (client_change_node(cl))
        sql_run(cl->task, &cl->c,
                "SELECT cairn_node_recommission(%u) "
                "WHERE cairn_node_decommission(%u, true) ->> 'changed' = 'true'",
                node, node);
}

void members_operate(struct task *task, void *arg)
{
    static const char *const verbs[] = {"drain", "decommission", "decommission", "replace",
                                        "recommission"};
    struct cluster_work *w = arg;
    struct client cl = {.w = w, .task = task};
    uint32_t node = 1;
    cl.c.answer_ns = 8 * SIM_SECOND;
    cl.c.log = w->verbose ? stderr : NULL;
    for (; !w->stop && !w->result->failed; client_pause(&cl, 2500)) {
        const char *verb = verbs[client_draw(&cl, sizeof verbs / sizeof *verbs)];
        /* A recommission reuses the previous node, to cancel the last command while it is in
         * progress. */
        if (strcmp(verb, "recommission") != 0)
            node = 1 + (uint32_t)client_draw(&cl, w->n_nodes + w->result->wipes);
        if (client_change_node(&cl) &&
            sql_run(task, &cl.c, "SELECT cairn_node_%s(%u)", verb, node) == SQL_REFUSED &&
            strcmp(cl.c.sqlstate, "55000") != 0 && strcmp(cl.c.sqlstate, "42704") != 0 &&
            !strstr(cl.c.message, "could not fsync file \"store/IDENTITY")) /* An injected fault. */
            work_judge(w, &cl.c, verb);
        if (client_draw(&cl, 3) == 0)
            set_replication(&cl, client_draw(&cl, 2) ? PLACE_REPLICAS_MAX : PLACE_REPLICAS);
        if (w->policies)
            change_policy(&cl);
    }
    struct err err;
    (void)!task_sleep(task, 20 * SIM_SECOND, &err);
    for (int tries = 0; tries < 3; tries++)
        set_replication(&cl, PLACE_REPLICAS);
    for (node = 1; node <= w->n_nodes + w->result->wipes; node++)
        for (int tries = 0; tries < 3; tries++)
            take_back(&cl, node);
    sql_done(&cl.c);
    w->running--;
}

void members_take_orders_back(struct task *task, void *arg)
{
    struct cluster_work *w = arg;
    struct client cl = {.w = w, .task = task};
    cl.c.answer_ns = 8 * SIM_SECOND;
    cl.c.log = w->verbose ? stderr : NULL;
    uint32_t checked = 0;
    while (!w->stop && !w->result->failed) {
        if (!client_change_node(&cl) ||
            sql_run(task, &cl.c, "SELECT cairn_node_drain(2)") != SQL_DONE ||
            sql_run(task, &cl.c, "SELECT cairn_node_recommission(2)") != SQL_DONE) {
            client_pause(&cl, 100);
            continue;
        }
        client_pause(&cl, 300);
        if (sql_run(task, &cl.c, "SELECT cairn_node_recommission(2, true) ->> 'changed'") !=
            SQL_DONE)
            continue;
        checked++;
        if (strcmp(sql_cell(&cl.c, 0), "false") != 0)
            cluster_work_fail(w, "a node that was recommissioned is drained again");
    }
    if (!checked)
        cluster_work_fail(w, "no order was carried out");
    sql_done(&cl.c);
    w->running--;
}

uint32_t members_settled(const struct store *store)
{
    uint32_t held;
    struct store_route route;
    const struct store_identity *id = &store->dir->identity;
    struct node_set holding = NODE_SET_EMPTY;
    for (uint32_t group = 1; store_route(store, group, &route); group++) {
        if (route.n_replicas != membership_wanted_replicas(id, group))
            return 0;
        for (uint32_t i = 0; i < route.n_replicas; i++)
            node_set_add(&holding, route.nodes[i]);
    }
    holding = node_set_minus(holding, node_set_load(&store->membership.nonvoting));
    bool settled = node_set_equal(store_nodes_serving(store), store_nodes(store)) &&
                   node_set_equal(store_nodes_counted(store), holding) &&
                   node_set_is_empty(store_nodes_leaving(store)) &&
                   !store_groups_moving(store, &held);
    return settled ? node_set_count(store_nodes(store)) : 0;
}

uint32_t members_find_empty_voter(const struct store *store, uint64_t *filled_groups)
{
    assert(store_group_count(store) < 64);
    for (uint32_t id = 1; id <= store_group_count(store); id++) {
        const struct group *group = store_find(store, id)->group;
        if (!group || !group->raft || group->stopped)
            continue;

        struct raft_status status;
        raft_status(group->raft, &status);
        bool has_deleted_log = *filled_groups >> id & 1 && !status.last;
        if (has_deleted_log && status.quarantine == RAFT_HEALTHY)
            return id;
        if (group->applied.index)
            *filled_groups |= UINT64_C(1) << id;
    }
    return 0;
}

/* Returns whether every group that could survive the loss of a zone is placed accordingly. */
static bool is_spread_over_zones(const struct store_identity *id)
{
    struct zone_map zones;
    zone_map_init(&zones, id);
    for (uint32_t i = 0; i <= id->n_data_groups; i++) {
        uint32_t replicas = node_set_count(id->roster.holders[i]);
        if (zone_can_spread(&zones, store_identity_known(id), replicas) &&
            zone_excess(&zones, id->roster.holders[i], replicas))
            return false;
    }
    return true;
}

bool members_follow_policy(const struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    const struct place_policy *policy = &id->roster.tablespaces.slots[1].policy;
    char why[BALANCE_TEXT_MAX];
    struct node_set first = region_members(id, policy->regions.names[0]);
    bool is_drained = false;
    for (uint32_t node = 0; (node = node_set_next(first, node));)
        is_drained |= store_node_drains(store, node);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= store_group_count(store); group++) {
        const struct store_route_entry *route = store_find(store, group);
        if (id->roster.tablespaces.slot_of[group] != 1)
            continue;
        if (store_route_has(route, id->node_id) ? !route->group->applied.index
                                                : route->group->tablets.count)
            return false;
        if (atomic_load(&route->leads) && !node_set_has(first, id->node_id) && !is_drained)
            return false;
    }
    return policy->survive && region_is_policy_met(id, store_nodes(store), 1, why, sizeof why);
}

bool members_have_share(const struct store *store)
{
    uint32_t n_nodes = node_set_count(store_nodes(store)), n_groups = store_group_count(store) - 1;
    uint32_t copies = 0;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (store_node_drains(store, node))
            return true; /* Rebalancing is suspended while a node is drained. */
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + n_groups; group++) {
        if (node_set_has(store_group_holders(store, group), store_node_id(store)))
            copies++;
        else if (store_find(store, group)->group->tablets.count)
            return false;
    }
    if (store->dir->identity.nodes[store_node_id(store) - 1].zone[0])
        return is_spread_over_zones(&store->dir->identity);
    return n_groups >= n_nodes && store_data_group_count(store) == n_groups &&
           copies >= PLACE_REPLICAS * n_groups / n_nodes &&
           copies <= (PLACE_REPLICAS * n_groups + n_nodes - 1) / n_nodes;
}
