#include "server/node/node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "base/rpc/rpc_generation.h"
#include "base/runtime/stall.h"
#include "base/runtime/tenant.h"
#include "executor/exec_progress.h"
#include "executor/op/exchange.h"
#include "executor/remote.h"
#include "executor/vector_method.h"
#include "server/backup/backup.h"
#include "server/builtin/host.h"
#include "server/catalog/catalog_store.h"
#include "server/catalog/leader_worker.h"
#include "server/catalog/node_catalog.h"
#include "server/config/config.h"
#include "server/http/http.h"
#include "server/job/job.h"
#include "server/maintenance/maintenance.h"
#include "server/monitor/gather.h"
#include "server/monitor/history/history_fetch.h"
#include "server/monitor/history/journal.h"
#include "server/monitor/history/monitor_history.h"
#include "server/monitor/ledger.h"
#include "server/monitor/memory_report.h"
#include "server/monitor/reset.h"
#include "server/node/first_start.h"
#include "server/node/memory_watch.h"
#include "server/node/node_security.h"
#include "server/node/removal.h"
#include "server/node/session_cores.h"
#include "server/notify/notify.h"
#include "server/pgwire/pgwire.h"
#include "server/query/learn/learned_sync.h"
#include "server/query/learn/learning.h"
#include "server/query/plan/calibration.h"
#include "server/query/plan/cost_models.h"
#include "server/replication/replication.h"
#include "server/schema/common/ddl.h"
#include "server/sequence/txid_counter.h"
#include "server/session/activity.h"
#include "server/session/node_settings.h"
#include "server/session/row_id.h"
#include "server/session/session_txid.h"
#include "server/statement/statement.h"
#include "server/status/backup_status.h"
#include "server/status/group_tables.h"
#include "server/status/replication_status.h"
#include "server/status/trouble.h"
#include "server/upgrade/upgrade.h"
#include "storage/kv_counter.h"
#include "storage/kv_readers.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/placement/join_list.h"
#include "storage/placement/quorum_recovery.h"
#include "storage/tablet/store_dir.h"
#include "storage/tablet/store_generation.h"
#include "storage/txn/kv_node.h"

#define MS UINT64_C(1000000)

/* ---- addresses ---- */

struct address {
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
};

static int split_address(const char *text, struct address *out, struct err *err)
{
    return join_address_split(text, out->host, sizeof out->host, &out->port, err);
}

/* Listening sockets of one node share their port between cores, so a second server could bind it
 * too: ask whether somebody answers. */
static int check_free(struct task *task, const char *text, const char *what, struct err *err)
{
    struct address a;
    int rc = split_address(text, &a, err);
    if (rc || !a.port)
        return rc;
    struct sock *sock;
    struct err unreachable;
    const char *host = addresses_is_wildcard(a.host) ? "127.0.0.1" : a.host;
    if (sock_connect(task, host, a.port, &sock, &unreachable))
        return 0;
    sock_close(sock);
    err_set(err, ERR_OBJECT_IN_USE, "could not listen on %s address %s: the port is in use", what,
            text);
    return err_hint(err,
                    "Check whether another server is using the port, or specify a free port with "
                    "--%s HOST:PORT.",
                    what);
}

/* ---- listening for SQL ---- */

struct listen_call {
    struct node *node;
    const char *address;
    uint32_t index;
    struct err err;
    int rc;
};

static void accept_sessions(struct task *task, void *arg)
{
    struct listen_call *call = arg;
    struct node *node = call->node;
    struct listener *listener = node->listeners[call->index];
    free(call);
    struct err err;
    /* A listener that was closed while nobody waited in it is gone: look before every wait. */
    while (!atomic_load(&node->sql.stopping)) {
        struct sock *sock;
        if (listener_accept(task, listener, &sock, &err)) {
            if (atomic_load(&node->sql.stopping))
                return;
            log_event(node->sql.log, LOG_WARN, "accept_failed", LOG_ERR(&err));
            if (task_sleep(task, 100 * MS, &err))
                return;
            continue;
        }
        session_cores_assign(task, node, sock);
    }
}

static void open_core(struct task *task, void *arg)
{
    struct node *node = arg;
    sql_core_open(task->core, &node->sql);
    task->core->local[CORE_LOCAL_EXECUTOR] = node->vector_cache;
}

static void close_core(struct task *task, void *arg)
{
    task->core->local[CORE_LOCAL_EXECUTOR] = NULL;
    if (sql_core_of(task->core))
        sql_core_close(task->core);
}

static void listen_core(struct task *task, void *arg)
{
    struct listen_call *call = arg;
    struct node *node = call->node;
    struct address a;
    call->rc = split_address(call->address, &a, &call->err);
    if (!call->rc)
        call->rc = sock_listen(task, a.host, a.port, &node->listeners[call->index], &call->err);
    if (call->rc)
        return;
    struct listen_call *own = mem_zalloc(1, sizeof *own);
    own->node = node;
    own->index = call->index;
    task_spawn(task->core, TASK_TXN, "accept", accept_sessions, own);
}

static void on_each_core(struct task *task, struct node *node, task_fn *fn, void *arg)
{
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, fn, arg);
}

/* Another server may have this address, and the node is still useful without it. */
static void listen_on_extra_address(struct task *task, struct node *node)
{
    struct listen_call call = {
        .node = node, .address = node->config.extra_sql, .index = node->runtime->core_count};
    call.rc = check_free(task, call.address, "extra-sql", &call.err);
    if (!call.rc)
        core_call(task, node->runtime->cores[0], TASK_TXN, listen_core, &call);
    if (call.rc)
        log_event(node->sql.log, LOG_WARN, "extra_sql_unavailable", LOG_ERR(&call.err));
}

static int listen_for_sql(struct task *task, struct node *node, struct err *err)
{
    node->listeners = mem_zalloc(node->runtime->core_count + 1, sizeof *node->listeners);
    for (uint32_t i = 0; i < node->runtime->serving_count; i++) {
        struct listen_call call = {.node = node, .address = node->config.sql, .index = i};
        core_call(task, node->runtime->cores[i], TASK_TXN, listen_core, &call);
        if (call.rc) {
            *err = call.err;
            return call.rc;
        }
    }
    if (node->config.extra_sql)
        listen_on_extra_address(task, node);
    return 0;
}

static void unlisten_core(struct task *task, void *arg)
{
    struct node *node = arg;
    if (node->listeners[task->core->index])
        listener_close(node->listeners[task->core->index]);

    struct listener *extra = node->listeners[node->runtime->core_count];
    if (extra && task->core->index == 0)
        listener_close(extra);
}

static void accept_local(struct task *task, void *arg)
{
    struct node *node = arg;
    struct sock *sock;
    struct err err;
    while (node->local_listener)
        if (!listener_accept(task, node->local_listener, &sock, &err))
            session_cores_assign(task, node, sock);
}

static int listen_in(struct task *task, struct node *node, const char *dir, struct err *err)
{
    char path[300];
    snprintf(path, sizeof path, "%s/.s.PGSQL.%u", dir, listener_port(node->listeners[0]));
    if (node->config.local->listen(task, path, &node->local_listener, err))
        return err->code;
    log_event(node->sql.log, LOG_INFO, "unix_socket", LOG_TEXT("path", path));
    snprintf(node->local_path, sizeof node->local_path, "%s", path);
    node->local_acceptor = task_spawn_joinable(task->core, TASK_TXN, "accept", accept_local, node);
    return 0;
}

/* Where psql looks for it, or else in the store. */
static int listen_locally(struct task *task, struct node *node, struct err *err)
{
    if (node->config.socket_dir)
        return listen_in(task, node, node->config.socket_dir, err);
    if ((node->config.is_demo || listen_in(task, node, "/var/run/postgresql", err)) &&
        listen_in(task, node, node->config.store, err))
        log_event(node->sql.log, LOG_WARN, "no_unix_socket", LOG_TEXT("reason", err->message));
    return 0;
}

static void unlisten_locally(struct task *task, struct node *node)
{
    listener_close(node->local_listener);
    node->local_listener = NULL;
    task_join(task, node->local_acceptor);
}

/* ---- up ---- */

static void note_fatal(void *arg, const struct err *err)
{
    struct node *node = arg;
    log_event(node->sql.log, LOG_ERROR, "store_failed", LOG_ERR(err));
    node->config.fatal(node->config.arg, err);
}

static int check_addresses(struct task *task, struct node *node, struct err *err)
{
    int rc = check_free(task, node->config.sql, "sql", err);
    if (!rc)
        rc = check_free(task, node->config.rpc, "rpc", err);
    if (!rc && node->config.http)
        rc = check_free(task, node->config.http, "http", err);
    return rc;
}

static int open_directory(struct task *task, struct node *node, struct err *err)
{
    if (removal_erase_store(task, &node->config, err))
        return err->code;
    int rc = store_dir_open(task, node->config.store, &node->dir, err);
    if (rc == ERR_OBJECT_IN_USE)
        return err_hint(err, "Stop the server that is using this directory, or specify another "
                             "directory with --store.");
    if (!rc)
        rc = encryption_open(task, &node->sql, node->dir, &node->config.store_key,
                             &node->encryption, err);
    char temp[512];
    snprintf(temp, sizeof temp, "%s/temp", node->config.store);
    return rc ? rc : spill_space_open(task, &node->sql.spill, temp, err);
}

static void serve_monitoring(struct sql_node *sql)
{
    activity_serve(sql);
    gather_serve(sql);
    link_view_serve(sql);
    memory_report_serve(sql);
    ledger_create(sql);
    journal_create(sql);
    history_fetch_serve(sql);
    learned_sync_serve(sql);
    reset_serve(sql);
}

static int open_rpc(struct task *task, struct node *node, struct err *err)
{
    const struct settings *set = &node->sql.defaults->s;
    uint32_t level = node->config.level ? node->config.level : RPC_LEVEL;
    struct rpc_config config = {.call_timeout_ns = (uint64_t)set->rpc_call_timeout_ms * MS,
                                .version = {.level = level, .build = node->config.build}};
    node->rpc = rpc_create(node->runtime, &config);
    security_guard(node);
    node->port = store_port_create(node->rpc);
    struct kv_node_config kv_config = {.runtime = node->runtime,
                                       .rpc = node->rpc,
                                       .faults = node->config.txn_faults,
                                       .spill_bytes = node->config.spill_bytes,
                                       .self = node->dir->has_identity ? node->dir->identity.node_id
                                                                       : 0};
    int rc = kv_node_create(&kv_config, &node->sql.kv, err);
    if (rc)
        return rc;
    kv_set_database_lookup(node->sql.kv, node_catalog_database_lookup(node->sql.catalog));
    struct type_env types;
    host_fragment_types(&node->sql, &types);
    uint32_t cores = node->runtime->core_count;
    struct remote_hooks hooks = {kv_place_readers, exchange_filter_scan, exec_progress_of_fragment};
    node->fragments = exec_remote_create(node->rpc, node->sql.kv, cores, &types, &node->sql.memory,
                                         &node->sql.spill, hooks);
    struct placement_config placement = {.rpc = node->rpc,
                                         .dir = node->dir,
                                         .log = node->sql.log,
                                         .join = node->config.recover ? NULL : node->config.join,
                                         .rpc_address = node->config.advertised_rpc,
                                         .sql_address = node->config.advertised_sql,
                                         .http_address = node->config.advertised_http,
                                         .n_data_groups = node->config.data_groups,
                                         .is_encrypted = node->config.store_key.source != NULL,
                                         .may_be_plain = node->config.store_key.is_declined};
    rc = placement_create(&placement, &node->placement, err);
    node->sql.rpc = node->rpc;
    node->sql.placement = node->placement;
    if (!rc) {
        node->sql.placement_controller = controller_create(node->rpc, node->placement, node->dir);
        controller_set_repair(node->sql.placement_controller, group_tables_repair, &node->sql);
        node_apply_settings(node);
        rc = ddl_node_init(&node->sql, err);
    }
    node->ddl_ready = !rc;
    serve_monitoring(&node->sql);
    forward_serve(&node->sql);
    role_call_serve(&node->sql);
    first_start_serve(node);
    session_txids_open(&node->sql);
    host_snapshot_open(&node->sql);
    encryption_serve(node->encryption);
    http_serve_nodes(&node->sql);
    notify_open(&node->sql);
    job_node_open(&node->sql, &job_host);
    rc = rc ? rc : job_crash_open(task, &node->sql, node->config.store, err);
    node->sql.replication = &replication_hooks;
    slot_watch_open(&node->sql, node->config.accept_loss);
    if (node->config.local) { /* A simulated machine has no libraries. */
        node->icu_watch = icu_watch_create(&node->sql);
        node->stamp_watch = stamp_watch_create(&node->sql);
    }
    if (node->config.local)
        node->backups = backup_scheduler_create(&node->sql, *node->local_path ? node->local_path
                                                                              : node->config.sql);
    struct address a;
    if (!rc)
        rc = split_address(node->config.rpc, &a, err);
    return rc ? rc : rpc_listen(task, node->rpc, a.host, a.port, err);
}

/* Alone there is nowhere to send a fragment: plans have none then. */
static void allow_fragments(struct node *node, struct node_set nodes)
{
    exec_remote_set_node_count(node->fragments, node_set_count(nodes));
    if (node_set_count(nodes) > 1)
        node->sql.remote = node->fragments;
}

static int open_store(struct task *task, struct node *node, struct err *err)
{
    int rc = security_admit(task, node, err);
    if (!rc)
        rc = upgrade_store(task, node->placement, node->dir, node->config.recover, err);
    if (!rc)
        rc = placement_bootstrap(task, node->placement, err);
    if (!rc)
        rc = first_start_prepare(task, node, err);
    if (!rc)
        rc = security_name(task, node, err);
    if (!rc)
        rc = placement_connect(task, node->placement, err);
    if (rc)
        return rc;
    if (node->config.accept_loss &&
        node_set_count(store_identity_known(&node->dir->identity)) > 1) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "--accept-loss applies only to a single-node cluster");
        return err_hint(err, "Start the other nodes. This node recovers the lost data from them.");
    }
    /* The watchdog may write a line at any moment. */
    __atomic_store_n(&node->sql.log->node_id, node->dir->identity.node_id, __ATOMIC_RELAXED);
    allow_fragments(node, store_identity_known(&node->dir->identity));
    struct arena arena;
    arena_init(&arena, NULL);
    uint64_t memtable_bytes = session_memtable_limit(&node->sql);
    struct store_config config = {
        .machine = &kv_machine_ops,
        .machine_factory = node->sql.kv,
        .rpc = node->rpc,
        .port = node->port,
        .log = node->sql.log,
        .memtable_bytes_max =
            node->config.memtable_bytes_max ? node->config.memtable_bytes_max : memtable_bytes,
        .log_segment_bytes = node->config.log_segment_bytes,
        .max_clock_offset_us = (uint64_t)node->sql.defaults->s.max_clock_offset_ms * 1000,
        .block_cache_bytes = node->config.block_cache_bytes ? node->config.block_cache_bytes
                                                            : session_cache_limit(&node->sql),
        .open_files_max = node->config.open_files_max,
        .accept_loss = node->config.accept_loss,
        .on_fatal = note_fatal,
        .fatal_arg = node,
        .on_roster = placement_follow_roster,
        .roster_arg = node->placement};
    config.groups = placement_groups(node->placement, &arena, &config.n_groups);
    struct store_dir *dir = node->dir;
    node->dir = NULL;
    rc = store_open(task, node->env, dir, &config, &node->store, err);
    arena_done(&arena);
    if (rc)
        return rc;
    node->sql.store = node->store;
    node->sql.row_ids = row_id_buckets_create(store_hlc(node->store));
    node_apply_settings(node);
    rc = kv_node_start(task, node->sql.kv, node->store, err);
    node->kv_started = !rc;
    if (rc)
        return rc;
    exec_remote_serve(node->fragments);
    controller_start(task, node->sql.placement_controller, node->store, node->sql.kv,
                     node->config.region, node->config.zone);
    return 0;
}

static bool has_left(const struct node *node)
{
    return rpc_is_superseded(node->rpc) ||
           !node_set_has(store_nodes(node->store), store_node_id(node->store));
}

/* A node that joins serves once it has its copies and the others know it. */
static int wait_to_serve(struct task *task, struct node *node, struct err *err)
{
    uint32_t self = store_node_id(node->store);
    for (uint32_t turn = 1; has_left(node) || !node_set_has(store_nodes_serving(node->store), self);
         turn++) {
        if (has_left(node)) {
            node->failed_for_good = true;
            err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "this store belongs to node %u, which has left its cluster", self);
            return err_hint(err, "Start with an empty directory to join as a new node.");
        }
        uint32_t held, moving = store_groups_moving(node->store, &held);
        if (turn % 100 == 0)
            log_event(node->sql.log, LOG_INFO, "join_waits", LOG_U64("groups", held),
                      LOG_U64("to_come", moving));
        if (task_sleep(task, 50 * MS, err))
            return err->code;
    }
    return 0;
}

/* As long as no majority serves (nodes of a cluster start minutes apart, a clock is wrong) this
 * node waits for it and says so: whoever ended here would have to be started again by hand. */
static int load_catalog(struct task *task, struct node *node, struct err *err)
{
    bool told = false;
    for (;;) {
        int rc = wait_to_serve(task, node, err);
        if (!rc)
            rc = catalog_store_bootstrap(task, node->sql.kv, store_level(node->sql.store), err);
        if (!rc)
            rc = node_catalog_load(task, &node->sql, err);
        if (rc != ERR_SYSTEM_ERROR)
            return rc;
        if (!told)
            log_event(node->sql.log, LOG_WARN, "start_waits", LOG_ERR(err));
        told = true;
        rc = task_sleep(task, 200 * MS, err);
        if (rc)
            return rc;
    }
}

/* A node with a reused number, or one above 64, could repeat IDs that other nodes have assigned
 * (membership.md, M13). By now its hybrid logical clock has caught up with the cluster's, and the
 * wait covers the offset of its wall clock. */
static int skip_foreign_ids(struct task *task, struct node *node, struct err *err)
{
    uint32_t self = store_node_id(node->store);
    if (self > NODE_MASK_MAX || store_generation(node->store, self)) {
        if (task_sleep(task, (uint64_t)node->sql.defaults->s.max_clock_offset_ms * MS, err))
            return err->code;
        row_id_buckets_skip(node->sql.row_ids, store_hlc(node->store));
    }
    session_txids_start(&node->sql);
    return 0;
}

static int open_catalog(struct task *task, struct node *node, struct err *err)
{
    node->memory_watch = memory_watch_start(task, &node->sql);
    int rc = load_catalog(task, node, err);
    if (!rc)
        rc = wait_to_serve(task, node, err); /* by now it has heard from the others */
    if (!rc)
        rc = skip_foreign_ids(task, node, err);
    if (rc)
        return rc;
    node_apply_settings(node);
    ddl_node_start(&node->sql, task->core);
    icu_watch_start(task, node->icu_watch);
    return upgrade_tablets(task, &node->sql, 2000, &node->behind, err);
}

static void default_advertised(struct node_config *config)
{
    config->advertised_sql = config->advertised_sql ? config->advertised_sql : config->sql;
    config->advertised_rpc = config->advertised_rpc ? config->advertised_rpc : config->rpc;
    config->advertised_http = config->advertised_http ? config->advertised_http : config->http;
}

static void init_shared(struct node *node)
{
    struct sql_node *sql = &node->sql;
    sql->env = node->env;
    sql->runtime = node->runtime;
    sql->log = node->env->log;
    sql->zones = zone_cache_create(node->env);
    node->settings = node_settings_create(sql);
    node_settings_set_files(node->settings, file_settings_add_rows, node->config.command_line);
    sql->catalog = node_catalog_create(node->settings, node->runtime->tenants);
    sql->boot_us = env_wall_us(node->env);
    atomic_store(&sql->loaded_us, sql->boot_us);
    sql->store_path = node->config.store;
    snprintf(sql->sql_address, sizeof sql->sql_address, "%s", node->config.sql);
}

void node_apply_settings(struct node *node)
{
    const struct settings *set = &node->sql.defaults->s;
    node->applied = set;
    if (!node->sql.placement_controller)
        return;
    controller_set_dead_node_timeout(node->sql.placement_controller,
                                     (uint64_t)set->node_dead_timeout);
    controller_set_delay(node->sql.placement_controller, set->rebalance_delay);
    controller_set_leader_policy(node->sql.placement_controller, set->leader_follows_workload,
                                 (uint32_t)set->preferred_leader_node);
    controller_set_preferred_zone(node->sql.placement_controller, set->preferred_leader_zone);
    balancer_set_preferred_regions(controller_balancer(node->sql.placement_controller),
                                   set->preferred_leader_region);
    controller_set_load_limits(node->sql.placement_controller, (uint64_t)set->tablet_load_max,
                               set->tablet_merge_delay);
    balancer_set_cpu_percent(controller_balancer(node->sql.placement_controller),
                             (uint32_t)set->rebalance_cpu_percent);
    if (node->store)
        store_set_copy_rate(node->store,
                            optimization_scale((uint64_t)set->copy_rate_max * 1024, 1024));
}

static void log_no_effect(void *log, const char *name, const char *reason)
{
    char message[400];
    snprintf(message, sizeof message, "has no effect here: %s", reason);
    log_event(log, LOG_WARN, "setting_has_no_effect", LOG_TEXT("name", name),
              LOG_TEXT("message", message));
}

static void log_changed_options(const struct node *node, const struct options *fresh)
{
    for (int id = 0; id < OPTION_COUNT; id++) {
        const char *old = node->config.options->given[id].value, *now = fresh->given[id].value;
        if (strcmp(old ? old : "", now ? now : "") != 0)
            log_event(node->sql.log, LOG_WARN, "setting_needs_restart",
                      LOG_TEXT("name", option_info(id)->name));
    }
}

/* Into *defaults, which is replaced. */
static int read_settings(struct task *task, struct node *node, struct session_settings **defaults,
                         struct err *err)
{
    (*defaults)->s.ssl = node->config.is_secure;
    if (!node->config.command_line)
        return 0;
    struct config config;
    int rc = config_load(task, &config, node->config.command_line, defaults, node->sql.zones, err);
    if (!rc) {
        config_warn(&config, log_no_effect, node->sql.log);
        log_changed_options(node, &config.options);
    }
    config_done(&config);
    return rc;
}

static int load_settings(struct task *task, struct node *node, struct err *err)
{
    struct session_settings *defaults = session_settings_create();
    int rc = read_settings(task, node, &defaults, err);
    node_settings_set_local(node->settings, defaults);
    return rc;
}

/* Puts back what only a start can change; says so. */
static void keep_fixed(struct node *node, struct session_settings *fresh)
{
    const struct settings *old = &node->sql.defaults->s;
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct setting_info *info = setting_info((enum setting)i);
        char now[SETTING_TEXT_MAX], wanted[SETTING_TEXT_MAX];
        struct err err;
        setting_show(old, (enum setting)i, now, sizeof now);
        setting_show(&fresh->s, (enum setting)i, wanted, sizeof wanted);
        if (info->when != WHEN_RESTART || strcmp(now, wanted) == 0)
            continue;
        log_event(node->sql.log, LOG_WARN, "setting_needs_restart", LOG_TEXT("name", info->name));
        if (settings_with(&fresh->s, (enum setting)i, now, WHEN_RESTART, &fresh->s, &err))
            log_event(node->sql.log, LOG_ERROR, "setting_kept", LOG_ERR(&err));
    }
}

static void reload_settings(struct task *task, struct node *node)
{
    struct err err;
    struct session_settings *fresh = session_settings_create();
    if (read_settings(task, node, &fresh, &err)) {
        log_event(node->sql.log, LOG_ERROR, "settings_refused", LOG_ERR(&err),
                  LOG_TEXT("reason", err.detail));
        session_settings_unref(fresh);
        return;
    }
    keep_fixed(node, fresh);
    node_settings_set_local(node->settings, fresh);
    node_apply_settings(node);
    atomic_store(&node->sql.loaded_us, env_wall_us(node->env));
    const char *file = node->config.options ? node->config.options->settings : NULL;
    log_event(node->sql.log, LOG_INFO, "settings_loaded", LOG_TEXT("file", file ? file : ""));
}

/* From when it serves: before, there is nobody whom recovery keeps waiting. */
static void watch_stalls(struct node *node)
{
    const struct settings *set = &node->sql.defaults->s;
    stall_limits_set((uint64_t)set->core_stall_ms * 1000000,
                     (uint64_t)set->core_stall_abort_ms * 1000000);
}

static int recover_alone(struct task *task, struct node *node, struct err *err)
{
    struct survivor survivor = {.dir = node->dir, .word = node->config.recover};
    if (!node->dir->identity.complete)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "directory \"%s\" contains no store to recover", node->config.store);
    int rc = open_store(task, node, err);
    if (!rc)
        rc = removal_unmark_store(task, &node->config, err);
    survivor.store = node->store;
    survivor.answering = placement_met(node->placement);
    return rc ? rc : quorum_recovery_run(task, &survivor, &node->report, err);
}

static int start_node(struct task *task, struct node *node, struct err *err)
{
    int rc = check_addresses(task, node, err);
    if (!rc)
        rc = open_directory(task, node, err);
    if (!rc && ((node->config.join && *node->config.join) ||
                node_set_count(store_identity_known(&node->dir->identity)) > 1))
        atomic_store(&node->has_peers, true);
    if (!rc)
        rc = security_open(task, node, err);
    if (!rc)
        rc = listen_for_sql(task, node, err);
    if (!rc && node->sql.login)
        rc = listen_locally(task, node, err);
    if (!rc && node->config.http)
        rc = http_listen(task, &node->sql, node->config.http, node->config.proxies, &node->http,
                         err);
    if (!rc)
        rc = open_rpc(task, node, err);
    if (!rc && node->config.recover)
        return recover_alone(task, node, err);
    if (!rc)
        rc = open_store(task, node, err);
    if (!rc)
        rc = open_catalog(task, node, err);
    return rc;
}

/* ---- down ---- */

struct drain {
    bool empty;
};

static void drain_core(struct task *task, void *arg)
{
    struct drain *d = arg;
    if (sql_core_of(task->core) && !pgwire_stop_core(task->core))
        d->empty = false;
    if (sql_core_of(task->core) && !job_node_stop_core(sql_core_of(task->core)->node, task->core))
        d->empty = false;
    if (sql_core_of(task->core) && sql_core_of(task->core)->lock_waits)
        d->empty = false;
    if (sql_core_of(task->core) && !forward_core_stop(task, sql_core_of(task->core)->forward))
        d->empty = false;
}

/* The grower's too: it may hold a table. False: some are still there after so many looks. */
static bool drain_sessions(struct task *task, struct node *node, int looks)
{
    for (int i = 1; i <= looks; i++) {
        struct drain d = {.empty = !node->is_growing};
        struct err err;
        on_each_core(task, node, drain_core, &d);
        if (d.empty)
            return true;
        if (task_sleep(task, 10 * MS, &err))
            task_yield(task);
        if (i % 100 == 0 && i > 100 && node->kv_started)
            kv_node_end_waits(task, node->sql.kv); /* commits: the others may have stopped too */
    }
    return false;
}

/* Frees what is left once nothing runs any more. */
static void free_parts(struct node *node)
{
    if (node->sql.kv)
        kv_node_destroy(node->sql.kv);
    exec_remote_destroy(node->fragments);
    admit_queue_destroy(node->sql.admit_queue);
    backup_scheduler_destroy(node->backups);
    icu_watch_destroy(node->icu_watch);
    ledger_destroy(&node->sql);
    journal_destroy(&node->sql);
    backup_status_destroy(node->sql.backups);
    tenant_registry_configure(node->runtime->tenants, NULL, NULL);
    node_catalog_destroy(node->sql.catalog);
    node_settings_destroy(node->settings);
    zone_cache_destroy(node->sql.zones);
    cost_models_destroy(node->sql.models);
    free(node->listeners);
}

static void cancel_background_work(struct node *node)
{
    if (node->grower)
        task_cancel(node->grower, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    if (node->workers)
        leader_workers_cancel(node->workers);
    if (node->upgrade)
        task_cancel(node->upgrade, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    if (node->txid_renewer)
        task_cancel(node->txid_renewer, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    stamp_watch_cancel(node->stamp_watch);
    vector_watch_cancel(node->vector_watch);
    slot_watch_cancel(&node->sql);
}

/* Ends the background work that had to outlast the sessions. */
static void stop_watches(struct task *task, struct node *node)
{
    memory_watch_stop(task, node->memory_watch);
    monitor_history_close(task, &node->sql);
    learning_close(task, &node->sql);
    task_shut_down(task, node->upgrade);
    task_shut_down(task, node->txid_renewer);
    icu_watch_stop(task, node->icu_watch);
    notify_stop(task, &node->sql);
    encryption_close(task, node->encryption);
}

static void stop_all(struct task *task, struct node *node)
{
    task_cancel_clear(task);
    atomic_store(&node->sql.accepting, false);
    atomic_store(&node->sql.stopping, true);
    cancel_background_work(node);
    backup_scheduler_stop(task, node->backups);
    task_shut_down(task, node->prepared_watch);
    task_shut_down(task, node->encryption_watch);
    if (node->http)
        http_stop(task, node->http);
    if (node->local_listener)
        unlisten_locally(task, node);
    if (node->listeners)
        on_each_core(task, node, unlisten_core, node);
    session_cores_wait(task, node);
    if (!drain_sessions(task, node, 1000))
        log_event(node->sql.log, LOG_WARN, "sessions_left_at_shutdown",
                  LOG_U64("sessions", atomic_load(&node->sql.n_sessions)));
    notify_flush(task, &node->sql);
    ledger_hand_over(task, &node->sql);
    /* A follower does this too, because the leader may have no majority once this node is gone. */
    if (node->kv_started)
        kv_counters_write_back(task, node->sql.kv);
    if (node->sql.placement_controller)
        controller_stop(task, node->sql.placement_controller);
    if (node->store)
        store_leave(task, node->store);
    if (node->rpc)
        rpc_stop(task, node->rpc);
    while (!drain_sessions(task, node, 1000))
        ; /* nothing is left that they could wait for */
    stop_watches(task, node);
    if (node->grower)
        task_join(task, node->grower);
    if (node->workers) {
        leader_workers_destroy(task, node->workers);
        replication_status_close(task, &node->sql);
    }
    stamp_watch_destroy(task, node->stamp_watch);
    vector_watch_destroy(task, node->vector_watch);
    slot_watch_close(task, &node->sql);
    if (node->ddl_ready)
        ddl_node_stop(task, &node->sql);
    if (node->kv_started)
        kv_node_stop(task, node->sql.kv);
    if (node->placement)
        placement_stop(task, node->placement);
    if (node->store)
        store_close(task, node->store);
    if (node->ddl_ready)
        ddl_node_done(&node->sql);
    notify_close(&node->sql);
    job_node_close(&node->sql);
    session_txids_close(&node->sql);
    free(node->sql.row_ids);
    controller_destroy(node->sql.placement_controller);
    if (node->placement)
        placement_destroy(node->placement);
    if (node->dir)
        store_dir_close(task, node->dir);
    if (node->rpc) {
        rpc_destroy(node->rpc);
        store_port_destroy(node->port);
    }
    security_close(task, node);
    journal_detach(&node->sql);
    on_each_core(task, node, close_core, NULL);
    if (node->vector_cache)
        vector_method()->cache_destroy(node->vector_cache);
    free_parts(node);
}

static void stop_arrived(struct core *core, struct core_msg *msg)
{
    struct node *node = container_of(msg, struct node, stop_msg);
    if (node->task)
        task_cancel(node->task, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
}

void node_stop(struct node *node)
{
    /* Before it runs there is no core to tell: node_run looks at stop_asked itself. */
    if (!atomic_exchange(&node->stop_asked, true) && atomic_load(&node->runs))
        core_post(node->runtime->cores[0], &node->stop_msg, stop_arrived);
}

void node_reload(struct node *node)
{
    atomic_store(&node->sql.reload_asked, true); /* serve() looks every second */
}

static void run_grower(struct task *task, void *arg)
{
    struct node *node = arg;
    auto_reshard_run(task, &node->sql);
    node->is_growing = false;
}

/* Until the node is to stop, or has left its cluster. */
static void serve(struct task *task, struct node *node)
{
    struct err err;
    bool troubles[TROUBLE_KINDS] = {false};
    struct idle_watch idle = {0};
    backup_scheduler_tick(task, node->backups);
    replication_status_open(&node->sql);
    node->workers = leader_workers_create(&node->sql, &apply_worker_kind);
    node->vector_watch = vector_watch_create(&node->sql);
    node->is_growing = true;
    node->grower = task_spawn_joinable(task_core(task), TASK_TXN, "grow_tables", run_grower, node);
    while (!task_sleep(task, 1000 * MS, &err)) {
        if (has_left(node)) {
            log_event(node->sql.log, LOG_WARN, "left_cluster",
                      LOG_TEXT("store", node->config.store));
            return;
        }
        allow_fragments(node, store_nodes(node->store));
        trouble_watch(task, &node->sql, troubles);
        if (node->behind && upgrade_tablets(task, &node->sql, 0, &node->behind, &err))
            log_event(node->sql.log, LOG_WARN, "tables_unchecked", LOG_ERR(&err));
        bool reloads = atomic_exchange(&node->sql.reload_asked, false);
        if (reloads)
            reload_settings(task, node);
        if (node->applied != &node->sql.defaults->s)
            node_apply_settings(node);
        security_tick(task, node, reloads);
        backup_scheduler_tick(task, node->backups);
        calibration_tick(task, &node->sql, &idle);
        learning_tick(task, &node->sql);
        job_node_tick(task, &node->sql);
        slot_watch_tick(task, &node->sql);
        leader_workers_tick(task, node->workers);
        replication_status_tick(task, &node->sql);
        stamp_watch_tick(task, node->stamp_watch);
        vector_watch_tick(task, node->vector_watch);
        prepared_watch_tick(task, &node->sql, &node->prepared_watch);
        if (node->config.local) /* The backups of a simulation are not files. */
            encryption_watch_tick(task, &node->sql, &node->encryption_watch);
        reference_watch_tick(task, &node->sql);
        if (node->vector_cache)
            vector_method()->cache_expire(node->vector_cache, env_mono_ns(task->env));
    }
}

/* Keeps serving until load balancers have noticed that the node is not ready. */
static void delay_shutdown(struct task *task, struct node *node)
{
    struct err err;
    if (!node->config.shutdown_delay_s || has_left(node))
        return;
    atomic_store(&node->sql.is_about_to_stop, true);
    node->config.tell(node->config.arg, "serving until the --shutdown-delay has passed");
    do
        task_cancel_clear(task);
    while (task_sleep(task, 1000 * MS * node->config.shutdown_delay_s, &err));
}

static int serve_clients(struct task *task, struct node *node, struct err *err)
{
    monitor_history_open(task, &node->sql);
    learning_open(task, &node->sql);
    backup_scheduler_start(task, node->backups);
    node->upgrade = upgrade_catalog_start(task, &node->sql);
    node->txid_renewer = task_spawn_joinable(task_core(task), TASK_TXN, "txid_blocks",
                                             txid_counter_renew_blocks, &node->sql);
    atomic_store(&node->sql.accepting, true);
    watch_stalls(node);
    notify_start(&node->sql);
    if (first_start_finish(task, node, err))
        return err->code;
    atomic_store(&node->is_ready, true);
    log_event(node->sql.log, LOG_INFO, "ready", LOG_TEXT("sql", node->config.sql));
    node->config.ready(node->config.arg);
    serve(task, node);
    delay_shutdown(task, node);
    task_cancel_clear(task);
    if (!has_left(node))
        backup_scheduler_finish(task, node->backups);
    return 0;
}

/* A node that learns of its removal while it starts may rejoin at once. Any other one waits. */
static int stay_after_removal(struct task *task, struct node *node, struct err *err)
{
    if (removal_mark_store(task, &node->config, err))
        return err->code;
    node->wants_restart = node->failed_for_good && node->config.on_removal == REMOVAL_REJOIN;
    if (node->wants_restart || atomic_load(&node->stop_asked))
        return 0;
    node->task = task;
    int rc = removal_wait(task, &node->config, err);
    node->task = NULL;
    return rc;
}

static void report_failure(struct node *node, const struct err *err)
{
    node->failed = true;
    node->config.fail(node->config.arg, err);
}

void node_run(struct task *task, void *arg)
{
    struct node *node = arg;
    struct err err;
    node->task = task;
    node->runtime = task->core->runtime;
    atomic_store(&node->runs, true);
    if (atomic_load(&node->stop_asked))
        task_cancel(task, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    default_advertised(&node->config);
    init_shared(node);
    int rc = load_settings(task, node, &err);
    sql_memory_open(&node->sql);
    if (vector_method())
        node->vector_cache = vector_method()->cache_create(&node->sql.memory);
    on_each_core(task, node, open_core, node);
    if (!rc)
        rc = start_node(task, node, &err);
    if (!rc && !node->config.recover)
        rc = serve_clients(task, node, &err);
    bool stays = node->config.on_removal != REMOVAL_EXIT && !node->config.recover &&
                 (rc ? node->failed_for_good : has_left(node));
    if (rc && !stays && (node->config.recover || !atomic_load(&node->stop_asked)))
        report_failure(node, &err);
    atomic_store(&node->is_ready, false);
    node->task = NULL;
    stop_all(task, node);
    if (stays && stay_after_removal(task, node, &err))
        report_failure(node, &err);
    node->config.ended(node->config.arg);
    runtime_stop(node->runtime);
}
