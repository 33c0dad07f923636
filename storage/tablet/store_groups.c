/* store_groups.c: opens a store's replicas at startup and when the cluster membership adds a Raft
 * group (resharding.md, P1). It also serves the placement controller's requests to the groups that
 * this node leads. */
#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/place.h"
#include "storage/tablet/route_visit.h"

struct open_call {
    struct store_core *sc;
    struct store_route_entry *route;
    int rc;
    struct err *err;
};

static void open_group(struct task *task, void *arg)
{
    struct open_call *call = arg;
    call->rc = group_open(task, call->sc, call->route, &call->route->group, call->err);
}

int store_groups_open(struct task *task, struct store *store, uint32_t first, uint32_t end,
                      struct err *err)
{
    for (struct store_route_entry *r = store->routes + first; r < store->routes + end; r++)
        r->core = place_core(r->config.group_id, store->runtime->serving_count);
    for (struct store_route_entry *r = store->routes + first; r < store->routes + end; r++) {
        struct open_call call = {.sc = &store->cores[r->core], .route = r, .err = err};
        core_call(task, call.sc->core, TASK_CONSENSUS, open_group, &call);
        if (call.rc)
            return call.rc;
    }
    return 0;
}

static void start_group(struct task *task, void *arg)
{
    struct group *group = arg;
    const struct store_route_entry *route = group->route;
    group_start(group);
    /* In a new cluster, the first replica listed for each group starts an election at once, so that
     * the leaders are distributed across the nodes from the start. */
    if (group->store->first_boot && !route->is_new &&
        route->config.nodes[0] == store_replica_id(group->store, group->store->node)) {
        struct raft_event event = {.kind = RAFT_EV_CAMPAIGN};
        group_step(group, &event);
    }
}

void store_groups_start(struct task *task, struct store *store, uint32_t first)
{
    for (uint32_t i = first; i < store->n_routes; i++)
        core_call(task, store->runtime->cores[store->routes[i].core], TASK_CONSENSUS, start_group,
                  store->routes[i].group);
}

int store_groups_add(struct task *task, struct store *store, struct err *err)
{
    const struct store_identity *id = &store->dir->identity;
    uint32_t end = 1 + id->n_data_groups;
    int rc = 0;
    if (!id->roster.n_added || store->n_routes == end)
        return 0;
    struct store_group_config *configs = mem_zalloc(end, sizeof *configs);
    store_identity_groups(id, configs);
    for (uint32_t i = store->n_routes; i < end && !rc; i++) {
        store->routes[i].config = configs[i];
        node_set_store(&store->routes[i].holders, id->roster.holders[i]);
        store->routes[i].is_new = true;
        rc = store_groups_open(task, store, i, i + 1, err);
        if (rc)
            break;
        store->n_routes = i + 1;
        route_summary_invalidate(store);
        store_groups_start(task, store, i);
    }
    free(configs);
    return rc;
}

/* ---- requests of the placement controller ---- */

struct leader_call {
    struct group *group;
    uint32_t target, lull_ms;
    bool anyway;
};

static void call_leader(struct task *task, struct store *store, uint32_t group_id, task_fn *fn,
                        struct leader_call *call)
{
    const struct store_route_entry *route = store_find(store, group_id);
    if (!route || !atomic_load(&route->leads) || atomic_load(&store->stopping))
        return;
    call->group = route->group;
    core_call(task, store->runtime->cores[route->core], TASK_TXN, fn, call);
}

struct measure_call {
    struct buf *sizes, *requests;
};

static void measure_group(void *arg, struct store_route_entry *route)
{
    const struct measure_call *call = arg;
    if (group_is_leader(route->group)) {
        buf_put_le32(call->sizes, route->config.group_id);
        buf_put_le64(call->sizes, route->group->tablets.lsms.file_bytes);
    }

    struct list_node *link;
    while (call->requests && (link = list_pop_front(&route->group->tablets.requested))) {
        struct group_tablet *tablet = container_of(link, struct group_tablet, requested_link);
        buf_put_le64(call->requests, lsm_schema(tablet->lsm)->home);
        buf_put_le64(call->requests, tablet->requests);
        tablet->requests = 0;
    }
}

void store_weigh_led(struct task *task, struct store *store, struct buf *sizes,
                     struct buf *requests)
{
    if (atomic_load(&store->stopping))
        return;
    struct measure_call call = {sizes, requests};
    route_visit_run(task, (struct route_visit){store, store->n_routes, true, measure_group, &call});
}

uint32_t store_bugs(const struct store *store)
{
    return store->config.bugs;
}

void store_set_copy_rate(struct store *store, uint64_t bytes_per_second)
{
    if (atomic_exchange(&store->copies.rate, bytes_per_second) == bytes_per_second)
        return;

    /* The reserved time slots were made for the old limit. */
    atomic_store(&store->copies.sent_at, 0);
    atomic_store(&store->copies.received_at, 0);
}

static void transfer_leadership(struct task *task, void *arg)
{
    const struct leader_call *call = arg;
    group_follow_advice(task, call->group, call->target, call->lull_ms, call->anyway);
}

void store_give_lead(struct task *task, struct store *store, uint32_t group_id, uint32_t target,
                     uint32_t lull_ms, bool anyway)
{
    struct leader_call call = {.target = target, .lull_ms = lull_ms, .anyway = anyway};
    call_leader(task, store, group_id, transfer_leadership, &call);
}
