/* icu_watch.c: the fiber that follows the catalog's needs for ICU libraries. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/os/shared_object.h"
#include "server/catalog/icu/icu_service.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/schema/ddl_database_locale.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"
#include "storage/tablet/store.h"
#include "types/type/icu_library.h"

#define SECOND UINT64_C(1000000000)

enum { RETRY_SECONDS_MAX = 32 };

struct icu_watch {
    struct icu_service service;
    struct task *fiber;
    bool may_copy; /* It is false while the node starts, which copying would delay. */
    uint32_t retry_seconds;
    mono_ns retry_at; /* Before this time, nothing is tried that may have failed before. */
};

static int record_in_session(struct task *task, struct session *s, void *library, struct err *err)
{
    struct command_result result = {0};
    struct arena arena;
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = ddl_database_locale_record_library(&d, library, err);
    ddl_done(&d);
    if (rc)
        txn_abort(task, s);
    else
        rc = txn_commit(task, s, err);
    if (!rc)
        log_event(s->node->log, LOG_INFO, "icu_library_recorded", LOG_TEXT("database", s->database),
                  LOG_TEXT("library", library));
    session_message_end(s, true);
    return rc;
}

static bool may_record(struct store *store)
{
    node_id first = 0;
    do
        first = node_set_next(store_nodes_serving(store), first);
    while (first && !store_node_alive(store, first));
    return first == store_node_id(store);
}

static int record_library(struct task *task, struct sql_node *node, struct catalog *catalog,
                          uint32_t db_oid, struct err *err)
{
    const char *name = icu_need_choose_library(task, catalog, db_oid);
    struct err canceled;
    if (!name || sql_node_is_in_recovery(node))
        return 0;
    if (!icu_service_load_everywhere(task, node, name, err) &&
        internal_session_call(task, node, db_oid, record_in_session, (void *)name, err, &canceled))
        *err = canceled;
    return err->code;
}

static int meet(struct task *task, struct icu_watch *watch, const struct icu_need *need,
                struct err *err)
{
    struct icu_service *service = &watch->service;
    if (!atomic_load(&service->node->stopping) && icu_service_load(task, service, need, err))
        return err->code;
    const struct icu_library *library = icu_need_find_library(need);
    return library && watch->may_copy ? icu_service_keep(task, service, library, err) : 0;
}

static void meet_all(struct task *task, struct icu_watch *watch, struct catalog *catalog)
{
    struct sql_node *node = watch->service.node;
    bool has_failed = false;
    for (const struct icu_need *need = icu_need_list(task, catalog); need; need = need->next) {
        struct err err = {0};
        task_tick(task, 20);
        int rc = meet(task, watch, need, &err);
        if (!rc && !need->library && !need->rules && atomic_load(&node->accepting) &&
            may_record(node->store))
            rc = record_library(task, node, catalog, need->database->oid, &err);
        if (rc && !has_failed && !task_is_cancelled(task))
            log_event(node->log, LOG_WARN, "icu_library_failed",
                      LOG_TEXT("database", need->database->name), LOG_ERR(&err));
        has_failed |= rc != 0;
    }
    if (!has_failed || !watch->retry_seconds)
        watch->retry_seconds = has_failed;
    else if (watch->retry_seconds < RETRY_SECONDS_MAX)
        watch->retry_seconds *= 2;
    watch->retry_at = env_mono_ns(node->env) + watch->retry_seconds * SECOND;
}

/* A database that has no range type yet may get one at any moment. */
static void choose_for_ranges(const struct icu_need *need)
{
    const struct icu_need *best = NULL;
    for (; need; need = need->next) {
        if (!need->library || need->rules || !(need->has_ranges || icu_need_find_library(need)))
            continue;
        if (!best || need->has_ranges > best->has_ranges ||
            (need->has_ranges == best->has_ranges && strverscmp(need->library, best->library) < 0))
            best = need;
    }
    icu_library_set_for_ranges(best ? best->library : NULL);
}

static void follow_catalog(struct task *task, struct icu_watch *watch)
{
    struct catalog *catalog = node_catalog_get(watch->service.node->catalog, NULL);
    if (env_mono_ns(task->env) >= watch->retry_at)
        meet_all(task, watch, catalog);
    choose_for_ranges(icu_need_list(task, catalog));
    catalog_unref(catalog);
}

static void keep_following(struct task *task, void *watch)
{
    while (task_park(task, env_mono_ns(task->env) + SECOND) != PARK_CANCELED)
        follow_catalog(task, watch);
}

struct icu_watch *icu_watch_create(struct sql_node *node)
{
    struct icu_watch *watch = mem_zalloc(1, sizeof *watch);
    icu_service_init(&watch->service, node);
    icu_library_set_for_ranges(""); /* Fragments arrive before the catalog is loaded. */
    return watch;
}

/* A database records no library before cluster version 14, but its indexes reveal it. */
static void choose_default(struct task *task, struct icu_watch *watch)
{
    struct catalog *catalog = node_catalog_get(watch->service.node->catalog, NULL);
    const struct icu_need *need = icu_need_list(task, catalog);
    struct err ignored; /* meet_all tries again, and logs the error. */
    while (need && (need->library || !need->rules))
        need = need->next;
    if (need)
        (void)!meet(task, watch, need, &ignored);
    if (need && icu_need_find_library(need))
        icu_library_set_default(icu_need_find_library(need));
    catalog_unref(catalog);
}

static void examine_store(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    atomic_store(&node->is_store_noexec, shared_object_is_forbidden_in(node->store_path));
}

void icu_watch_start(struct task *task, struct icu_watch *watch)
{
    if (!watch)
        return;
    job_run(task, examine_store, watch->service.node);
    choose_default(task, watch);
    follow_catalog(task, watch);
    watch->may_copy = true;
    watch->fiber =
        task_spawn_joinable(task_core(task), TASK_BACKGROUND, "icu_watch", keep_following, watch);
}

void icu_watch_stop(struct task *task, struct icu_watch *watch)
{
    if (!watch || !watch->fiber)
        return;
    task_shut_down(task, watch->fiber);
    watch->retry_at = 0;
    follow_catalog(task, watch);
}

void icu_watch_destroy(struct icu_watch *watch)
{
    free(watch);
}
