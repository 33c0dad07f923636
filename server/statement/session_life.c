/* session_life.c: creates and destroys sessions, checks that a role may connect, and sets up the
 * per-core state and memory limits that sessions use. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "planner/catalog/database_template.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/check/check.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/large_object/large_object.h"
#include "server/lock/schema_commit.h"
#include "server/monitor/counters.h"
#include "server/monitor/history/deadlock_report.h"
#include "server/notify/notify.h"
#include "server/query/constraint/deferred_references.h"
#include "server/query/constraint/foreign.h"
#include "server/query/function/query_function.h"
#include "server/query/learn/view_plan_changes.h"
#include "server/query/portal/portal_key.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl.h"
#include "server/sequence/txid_counter.h"
#include "server/session/activity.h"
#include "server/session/advisory.h"
#include "server/session/advisory_lease.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_admission.h"
#include "server/session/session_role.h"
#include "server/session/session_standby.h"
#include "server/session/start_settings.h"
#include "server/statement/forward.h"
#include "server/statement/lock_wait_log.h"
#include "server/statement/statement_int.h"
#include "storage/kv_temp.h"

enum { MEMTABLE_BYTES_MIN = 4 << 20, SLOTS_PER_CORE = 4 };
/* After a crash, the cores replay what the memtables held. These limits bound that time. */
enum { MEMTABLE_BYTES_PER_CORE = 64 << 20, MEMTABLE_CORES_MAX = 32 };

static uint64_t memory_limit(const struct sql_node *node)
{
    /* Only cairnd gives the budget a limit. */
    struct env_memory memory = {.system_total_bytes = mem_budget_limit()};
    if (!memory.system_total_bytes)
        env_memory(node->env, &memory);

    uint64_t limit = (uint64_t)node->defaults->s.node_mem_limit * 1024;
    return limit ? limit : memory.system_total_bytes / 2;
}

uint64_t session_cache_limit(const struct sql_node *node)
{
    uint64_t quarter = memory_limit(node) / 4;
    uint64_t wanted = (uint64_t)node->defaults->s.block_cache_size * 1024;
    return !wanted ? quarter : wanted < 3 * quarter ? wanted : 3 * quarter;
}

uint64_t session_memtable_limit(const struct sql_node *node)
{
    uint64_t share = memory_limit(node) / 8;
    if (share < MEMTABLE_BYTES_MIN)
        share = MEMTABLE_BYTES_MIN;
    uint64_t cores = node->runtime->core_count;
    uint64_t most =
        (cores < MEMTABLE_CORES_MAX ? cores : MEMTABLE_CORES_MAX) * MEMTABLE_BYTES_PER_CORE;
    return optimization_scale(share < most ? share : most, MEMTABLE_BYTES_MIN / 2);
}

uint64_t session_pool_limit(const struct sql_node *node)
{
    return memory_limit(node) - session_cache_limit(node);
}

void sql_memory_open(struct sql_node *node)
{
    uint32_t slots = (uint32_t)node->defaults->s.max_active_statements;
    node->memory.limit_bytes = session_pool_limit(node);
    node->admit_queue = admit_queue_create(
        &node->memory, slots ? slots : SLOTS_PER_CORE * node->runtime->core_count);
}

void sql_core_open(struct core *core, struct sql_node *node)
{
    struct sql_core *sc = mem_zalloc(1, sizeof *sc);
    sc->node = node;
    list_init(&sc->sessions);
    list_init(&sc->connections);
    list_init(&sc->strangers);
    intmap_init(&sc->by_pid);
    sc->account = mem_pool_account(&node->memory);
    sc->plans = plan_cache_create(node, &sc->account);
    sc->stats = stat_cache_create(node);
    sc->pipelines = cost_log_create();
    sc->forward = forward_core_create();
    sc->counters = counters_create();
    core->local[CORE_LOCAL_SERVER] = sc;
}

void sql_core_close(struct core *core)
{
    struct sql_core *sc = sql_core_of(core);
    plan_cache_destroy(sc->plans);
    stat_cache_destroy(sc->stats);
    cost_log_destroy(sc->pipelines);
    forward_core_destroy(sc->forward);
    counters_destroy(sc->counters);
    intmap_done(&sc->by_pid);
    free(sc);
    core->local[CORE_LOCAL_SERVER] = NULL;
}

static int find_database(struct session *s, const char *name, struct err *err)
{
    struct catalog_view view = {.catalog = s->view.catalog};
    const struct cat_object *db = database_named(&view, name);
    if (db == &database_template0)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "database \"%s\" is not currently accepting connections", name);
    if (!db)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name);
    s->db_oid = db->oid;
    snprintf(s->database, sizeof s->database, "%s", db->name);
    s->view.db_oid = db->oid;
    session_role_follow(s);
    if (!session_need(s, ACL_OF_DATABASE, db->oid, ACL_CONNECT, err))
        return 0;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for database \"%s\"", db->name);
    return err_detail(err, "User does not have CONNECT privilege.");
}

static int find_role(struct session *s, const char *name, struct err *err)
{
    struct catalog_view view = {.catalog = s->view.catalog};
    const struct cat_object *role = catalog_view_named(&view, CLASS_ROLE, 0, name);
    if (!role)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" does not exist",
                       name);
    if (!role->role || !(role->role->login || s->is_background))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "role \"%s\" is not permitted to log in", name);
    s->role_oid = s->session_role_oid = s->who.login_role_oid = role->oid;
    snprintf(s->role, sizeof s->role, "%s", role->name);
    snprintf(s->session_role, sizeof s->session_role, "%s", role->name);
    return 0;
}

static void report_start(struct session *s)
{
    const struct session_client_ops *ops = s->client->ops;
    ops->parameter(s->client, "server_version", s->settings->s.server_version);
    ops->parameter(s->client, "server_encoding", s->settings->s.server_encoding);
    ops->parameter(s->client, "integer_datetimes", "on");
    s->reported_recovery = sql_node_is_in_recovery(s->node);
    ops->parameter(s->client, "in_hot_standby", s->reported_recovery ? "on" : "off");
    session_setting_report(s);
}

static void name_session(struct session *s)
{
    s->pid = activity_number(s->sql_core);
    s->kv_client.process = s->pid;
    s->kv_client.on_deadlock = deadlock_report;
    env_random(s->node->env, &s->secret, sizeof s->secret);
    env_random(s->node->env, &s->number, sizeof s->number);
    uint64_t seed;
    env_random(s->node->env, &seed, sizeof seed);
    prng_init(&s->random, seed);
}

static int run_for_routine(struct task *task, struct utility_run *u, struct err *err)
{
    struct result_shape shape;
    utility_shape(u->s, u->node, &u->keeps->arena, &shape);
    portal_set_formats(u->keeps, &shape, NULL, 0);
    return utility_execute(task, u, err);
}

static void roll_back(struct session *s, uint32_t seq, bool unlocks)
{
    ddl_rollback_to(s, seq, unlocks);
    large_object_roll_back(s, seq);
}

static void discard_deferred(struct task *task, struct session *s)
{
    s->txn.deferred = NULL;
    deferred_references_end(task, s);
}

static const struct routine_above for_routines = {
    .command = run_for_routine, .mark = txn_mark, .unmark = txn_unmark, .end = txn_renew};

static const struct session_above above = {.foreign_event = foreign_event,
                                           .call_routine = routine_call_kernel,
                                           .check_routine = routine_check,
                                           .check_unused = routine_check_unused,
                                           .routines = &for_routines,
                                           .roll_back = roll_back,
                                           .discard_deferred = discard_deferred,
                                           .count_cursor_names = routine_cursor_count,
                                           .set_cursor_name_count = routine_set_cursor_count,
                                           .check_call = check_call,
                                           .run_command = run_for_routine,
                                           .extension_call = ddl_extension_call,
                                           .statistics_call = statistics_restore_call,
                                           .follow_shared = ddl_temp_follow,
                                           .await_schema_commit = schema_commit_await,
                                           .admit_libraries = index_admission_for_plan,
                                           .setting_text = utility_setting_text,
                                           .run_internal = internal_session_run_with_timeout,
                                           .advise_index = internal_session_advise,
                                           .query_call = query_function_call,
                                           .draw_txids = txid_counter_draw,
                                           .read_txids = txid_counter_read,
                                           .large_call = large_object_call,
                                           .large_set_owner = large_object_set_owner,
                                           .large_owned = large_store_owned,
                                           .large_reassign_owned = large_store_reassign_owned,
                                           .cursor_key = portal_key_get,
                                           .add_plan_changes = view_plan_changes,
                                           .add_portals = portal_add_rows};

int session_create(struct task *task, struct sql_node *node, const struct session_start *start,
                   struct session **out, struct err *err)
{
    struct session *s = mem_budget_zalloc(BUDGET_CONNECTIONS, 1, sizeof *s);
    s->node = node;
    s->core = task->core;
    s->sql_core = sql_core_of(task->core);
    s->client = start->client;
    s->is_background = start->is_internal;
    s->above = &above;
    s->spill.whole = &node->spill;
    core_timer_init(&s->transaction_timer, NULL);
    routine_session_init(s);
    s->task = task;
    struct session_settings *defaults = node->defaults;
    s->defaults = defaults;
    s->settings = session_settings_ref(defaults);
    s->settings_session = session_settings_ref(defaults);
    s->settings_start = session_settings_ref(defaults);
    s->type_env = s->settings->env;
    hashmap_init(&s->prepared);
    hashmap_init(&s->portals);
    s->account.parent = &s->sql_core->account;
    arena_init(&s->message_arena, &s->account);
    arena_init(&s->txn.arena, &s->account);
    uint64_t number;
    s->view.catalog = node_catalog_get(node->catalog, &number);
    s->connected_us = env_wall_us(node->env);
    snprintf(s->client_address, sizeof s->client_address, "%s", start->client_address);
    name_session(s);
    list_push_back(&s->sql_core->sessions, &s->link);
    intmap_put(&s->sql_core->by_pid, s->pid, s);
    uint32_t open = atomic_fetch_add(&node->n_sessions, 1) + 1;
    int rc = 0;
    if (open > (uint64_t)node->defaults->s.max_connections && !start->is_internal)
        rc = err_set(err, ERR_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    if (!rc)
        rc = find_role(s, start->user, err);
    if (!rc)
        rc = find_database(s, start->database, err);
    if (!rc) {
        session_share_create(s);
        rc = start_settings_apply(s, start->options, start->n_options, err);
    }
    if (rc) {
        session_destroy(task, s);
        return rc;
    }
    s->started = true;
    counters_add_session(s);
    report_start(s);
    s->task = NULL;
    *out = s;
    return 0;
}

void session_destroy(struct task *task, struct session *s)
{
    task_cancel_clear(task);
    admit_end(&s->ticket);
    s->task = task;
    notify_session_done(s); /* The abort must not wait for notifications. */
    txn_abort(task, s);
    portal_drop_all(task, s);
    advisory_release_all(task, s);
    advisory_lease_destroy(task, s);
    if (s->replication.slot_changes)
        s->node->replication->release_slots(task, s);
    foreign_wrapper_end_session(s);
    host_session_done(s);
    routine_session_done(s);
    counters_end_session(s);
    lock_wait_log_end(s, false);
    list_remove(&s->link);
    intmap_remove(&s->sql_core->by_pid, s->pid);
    session_catalog_destroy(s);
    kv_temps_destroy(s->temp.storages);
    free(s->temp.on_commit);
    for (size_t i = 0; i < s->prepared.entry_count; i++)
        if (s->prepared.entries[i].value)
            prepared_unref(s->prepared.entries[i].value);
    hashmap_done(&s->prepared);
    hashmap_done(&s->portals);
    if (s->unnamed)
        prepared_unref(s->unnamed);
    arena_done(&s->message_arena);
    arena_done(&s->txn.arena);
    session_settings_unref(s->settings);
    session_settings_unref(s->settings_session);
    session_settings_unref(s->settings_start);
    session_view_done(s);
    session_settings_unref(s->reported_settings);
    zone_cache_destroy(s->zones);
    for (size_t i = 0; i < sizeof s->reported / sizeof *s->reported; i++)
        free(s->reported[i]);
    session_share_destroy(s);
    atomic_fetch_sub(&s->node->n_sessions, 1);
    mem_budget_free(BUDGET_CONNECTIONS, s);
}
