/* store_membership.c: applies new cluster membership records to a store. The record is defined in
 * store_dir.h, and membership.md has the rules.
 *
 *     placement controller ── system group entry ──> state store ──┐
 *                                                                  ├─> IDENTITY ─> peers, routes,
 *     a node with a newer record ── heartbeat ─────────────────────┘               lease
 *
 * On either path, the record has been committed in the system group (group 1), and it is made
 * durable in the local IDENTITY file before anything uses it. One fiber on core 0 installs new
 * records. It also makes the Raft groups that this node leads move to their assigned nodes
 * (group_reconfigure.c).
 */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/rpc/rpc_generation.h"
#include "base/runtime/periodic.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/placement_pin.h"
#include "storage/tablet/store_sparse.h"
#include "storage/tablet/zone_map.h"

enum { KEEP_MS = 100, PROPOSE_MS = 2000, IDLE_TURNS = 32 };
#define MS UINT64_C(1000000)

void store_roster_publish(struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    const struct store_roster *roster = &id->roster;
    assert(roster->version >= atomic_load(&store->membership.version));
    for (uint32_t i = 0; roster->version && i < store->n_routes; i++)
        store_regions_assign(&store->routes[i], roster->holders[i]);
    for (uint32_t i = 0; i < id->n_nodes; i++)
        atomic_store(&store->peers[i + 1].drained_epoch, id->nodes[i].drained_epoch);
    store_regions_publish(store);
    placement_pins_outdate(store);
    route_summary_invalidate(store);
    atomic_store(&store->membership.open_group_count, store->n_routes - 1 - roster->n_closed);
    atomic_store(&store->n_nodes, id->n_nodes);
    node_set_store(&store->membership.known, store_identity_known(id));
    node_set_store(&store->membership.serving, store_identity_serving(id));
    node_set_store(&store->membership.counted, store_identity_counted(id));
    node_set_store(&store->membership.nonvoting,
                   node_set_minus(store_identity_holding(id), zone_wanted_voters(id)));
    node_set_store(&store->membership.leaving, roster->leaving);
    store_sparse_publish(store);
    store_recovery_publish(store);
    atomic_store(&store->level, id->level);
    atomic_store(&store->published_group_count, store->n_routes);
    atomic_store(&store->membership.version, roster->version);
    buf_reset(&store->membership.record);
    store_identity_encode(id, &store->membership.record);
    store_live_recount(store);
}

/* Merges the membership record in `arg` into the local identity if it is newer. The SQL and HTTP
 * addresses of known nodes are preserved, because each node announces these itself and the local
 * values may be more recent. */
static void merge_membership(struct store_identity *id, void *arg)
{
    const struct store_identity *newer_identity = arg;
    if (newer_identity->roster.version <= id->roster.version)
        return;
    assert(newer_identity->n_data_groups >= id->n_data_groups);
    assert(newer_identity->n_nodes >= id->n_nodes);
    for (uint32_t i = 0; i < newer_identity->n_nodes; i++) {
        struct store_node node = newer_identity->nodes[i];
        if (i < id->n_nodes && node.generation == id->nodes[i].generation) {
            assert(!node_set_has(id->roster.gone, i + 1) ||
                   node_set_has(newer_identity->roster.gone, i + 1));
            memcpy(node.sql, id->nodes[i].sql, sizeof node.sql);
            memcpy(node.http, id->nodes[i].http, sizeof node.http);
        }
        id->nodes[i] = node;
    }
    id->n_nodes = newer_identity->n_nodes;
    id->n_data_groups = newer_identity->n_data_groups;
    id->roster = newer_identity->roster;
    /* A single-node cluster may have raised the cluster version (`level`) locally in the meantime,
     * so never lower it. */
    if (newer_identity->level > id->level)
        id->level = newer_identity->level;
}

static void follow_identity(struct store *store)
{
    if (store->config.on_roster)
        store->config.on_roster(store->config.roster_arg);
    store_roster_publish(store);
}

static int persist_if_newer(struct task *task, struct store *store, const struct buf *bytes,
                            struct err *err)
{
    const struct store_identity *id = &store->dir->identity;
    if (store_identity_roster_version(bytes->data, bytes->len) <= id->roster.version)
        return 0;
    struct store_identity *newer_identity = mem_alloc(sizeof *newer_identity);
    int rc = store_identity_decode(bytes->data, bytes->len, newer_identity, err);
    if (!rc && memcmp(newer_identity->cluster_id, id->cluster_id, sizeof id->cluster_id) != 0)
        rc = err_set(err, ERR_PROTOCOL_VIOLATION,
                     "the membership record belongs to another cluster");
    /* A store never takes the place of the later holder of its number. */
    if (!rc && newer_identity->nodes[id->node_id - 1].generation > store_identity_generation(id))
        rpc_set_superseded(store->rpc);
    else if (!rc)
        rc = store_dir_update(task, store->dir, merge_membership, newer_identity, err);
    free(newer_identity);
    return rc;
}

/* Installs the encoded membership record if it is newer than the current one. The record is
 * published only after all its Raft groups are open on this node (resharding.md, P2). */
static int install_membership(struct task *task, struct store *store, const struct buf *bytes,
                              struct err *err)
{
    const struct store_identity *id = &store->dir->identity;
    if (store_identity_roster_version(bytes->data, bytes->len) <= store_roster_version(store) &&
        id->roster.version == store_roster_version(store))
        return 0;
    mutex_lock_always(task, &store->membership.mutex);
    int rc = persist_if_newer(task, store, bytes, err);
    if (!rc) {
        /* The RPC layer stops listening to former holders before their promises are forgotten. */
        if (store->config.on_roster)
            store->config.on_roster(store->config.roster_arg);
        store_generations_publish(store);
    }
    if (!rc)
        rc = store_groups_add(task, store, err);
    if (!rc)
        store_roster_publish(store);
    mutex_unlock(task, &store->membership.mutex);
    return rc;
}

/* ---- the cluster version of a single-node cluster ---- */

struct version_raise_call {
    struct store *store;
    struct err *err;
    int rc;
};

static void set_level_if_alone(struct store_identity *id, void *rpc)
{
    if (node_set_equal(store_identity_known(id), node_set_of(id->node_id)))
        id->level = rpc_own_level(rpc);
}

static void raise_level(struct task *task, void *arg)
{
    struct version_raise_call *r = arg;
    uint32_t before = store_level(r->store);
    mutex_lock_always(task, &r->store->membership.mutex);
    r->rc = store_dir_update(task, r->store->dir, set_level_if_alone, r->store->rpc, r->err);
    if (!r->rc)
        follow_identity(r->store);
    mutex_unlock(task, &r->store->membership.mutex);
    if (store_level(r->store) > before && r->store->log)
        log_event(r->store->log, LOG_WARN, "finalised", LOG_U64("level", store_level(r->store)),
                  LOG_TEXT("effect", "older releases of Cairn can no longer open this store"));
}

int store_level_raise_alone(struct task *task, struct store *store, struct err *err)
{
    struct version_raise_call r = {.store = store, .err = err};
    core_call(task, store->runtime->cores[0], TASK_TXN, raise_level, &r);
    return r.rc;
}

/* ---- reading and proposing the membership in the system group ---- */

struct system_group_call {
    struct group *group;
    uint32_t known;            /* The membership version that the caller already has. */
    const struct buf *propose; /* The encoded record to propose, or NULL to only read. */
    /* Whether to confirm that this replica is the leader and has applied all committed entries. */
    bool confirm;
    bool leads;
    raft_term term;
    struct buf newer;
};

static void ask_group(struct task *task, void *arg)
{
    struct system_group_call *a = arg;
    struct group *group = a->group;
    /* If the read barrier is canceled, the replica is treated as not being the leader. */
    struct err ignored;
    const uint8_t *bytes;
    size_t len;
    if (a->confirm && group_read_barrier(task, group, &a->leads, &ignored))
        a->leads = false;
    a->term = group_term(group);
    mono_ns until = env_mono_ns(group->store->env) + PROPOSE_MS * MS;
    bool proposed = a->propose && group_propose_roster(group, a->propose->data, a->propose->len);
    while (proposed && group_roster(group, &bytes, &len) <= a->known && group_is_leader(group) &&
           wait_queue_wait(task, &group->changed, until) == PARK_WOKEN)
        ;
    if (group_roster(group, &bytes, &len) > a->known)
        buf_put(&a->newer, bytes, len);
}

/* Reads the membership record from the system group, after proposing a->propose if it is set, and
 * installs the record if it is newer. If `same` is not NULL, sets it to whether the committed
 * record is the proposed one. */
static int follow_group(struct task *task, struct store *store, struct system_group_call *a,
                        bool *same, struct err *err)
{
    const struct store_route_entry *route = store_find(store, PLACE_SYSTEM_GROUP);
    a->group = route->group;
    core_call(task, store->runtime->cores[route->core], TASK_TXN, ask_group, a);
    if (same)
        *same = a->newer.len && a->newer.len == a->propose->len &&
                memcmp(a->newer.data, a->propose->data, a->newer.len) == 0;
    int rc = install_membership(task, store, &a->newer, err);
    buf_done(&a->newer);
    return rc;
}

int store_roster_refresh(struct task *task, struct store *store, uint64_t *leading_term,
                         struct err *err)
{
    struct system_group_call a = {.known = store_roster_version(store), .confirm = true};
    int rc = follow_group(task, store, &a, NULL, err);
    *leading_term = a.leads ? a.term : 0;
    return rc;
}

int store_roster_propose(struct task *task, struct store *store, const struct store_identity *next,
                         bool *taken, struct err *err)
{
    struct buf bytes = {0};
    assert(next->roster.version);
    store_identity_encode(next, &bytes);
    struct system_group_call a = {.known = next->roster.version - 1, .propose = &bytes};
    int rc = follow_group(task, store, &a, taken, err);
    buf_done(&bytes);
    return rc;
}

/* ---- the fiber that follows the membership ---- */

struct reconfigure_call {
    struct group *group;
    /* If the replica has moved off this node, the nodes that now hold complete replicas. Otherwise
     * empty. */
    struct node_set moved_to;
    uint32_t epoch_to_start;
    bool is_leader, has_data, is_steering; /* The state in which the replica was found. */
};

static void reconfigure_group(struct task *task, void *arg)
{
    struct reconfigure_call *s = arg;
    s->is_leader = group_is_leader(s->group);
    s->has_data = s->group->applied.index != 0;
    group_follow_recovery(task, s->group, s->epoch_to_start);
    s->is_steering = group_steer(s->group);
    if (!node_set_is_empty(s->moved_to))
        group_shed(task, s->group, s->moved_to);
}

/* Returns the nodes that hold the group's voting replicas if the local replica may be deleted, and
 * the empty set otherwise. The replica may be deleted once it is not assigned to this node, and
 * all of them report that their replicas are in place (resharding.md, P4). */
static struct node_set find_successors(const struct store *store,
                                       const struct store_route_entry *route)
{
    struct node_set holders = node_set_load(&route->holders);
    if (store_route_has(route, store->node))
        return NODE_SET_EMPTY;
    if (store_has_bug(store, STORE_BUG_SHED_EARLY))
        return holders;
    for (uint32_t node = 0; (node = node_set_next(holders, node));) {
        struct store_report report = store_report_of(store, node);
        if (!store_node_alive(store, node) || !report.in_place ||
            report.roster_version != store_roster_version(store))
            return NODE_SET_EMPTY;
    }
    return holders;
}

/* Returns whether the replica leads, and is new to that or has to move the group or its leader. */
static bool has_leader_work(const struct store *store, const struct store_route_entry *route)
{
    if (!atomic_load(&route->leads))
        return false;
    return !route->was_leader || !store_route_is_settled(route) ||
           store_node_drains(store, store->node);
}

/* Lets a leader move its group, and deletes a replica that has moved away. A replica that stays in
 * a settled group and one without data have nothing to do. Most are like that, so they are visited
 * only in one of IDLE_TURNS turns, and once after each new record. */
static void keep_group(struct task *task, struct store *store, struct store_route_entry *route,
                       uint32_t turn)
{
    uint32_t version = store_roster_version(store);
    if (route->idle_at_version == version && !has_leader_work(store, route) &&
        (turn + route->config.group_id) % IDLE_TURNS)
        return;
    struct reconfigure_call s = {route->group, find_successors(store, route),
                                 store_epoch_to_start(store, route->config.group_id)};
    core_call(task, store->runtime->cores[route->core], TASK_TXN, reconfigure_group, &s);
    route->check_count++;
    route->was_leader = s.is_leader;
    bool is_idle = !s.is_steering && (!s.has_data || store_route_has(route, store->node));
    route->idle_at_version = is_idle && !s.epoch_to_start ? version : 0;
}

static int follow_membership(struct task *task, struct store *store, uint32_t turn, struct err *err)
{
    struct buf received = store->membership.received;
    store->membership.received = (struct buf){0};
    int rc = install_membership(task, store, &received, err);
    buf_done(&received);
    struct system_group_call a = {.known = store_roster_version(store)};
    if (!rc)
        rc = follow_group(task, store, &a, NULL, err);
    for (uint32_t i = 0; !rc && store_roster_version(store) && i < store->n_routes; i++)
        keep_group(task, store, &store->routes[i], turn);
    store_regions_confirm_moves(store);
    return rc;
}

void store_roster_keep(struct task *task, void *arg)
{
    struct store *store = arg;
    bool failing = false;
    uint32_t turn = 0;
    do {
        struct err err;
        bool failed = follow_membership(task, store, turn++, &err) != 0;
        if (failed && !failing && store->log)
            log_event(store->log, LOG_ERROR, "roster_not_taken", LOG_ERR(&err));
        failing = failed;
    } while (wait_queue_wait(task, &store->membership.news,
                             periodic_next(store->env, KEEP_MS * MS)) != PARK_CANCELED);
}
