/* store.c: opening and closing a store; its status. See store.h. */
#include "storage/tablet/store.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/tablet/group_digest.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_range_prepare.h"
#include "storage/tablet/group_retention.h"
#include "storage/tablet/place.h"
#include "storage/tablet/route_visit.h"
#include "storage/tablet/snapshot_inbox.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_lsm.h"

enum { PINS_MAX = 32, TURN_NS = 1000000, HANDOVER_ROUND_TRIPS = 16 };
enum { QUIET_TURNS = 2, QUIET_SHARE = 4096 }; /* of log_bytes_max, in a turn of upkeep */
enum { TABLET_TURNS = 5 };                    /* Idle tablets are looked for this rarely. */
enum { ROOM_SHARE = 32 };                     /* of log_bytes_max, between two shrinks for room */

/* ---- port ---- */

struct store_port *store_port_create(struct rpc *rpc)
{
    struct store_port *port = mem_zalloc(1, sizeof *port);
    port->rpc = rpc;
    rpc_handle(rpc, STORE_METHOD_RAFT, "raft", store_on_raft, port);
    rpc_handle(rpc, STORE_METHOD_LIVENESS, "liveness", store_on_heartbeat, port);
    rpc_handle_stream(rpc, STORE_METHOD_SNAPSHOT, "snapshot", group_on_snapshot, port);
    rpc_handle_stream(rpc, STORE_METHOD_COPY, "tablet_copy", group_on_copy, port);
    rpc_handle(rpc, STORE_METHOD_TABLETS, "tablet_list", group_on_list_tablets, port);
    rpc_handle(rpc, STORE_METHOD_DIGEST, "tablet_digest", group_on_digest, port);
    rpc_handle(rpc, STORE_METHOD_FLOOR, "log_floor", group_retention_on_request, port);
    rpc_handle_stream(rpc, STORE_METHOD_RANGE_FILES, "range_files", group_on_range_files, port);
    rpc_handle(rpc, STORE_METHOD_CHECKPOINT, "checkpoint", group_on_checkpoint, port);
    rpc_handle(rpc, STORE_METHOD_RANGE_PREPARE, "range_prepare", group_on_range_prepare, port);
    return port;
}

void store_port_destroy(struct store_port *port)
{
    free(port);
}

/* ---- opening ---- */

static void fail_from_below(void *arg, const struct err *err)
{
    store_fail(arg, err);
}

static int open_engines(struct task *task, struct store *store, struct err *err)
{
    char path[256];
    enum fs_result result;
    store_dir_path(store->dir, "log", path, sizeof path);
    int rc = fs_mkdir(task, path, &result, err);
    if (!rc && result == FS_OK)
        rc = fs_sync_dir(task, store->dir->path, err);
    if (rc)
        return rc;
    struct wal_config wal = {.log_bytes_max = store->config.log_bytes_max,
                             .segment_bytes = store->config.log_segment_bytes,
                             .pending_bytes_max = store->config.log_pending_bytes_max,
                             .on_fatal = fail_from_below,
                             .fatal_arg = store,
                             .reserved_bytes = &store->copies.incoming_bytes};
    rc = wal_open(task, path, &wal, &store->wal, err);
    if (rc)
        return rc;
    struct lsm_node_config lsm = {.block_cache_bytes = store->config.block_cache_bytes,
                                  .memtable_bytes_max = store->config.memtable_bytes_max,
                                  .compactions_max = store_lsm_compactions_max(store),
                                  .core_count = store->runtime->core_count,
                                  .open_files_max = store_lsm_open_files_max(store),
                                  .on_fatal = fail_from_below,
                                  .fatal_arg = store};
    return lsm_node_open(task, store->dir->path, &lsm, &store->lsm, err);
}

static int compare_routes(const void *a, const void *b)
{
    const struct store_route_entry *x = a, *y = b;
    return (x->config.group_id > y->config.group_id) - (x->config.group_id < y->config.group_id);
}

static int open_groups(struct task *task, struct store *store, struct err *err)
{
    const struct store_config *config = &store->config;
    assert(config->n_groups <= 1 + PLACE_DATA_GROUPS_MAX);
    store->routes = mem_zalloc(1 + PLACE_DATA_GROUPS_MAX, sizeof *store->routes);
    for (size_t i = 0; i < config->n_groups; i++)
        store->routes[i].config = config->groups[i];
    qsort(store->routes, config->n_groups, sizeof *store->routes, compare_routes);
    for (size_t i = 0; i < config->n_groups; i++)
        node_set_store(&store->routes[i].holders, place_nodes_of(&store->routes[i].config));
    store->n_routes = (uint32_t)config->n_groups;
    store_generations_publish(store);
    store_roster_publish(store);
    return store_groups_open(task, store, 0, store->n_routes, err);
}

static struct store *create_store(struct env *env, struct store_dir *dir,
                                  const struct store_config *config, struct runtime *runtime)
{
    struct store *store = mem_zalloc(1, sizeof *store);
    store->env = env;
    store->runtime = runtime;
    store->dir = dir;
    store->config = *config;
    store->log = config->log;
    store->rpc = config->rpc;
    store->node = dir->identity.node_id;
    store->boot_epoch = dir->identity.boot_epoch;
    memcpy(store->cluster_id, dir->identity.cluster_id, sizeof store->cluster_id);
    wait_queue_init(&store->membership.news);
    mutex_init(&store->membership.mutex);
    store->copies.inbox = snapshot_inbox_create(store);
    store->boot_us = store_now_us(store);
    if (!store->config.max_clock_offset_us)
        store->config.max_clock_offset_us = STORE_CLOCK_OFFSET_US;
    uint64_t log_bytes = optimization_scale(STORE_LOG_BYTES, 2 << 20);
    if (!store->config.log_bytes_max) /* A shorter WAL would force flushes ahead of the budget. */
        store->config.log_bytes_max =
            config->memtable_bytes_max > log_bytes ? config->memtable_bytes_max : log_bytes;
    if (!store->config.log_retain_bytes)
        store->config.log_retain_bytes = optimization_scale(STORE_LOG_RETAIN_BYTES, 1);
    hlc_init(&store->hlc, env, store->config.max_clock_offset_us);
    store->peers = mem_zalloc(STORE_NODES_MAX + 1, sizeof *store->peers);
    store->cores = mem_zalloc(runtime->core_count, sizeof *store->cores);
    for (uint32_t node = 1; node <= STORE_NODES_MAX; node++)
        store->peers[node].node = node;
    for (uint32_t i = 0; i < runtime->core_count; i++)
        store_core_init(&store->cores[i], store, runtime->cores[i]);
    return store;
}

static void call_groups(struct task *task, struct store *store, task_fn *fn)
{
    for (uint32_t i = 0; i < store->n_routes; i++)
        if (store->routes[i].group)
            core_call(task, store->runtime->cores[store->routes[i].core], TASK_CONSENSUS, fn,
                      store->routes[i].group);
}

struct pin_call {
    struct store_route_entry *route;
    raft_index upto;
};

static void checkpoint_pinned(struct task *task, void *arg)
{
    struct pin_call *call = arg;
    group_checkpoint_start(call->route->group, call->upto);
}

static void look_for_damage(struct task *task, void *arg)
{
    group_mend_start(arg);
}

/* Something could not be read since the last look: whose it was, the tablets know. */
static void mend_tablets(struct task *task, struct store *store)
{
    struct lsm_node_stats stats;
    lsm_node_stats_get(store->lsm, &stats);
    if (stats.corrupt_blocks == store->upkeep.corruptions_seen)
        return;
    store->upkeep.corruptions_seen = stats.corrupt_blocks;
    call_groups(task, store, look_for_damage);
}

static void checkpoint_long(struct task *task, void *arg)
{
    group_checkpoint_start(arg, 0);
}

/* What the log had taken in all. */
struct log_watch {
    uint64_t last_turn, last_shrink;
    uint32_t quiet_turns;
};

static bool are_all_alive(const struct store *store)
{
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (!store_node_alive(store, node))
            return false;
    return true;
}

/* After a load, once it is quiet. A node that is away may still want the entries. */
static void shrink_quiet_log(struct store *store, struct log_watch *watch)
{
    struct wal_stats stats;
    wal_stats_get(store->wal, &stats);
    uint64_t bytes = stats.appended_bytes, much = store->config.log_bytes_max;
    much = much < STORE_LOG_BYTES ? much : STORE_LOG_BYTES;
    watch->quiet_turns = bytes - watch->last_turn > much / QUIET_SHARE ? 0 : watch->quiet_turns + 1;
    watch->last_turn = bytes;
    if (watch->quiet_turns >= QUIET_TURNS && bytes - watch->last_shrink >= much &&
        are_all_alive(store) && wal_shrink(store->wal))
        watch->last_shrink = bytes;
}

/* Shrinking begins a new segment, so it is repeated only after the log has grown again. */
static void shrink_log_for_room(struct store *store, struct log_watch *watch)
{
    struct wal_stats stats;
    if (!atomic_exchange(&store->upkeep.wants_room, false))
        return;
    wal_stats_get(store->wal, &stats);
    uint64_t grown = stats.appended_bytes - watch->last_shrink;
    if (watch->last_shrink && grown < store->config.log_bytes_max / ROOM_SHARE)
        return;
    if (wal_shrink(store->wal))
        watch->last_shrink = stats.appended_bytes;
}

/* Keeps the log short: groups that hold old segments are checkpointed, and those that recovery
 * would read much of. */
static void run_upkeep(struct task *task, void *arg)
{
    struct store *store = arg;
    struct log_watch watch = {0};
    struct err err;
    for (uint64_t turn = 1; !task_sleep(task, STORE_UPKEEP_MS * UINT64_C(1000000), &err); turn++) {
        if (turn % TABLET_TURNS == 0)
            store_lsm_maintain(task, store);
        mend_tablets(task, store);
        snapshot_inbox_sweep(task, store->copies.inbox, store_disk_is_full(store));
        shrink_quiet_log(store, &watch);
        shrink_log_for_room(store, &watch);
        struct wal_pin pins[PINS_MAX];
        size_t n = 0;
        int rc = wal_maintain(task, store->wal, pins, PINS_MAX, &n, &err);
        if (rc && store->log)
            log_event(store->log, LOG_ERROR, "log_upkeep_failed", LOG_ERR(&err));
        for (size_t i = 0; i < n; i++) {
            struct pin_call call = {store_find(store, (uint32_t)pins[i].group), pins[i].upto};
            if (call.route)
                core_call(task, store->runtime->cores[call.route->core], TASK_BACKGROUND,
                          checkpoint_pinned, &call);
        }
        if (n)
            call_groups(task, store, checkpoint_long);
    }
}

int store_open(struct task *task, struct env *env, struct store_dir *take_dir,
               const struct store_config *config, struct store **out, struct err *err)
{
    struct runtime *runtime = task_core(task)->runtime;
    if (!take_dir->has_identity || !take_dir->identity.complete) {
        store_dir_close(task, take_dir);
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "the store does not belong to a cluster yet");
    }
    int rc = store_dir_boot(task, take_dir, err);
    if (rc) {
        store_dir_close(task, take_dir);
        return rc;
    }
    struct store *store = create_store(env, take_dir, config, runtime);
    store->first_boot = take_dir->identity.boot_epoch ==
                        store_epoch_base(store_identity_generation(&take_dir->identity)) + 1;
    rc = open_engines(task, store, err);
    if (!rc)
        rc = open_groups(task, store, err);
    if (rc) {
        atomic_store(&store->failed, true); /* nothing to hand over, nothing to save */
        store_close(task, store);
        return rc;
    }
    *out = store; /* callbacks may ask the floor above for it */
    atomic_store(&config->port->store, store);
    store_groups_start(task, store, 0);
    store_live_start(store);
    store->upkeep.task =
        task_spawn_joinable(runtime->cores[0], TASK_BACKGROUND, "store_upkeep", run_upkeep, store);
    store->scrub.task =
        task_spawn_joinable(runtime->cores[0], TASK_BACKGROUND, "scrub", store_scrub_run, store);
    store->membership.task =
        task_spawn_joinable(runtime->cores[0], TASK_TXN, "roster", store_roster_keep, store);
    return 0;
}

/* ---- closing ---- */

static void hand_over(struct task *task, void *arg)
{
    struct group *group = arg;
    const struct store *store = group->store;
    if (group->role == RAFT_LEADER && !store_is_alone(store) && store_has_quorum(store) &&
        env_mono_ns(store->env) < store->handover_until)
        group_hand_over(task, group, 0, GROUP_LULL_MS, true);
}

/* Whoever was handed leadership meanwhile says so at once rather than by silence. */
static void resign_group(struct task *task, void *arg)
{
    struct err err;
    group_resign(arg);
    if (task_sleep(task, TURN_NS, &err)) /* the message leaves at the end of the turn */
        return;
}

static void save_group(struct task *task, void *arg)
{
    struct group *group = arg;
    struct err err;
    int rc = group->applied.complete == group->checkpoint.index
                 ? 0
                 : group_checkpoint(task, group, NULL, &err);
    if (rc && rc != ERR_ADMIN_SHUTDOWN && group->store->log) /* the log still has it all */
        log_event(group->store->log, LOG_WARN, "checkpoint_failed", LOG_U64("group", group->id),
                  LOG_ERR(&err));
}

static void close_group(struct task *task, void *arg)
{
    group_close(task, arg);
}

static void settle_core(struct task *task, void *arg)
{
    struct store_core *sc = arg;
    store_core_settle(task, sc);
    while (sc->core->index == 0 && atomic_load(&sc->store->fatal.is_posted))
        task_yield(task);
}

static void end_waits(struct task *task, void *arg)
{
    group_proposals_fail(arg, GROUP_UNKNOWN);
}

void store_end_waits(struct task *task, struct store *store)
{
    call_groups(task, store, end_waits);
}

static void deliver_held(struct task *task, void *arg)
{
    store_deliver_held(arg);
}

void store_leave(struct task *task, struct store *store)
{
    task_cancel(store->membership.task, ERR_ADMIN_SHUTDOWN, "the store is closing");
    task_join(task, store->membership.task);
    /* While commands are still taken: transactions that are under way shall end here. */
    store->handover_until = env_mono_ns(store->env) + STORE_HANDOVER_MS * UINT64_C(1000000) +
                            HANDOVER_ROUND_TRIPS * store_round_trip_us_max(store) * 1000;
    if (!atomic_load(&store->failed))
        call_groups(task, store, hand_over);
    atomic_store(&store->stopping, true);
    for (uint32_t i = 0; i < store->runtime->core_count; i++)
        core_call(task, store->cores[i].core, TASK_CONSENSUS, deliver_held, &store->cores[i]);
    store_live_stop(store);
    task_cancel(store->upkeep.task, ERR_ADMIN_SHUTDOWN, "the store is closing");
    task_join(task, store->upkeep.task);
    task_cancel(store->scrub.task, ERR_ADMIN_SHUTDOWN, "the store is closing");
    task_join(task, store->scrub.task);
    if (!atomic_load(&store->failed)) {
        call_groups(task, store, resign_group);
        atomic_store(&store->save_until,
                     env_mono_ns(store->env) + STORE_SAVE_MS * UINT64_C(1000000));
        call_groups(task, store, save_group);
        call_groups(task, store, resign_group);
    }
    store_end_waits(task, store);
}

void store_close(struct task *task, struct store *store)
{
    atomic_store(&store->config.port->store, NULL);
    call_groups(task, store, close_group);
    if (store->wal)
        wal_close(task, store->wal);
    if (store->lsm)
        lsm_node_close(task, store->lsm);
    for (uint32_t i = 0; i < store->runtime->core_count; i++) {
        core_call(task, store->cores[i].core, TASK_CONSENSUS, settle_core, &store->cores[i]);
        store_core_done(&store->cores[i]);
    }
    snapshot_inbox_destroy(store->copies.inbox);
    hlc_done(&store->hlc);
    store_dir_close(task, store->dir);
    buf_done(&store->membership.record);
    buf_done(&store->membership.received);
    free(store->routes);
    free(store->peers);
    free(store->cores);
    free(store);
}

/* ---- status ---- */

struct status_call {
    bool with_tablets;
    struct arena *arena;
    struct store_group_status *all; /* It is indexed like the routes. */
};

static const char *describe_damage(const struct lsm *lsm, struct arena *arena)
{
    struct lsm_damage damage;
    char text[700];
    if (!lsm_damage_get(lsm, &damage))
        return NULL;
    int len = snprintf(text, sizeof text, "%s at offset %llu", damage.path,
                       (unsigned long long)damage.offset);
    return arena_memdup(arena, text, (size_t)len + 1);
}

static void fill_tablets(struct status_call *call, struct group *group,
                         struct store_group_status *out)
{
    out->n_tablets = (uint32_t)group->tablets.count;
    out->tablets = arena_array(call->arena, struct store_tablet_status, group->tablets.count + 1);
    for (size_t i = 0; i < group->tablets.count; i++) {
        const struct lsm *lsm = group->tablets.items[i]->lsm;
        struct lsm_stats stats;
        lsm_stats_get(lsm, &stats);
        out->tablets[i] =
            (struct store_tablet_status){.storage = group->tablets.items[i]->id.storage,
                                         .shard = group->tablets.items[i]->id.shard,
                                         .version = lsm_schema(lsm)->version,
                                         .rows = stats.rows_est,
                                         .bytes = stats.bytes_est,
                                         .damage = describe_damage(lsm, call->arena)};
    }
}

static void fill_status(void *arg, struct store_route_entry *route)
{
    struct status_call *call = arg;
    struct group *group = route->group;
    struct store_group_status *out = &call->all[route - group->store->routes];
    struct raft_status *raft = &(struct raft_status){0};
    uint64_t now_us = store_now_us(group->store);
    raft_status(group->raft, raft);
    out->group_id = group->id;
    out->core = route->core;
    out->role = raft->role;
    out->quarantine = raft->quarantine;
    out->term = raft->term;
    out->leader_node = group->leader_node;
    out->first_index = raft->first;
    out->last_index = raft->last;
    out->commit_index = raft->commit;
    out->applied_index = group->applied.index;
    out->current = raft->known_commit && group->applied.index >= raft->known_commit;
    out->behind =
        raft->known_commit > group->applied.index ? raft->known_commit - group->applied.index : 0;
    out->checkpoint_index = group->checkpoint.index;
    uint64_t until = raft_lease_until_us(group->raft);
    out->lease_left_us = until == RAFT_NEVER ? RAFT_NEVER : until > now_us ? until - now_us : 0;
    out->state_bytes = group->state.bytes;
    struct node_set voters = group_conf_current_nodes(group->store, &raft->conf, RAFT_VOTER);
    out->n_replicas = store_route_list(route, voters, out->nodes);
    struct node_set arrived = node_set_intersect(
        voters, node_set_union(store_nodes_counted(group->store),
                               node_set_load(&group->store->membership.nonvoting)));
    out->coming = node_set_minus(node_set_load(&route->holders), arrived);
    if (call->with_tablets)
        fill_tablets(call, group, out);
}

void store_stats_get(const struct store *store, struct wal_stats *log,
                     struct lsm_node_stats *tablets)
{
    wal_stats_get(store->wal, log);
    lsm_node_stats_get(store->lsm, tablets);
}

static int list_groups(struct task *task, struct store *store, bool with_tablets,
                       struct arena *arena, struct store_group_status **groups, size_t *n_groups,
                       struct err *err)
{
    uint32_t n_routes = store->n_routes;
    struct store_group_status *all = arena_array(arena, struct store_group_status, n_routes + 1);
    struct status_call call = {with_tablets, arena, all};
    route_visit_run(task, (struct route_visit){store, n_routes, false, fill_status, &call});

    size_t n = 0;
    for (uint32_t i = 0; i < n_routes; i++)
        if (all[i].group_id)
            all[n++] = all[i];
    *groups = all;
    *n_groups = n;
    return task_check(task, err);
}

int store_status(struct task *task, struct store *store, struct arena *arena,
                 struct store_group_status **groups, size_t *n_groups, struct err *err)
{
    return list_groups(task, store, true, arena, groups, n_groups, err);
}

int store_status_brief(struct task *task, struct store *store, struct arena *arena,
                       struct store_group_status **groups, size_t *n_groups, struct err *err)
{
    return list_groups(task, store, false, arena, groups, n_groups, err);
}
