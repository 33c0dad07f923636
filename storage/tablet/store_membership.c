/* store_membership.c: a store follows the roster (store_dir.h; membership.md has the rules).
 *
 *     the steward ── entry of group 1 ──> its state store ──┐
 *                                                           ├──> IDENTITY ──> peers, routes, lease
 *     a node that has a newer one ── with a heartbeat ──────┘
 *
 * Whichever way it comes, a roster was committed in group 1, and is durable here before anything
 * goes by it. One fiber on core 0, the keeper, takes it over and has the groups that this node
 * leads steered to where it wants them (group_reconfigure.c).
 */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/group_int.h"

enum { KEEP_MS = 100, PROPOSE_MS = 2000 };
#define MS UINT64_C(1000000)

void store_roster_publish(struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    const struct store_roster *roster = &id->roster;
    assert(roster->version >= atomic_load(&store->roster_version));
    for (uint32_t i = 0; roster->version && i < store->n_routes; i++)
        atomic_store(&store->routes[i].holders, roster->holders[i]);
    for (uint32_t i = 0; i < id->n_nodes; i++)
        atomic_store(&store->peers[i + 1].drained_epoch, id->nodes[i].drained_epoch);
    atomic_store(&store->n_open_groups, store->n_routes - 1 - roster->n_closed);
    atomic_store(&store->n_nodes, id->n_nodes);
    atomic_store(&store->known, store_identity_known(id));
    atomic_store(&store->serving, store_identity_serving(id));
    atomic_store(&store->counted, store_identity_counted(id));
    atomic_store(&store->leaving, roster->leaving);
    atomic_store(&store->level, store_identity_level(id));
    atomic_store(&store->roster_version, roster->version);
    buf_reset(&store->roster_bytes);
    store_identity_encode(id, &store->roster_bytes);
    store_live_recount(store);
}

/* Where clients and operators reach a node, it announces itself: that may be newer. */
static void merge_roster(struct store_identity *id, void *arg)
{
    const struct store_identity *news = arg;
    if (news->roster.version <= id->roster.version)
        return;
    assert(news->n_data_groups >= id->n_data_groups);
    assert(news->n_nodes >= id->n_nodes && !(id->roster.gone & ~news->roster.gone));
    for (uint32_t i = 0; i < news->n_nodes; i++) {
        struct store_node node = news->nodes[i];
        if (i < id->n_nodes) {
            memcpy(node.sql, id->nodes[i].sql, sizeof node.sql);
            memcpy(node.http, id->nodes[i].http, sizeof node.http);
        }
        id->nodes[i] = node;
    }
    id->n_nodes = news->n_nodes;
    id->n_data_groups = news->n_data_groups;
    id->roster = news->roster;
    if (news->level > id->level) /* a node that was alone may have raised its own meanwhile */
        id->level = news->level;
}

static void follow_identity(struct store *store)
{
    if (store->config.on_roster)
        store->config.on_roster(store->config.roster_arg);
    store_roster_publish(store);
}

static int keep_newer(struct task *task, struct store *store, const struct buf *bytes,
                      struct err *err)
{
    const struct store_identity *id = &store->dir->identity;
    if (store_identity_roster_version(bytes->data, bytes->len) <= id->roster.version)
        return 0;
    struct store_identity *news = mem_alloc(sizeof *news);
    int rc = store_identity_decode(bytes->data, bytes->len, news, err);
    if (!rc && memcmp(news->cluster_id, id->cluster_id, sizeof id->cluster_id) != 0)
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "the roster is that of another cluster");
    if (!rc)
        rc = store_dir_update(task, store->dir, merge_roster, news, err);
    free(news);
    return rc;
}

/* Nothing goes by a roster before its groups are open here (resharding.md, P2). */
static int adopt(struct task *task, struct store *store, const struct buf *bytes, struct err *err)
{
    const struct store_identity *id = &store->dir->identity;
    if (store_identity_roster_version(bytes->data, bytes->len) <= store_roster_version(store) &&
        id->roster.version == store_roster_version(store))
        return 0;
    mutex_lock_always(task, &store->adopting);
    int rc = keep_newer(task, store, bytes, err);
    if (!rc)
        rc = store_groups_add(task, store, err);
    if (!rc)
        follow_identity(store);
    mutex_unlock(task, &store->adopting);
    return rc;
}

/* ---- the level of a node that is alone ---- */

struct raising {
    struct store *store;
    struct err *err;
    int rc;
};

static void set_level_if_alone(struct store_identity *id, void *rpc)
{
    if (store_identity_known(id) == node_set_of(id->node_id))
        id->level = rpc_own_level(rpc);
}

static void raise_level(struct task *task, void *arg)
{
    struct raising *r = arg;
    uint32_t before = store_level(r->store);
    mutex_lock_always(task, &r->store->adopting);
    r->rc = store_dir_update(task, r->store->dir, set_level_if_alone, r->store->rpc, r->err);
    if (!r->rc)
        follow_identity(r->store);
    mutex_unlock(task, &r->store->adopting);
    if (store_level(r->store) > before && r->store->log)
        log_event(r->store->log, LOG_WARN, "finalised", LOG_U64("level", store_level(r->store)),
                  LOG_TEXT("effect", "older versions of Cairn do not open this store any more"));
}

int store_level_raise_alone(struct task *task, struct store *store, struct err *err)
{
    struct raising r = {.store = store, .err = err};
    core_call(task, store->runtime->cores[0], TASK_TXN, raise_level, &r);
    return r.rc;
}

/* ---- group 1 ---- */

struct agreed {
    struct group *group;
    uint32_t known;            /* the version of the one who asks */
    const struct buf *propose; /* NULL: it only looks */
    bool confirm;              /* that this replica leads and has applied all there is */
    bool leads;
    raft_term term;
    struct buf newer;
};

static void ask_group(struct task *task, void *arg)
{
    struct agreed *a = arg;
    struct group *group = a->group;
    struct err ignored; /* cancelled: it does not lead then */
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

/* Takes over what group 1 has agreed on, if that is newer. *same: it is what was proposed. */
static int follow_group(struct task *task, struct store *store, struct agreed *a, bool *same,
                        struct err *err)
{
    const struct store_route_entry *route = store_find(store, PLACE_SYSTEM_GROUP);
    a->group = route->group;
    core_call(task, store->runtime->cores[route->core], TASK_TXN, ask_group, a);
    if (same)
        *same = a->newer.len && a->newer.len == a->propose->len &&
                memcmp(a->newer.data, a->propose->data, a->newer.len) == 0;
    int rc = adopt(task, store, &a->newer, err);
    buf_done(&a->newer);
    return rc;
}

int store_roster_refresh(struct task *task, struct store *store, uint64_t *leading_term,
                         struct err *err)
{
    struct agreed a = {.known = store_roster_version(store), .confirm = true};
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
    struct agreed a = {.known = next->roster.version - 1, .propose = &bytes};
    int rc = follow_group(task, store, &a, taken, err);
    buf_done(&bytes);
    return rc;
}

/* ---- the keeper ---- */

struct steering {
    struct group *group;
    node_set gone_to; /* it has been moved away from here, and is whole on these */
};

static void steer_group(struct task *task, void *arg)
{
    const struct steering *s = arg;
    group_steer(s->group);
    if (s->gone_to)
        group_shed(task, s->group, s->gone_to);
}

/* resharding.md, P4. Older programs would not know what is left of it. */
static node_set find_successors(const struct store *store, node_set holders)
{
    if (node_set_has(holders, store->node) || store_level(store) < STORE_SPREAD_LEVEL)
        return 0;
    if (store_has_bug(store, STORE_BUG_SHED_EARLY))
        return holders;
    for (uint32_t node = 0; (node = node_set_next(holders, node));) {
        struct store_report report = store_report_of(store, node);
        if (!store_node_alive(store, node) || !report.in_place ||
            report.roster_version != store_roster_version(store))
            return 0;
    }
    return holders;
}

static int keep(struct task *task, struct store *store, struct err *err)
{
    struct buf heard = store->roster_heard;
    store->roster_heard = (struct buf){0};
    int rc = adopt(task, store, &heard, err);
    buf_done(&heard);
    struct agreed a = {.known = store_roster_version(store)};
    if (!rc)
        rc = follow_group(task, store, &a, NULL, err);
    for (uint32_t i = 0; !rc && store_roster_version(store) && i < store->n_routes; i++) {
        const struct store_route_entry *route = &store->routes[i];
        struct steering s = {route->group, find_successors(store, atomic_load(&route->holders))};
        core_call(task, store->runtime->cores[route->core], TASK_TXN, steer_group, &s);
    }
    return rc;
}

void store_roster_keep(struct task *task, void *arg)
{
    struct store *store = arg;
    bool failing = false;
    do {
        struct err err;
        bool failed = keep(task, store, &err) != 0;
        if (failed && !failing && store->log)
            log_event(store->log, LOG_ERROR, "roster_not_taken", LOG_ERR(&err));
        failing = failed;
    } while (wait_queue_wait(task, &store->roster_news, env_mono_ns(store->env) + KEEP_MS * MS) !=
             PARK_CANCELED);
}
