/* vector_watch.c: schedules the maintenance of vector indexes, and runs it in internal sessions. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/metric.h"
#include "executor/vector_method.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/index_kind.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/schema/rows/ddl_vector.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/writer_settings.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"

#define SECOND UINT64_C(1000000000)

enum {
    WORKERS = 2,
    CHANGED_SHARE = 128,        /* Maintenance is due when this fraction of an index has changed, */
    SMALL_CHANGE_SECONDS = 300, /* or this long after a smaller change. */
    REST_NS_PER_ENTRY = 4000,   /* The rest after a run that has only counted the entries. */
    RETRY_SECONDS_MAX = 64,
    STEP_ATTEMPTS = 5,
    STEP_RETRY_NS = 20000000,
};

struct watched {
    uint32_t table_oid, position;
    storage_id storage;
    uint64_t rows, bytes;                 /* The last estimates. */
    uint64_t changed_rows, changed_bytes; /* Their changes since the last run began. */
    mono_ns ran_at, rests_until;
    bool is_queued, is_running;
    uint32_t retry_seconds; /* If not 0, the last run has left work. */
};

struct worker {
    struct vector_host host;
    struct vector_watch *watch;
    struct sql_node *node;
    struct task *fiber; /* It is NULL if the worker has never run. */
    bool has_ended;
    const struct cat_object *table; /* It is NULL between runs. */
    const struct cat_index *index;
    struct session *s;
    uint32_t path; /* The index expressions have failed under the search paths before this one. */
    struct vector_report report;
};

struct vector_watch {
    struct sql_node *node;
    struct catalog *catalog; /* The one from which `indexes` was made. */
    struct buf indexes;      /* An array of struct watched. */
    struct intmap by_storage;
    size_t turn;
    struct worker workers[WORKERS];
};

/* ---- running ---- */

static int try_step(struct worker *w, const struct ddl_vector_call *call, struct err *err)
{
    struct session *s = w->s;
    struct command_result result = {0};
    struct arena arena;
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    object_locks_need(s)->maintainer = w->host.task;
    arena_init(&arena, &s->account);
    struct ddl d = {
        .task = w->host.task, .s = s, .arena = &arena, .result = &result, .nowait = true};
    int rc = ddl_begin(&d, err);
    rc = rc ? rc : ddl_vector_run(&d, call, err);
    ddl_done(&d);
    if (rc)
        txn_abort(d.task, s);
    return rc ? rc : txn_commit(d.task, s, err);
}

static bool is_conflict(int code)
{
    return code == ERR_SERIALIZATION_FAILURE || code == ERR_LOCK_NOT_AVAILABLE ||
           code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

static int transact(struct vector_host *host, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err)
{
    struct worker *w = container_of(host, struct worker, host);
    for (int attempt = 1;; attempt++) {
        struct ddl_vector_call call = {w->table->oid, w->index->storage, writes, true, fn, arg,
                                       w->path};
        int rc = try_step(w, &call, err);
        if (!rc || attempt == STEP_ATTEMPTS)
            return rc;
        if (!is_conflict(rc) && (ddl_verify_is_fatal(rc) || ++w->path == WRITER_PATHS_MAX))
            return rc;
        err_clear(err);
        if (task_sleep(host->task, (uint64_t)STEP_RETRY_NS << attempt, err))
            return err->code;
    }
}

static int maintain(struct task *task, struct session *s, void *arg, struct err *err)
{
    struct worker *w = arg;
    struct buf text = {0};
    buf_printf(&text, "maintenance of vector index %s", w->index->name);
    session_message_begin(task, s, buf_text(&text), text.len);
    w->s = s;
    w->host = (struct vector_host){task, &s->account, transact};
    int rc = vector_method()->maintain(&w->host, &w->report, err);
    session_message_end(s, true);
    buf_done(&text);
    return rc;
}

static bool has_worked(const struct vector_report *report)
{
    return report->split_count || report->merge_count || report->move_count;
}

static void run_session(struct task *task, struct worker *w)
{
    const struct vector_report *r = &w->report;
    mono_ns began = env_mono_ns(task->env);
    struct err failure, err;
    metric_add(task->core->metrics, METRIC_vector_index_workers, 1);
    int rc = internal_session_call(task, w->node, w->table->db_oid, maintain, w, &failure, &err);
    metric_add(task->core->metrics, METRIC_vector_index_workers, -1);
    uint64_t elapsed_ns = env_mono_ns(task->env) - began;
    if (has_worked(r))
        log_event(w->node->log, LOG_INFO, "vector_index_maintained",
                  LOG_TEXT("index", w->index->name), LOG_U64("splits", r->split_count),
                  LOG_U64("merges", r->merge_count), LOG_U64("moves", r->move_count),
                  LOG_U64("partitions", r->partition_count), LOG_U64("entries", r->entry_count),
                  LOG_U64("largest", r->largest_size), LOG_U64("ms", elapsed_ns / 1000000));
    if (!rc && failure.code && !is_conflict(failure.code) && failure.code != ERR_ADMIN_SHUTDOWN)
        log_event(w->node->log, LOG_WARN, "vector_index_maintenance_failed",
                  LOG_TEXT("index", w->index->name), LOG_ERR(&failure));
}

/* ---- scheduling ---- */

static void note_result(struct watched *x, const struct worker *w)
{
    bool is_stalled = x->retry_seconds && !has_worked(&w->report);
    if (!w->report.is_unfinished || !is_stalled)
        x->retry_seconds = w->report.is_unfinished;
    else if (x->retry_seconds < RETRY_SECONDS_MAX)
        x->retry_seconds *= 2;
    if (!has_worked(&w->report) && !w->report.is_unfinished)
        x->rests_until = x->ran_at + REST_NS_PER_ENTRY * w->report.entry_count;
    x->is_running = false;
}

static size_t count_watched(const struct vector_watch *watch)
{
    return watch->indexes.len / sizeof(struct watched);
}

static bool is_computed(const struct cat_index *index)
{
    return index->predicate || index_has_expressions(index);
}

/* An expression can take any time, so those of one role must not occupy all workers. */
static bool may_start(const struct vector_watch *watch, const struct watched *x)
{
    const struct cat_object *table = catalog_find(watch->catalog, x->table_oid);
    for (const struct worker *w = watch->workers; w < watch->workers + WORKERS; w++)
        if (w->table && w->table->owner == table->owner && is_computed(w->index))
            return !is_computed(&table->relation->indexes[x->position]);
    return true;
}

static struct watched *find_queued(struct vector_watch *watch)
{
    struct watched *all = (void *)watch->indexes.data;
    for (size_t i = 0, count = count_watched(watch); i < count; i++)
        if (all[++watch->turn % count].is_queued && may_start(watch, &all[watch->turn % count]))
            return &all[watch->turn % count];
    return NULL;
}

static void run_worker(struct task *task, void *arg)
{
    struct worker *w = arg;
    for (struct watched *x; !task_is_cancelled(task) && (x = find_queued(w->watch));) {
        x->is_queued = false;
        x->is_running = true;
        x->changed_rows = x->changed_bytes = 0;
        x->ran_at = env_mono_ns(task->env);
        cat_object_ref(w->table = catalog_find(w->watch->catalog, x->table_oid));
        w->index = &w->table->relation->indexes[x->position];
        w->path = 0;
        w->report = (struct vector_report){.is_unfinished = true};
        run_session(task, w);
        if ((x = intmap_get(&w->watch->by_storage, w->index->storage)))
            note_result(x, w);
        cat_object_unref(w->table);
        w->table = NULL;
    }
    w->has_ended = true;
}

static void list_indexes(struct task *task, struct vector_watch *watch, struct catalog *catalog)
{
    const struct cat_object *table;
    struct buf list = {0};
    for (uint64_t at = 0; (table = catalog_next_by_trait(catalog, TRAIT_VECTOR_INDEX, &at));
         task_tick(task, 1)) {
        for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
            const struct cat_index *index = &table->relation->indexes[i];
            if (index->form != INDEX_VECTOR || !index->valid || !index->schema)
                continue;
            struct watched x = {table->oid, i, index->storage};
            buf_put(&list, &x, sizeof x);
        }
    }
    /* Workers update the old list, so nothing below may yield. */
    struct watched *all = (void *)list.data;
    for (size_t i = 0; i < list.len / sizeof *all; i++) {
        struct watched *known = intmap_get(&watch->by_storage, all[i].storage);
        if (!known)
            continue;
        known->table_oid = all[i].table_oid;
        known->position = all[i].position;
        all[i] = *known;
    }
    buf_done(&watch->indexes);
    watch->indexes = list;
    intmap_clear(&watch->by_storage);
    for (size_t i = 0; i < count_watched(watch); i++)
        intmap_put(&watch->by_storage, all[i].storage, &all[i]);
}

static bool is_due(struct kv *kv, struct watched *x, const struct kv_schema *schema, mono_ns now)
{
    node_id leaders[schema->n_shards];
    uint64_t rows, bytes;
    kv_size_est(kv, schema, &rows, &bytes);
    x->changed_rows += rows > x->rows ? rows - x->rows : x->rows - rows;
    x->changed_bytes += bytes > x->bytes ? bytes - x->bytes : x->bytes - bytes;
    x->rows = rows;
    x->bytes = bytes;
    uint64_t seconds = (now - x->ran_at) / SECOND;
    bool has_changed =
        seconds >= SMALL_CHANGE_SECONDS
            ? x->changed_rows || x->changed_bytes
            : x->changed_rows > rows / CHANGED_SHARE || x->changed_bytes > bytes / CHANGED_SHARE;
    bool retries = x->retry_seconds && seconds >= x->retry_seconds;
    if ((!rows && !x->changed_rows) || now < x->rests_until || !(has_changed || retries))
        return false;
    kv_place(kv, schema, leaders);
    return leaders[0] == kv_self(kv);
}

void vector_watch_tick(struct task *task, struct vector_watch *watch)
{
    if (sql_node_is_in_recovery(watch->node))
        return;
    struct catalog *catalog = node_catalog_get(watch->node->catalog, NULL), *old = watch->catalog;
    if (catalog != old)
        list_indexes(task, watch, catalog);
    watch->catalog = catalog;
    if (old)
        catalog_unref(old);
    bool has_work = false;
    for (size_t i = 0; i < count_watched(watch); i++, task_tick(task, 10)) {
        struct watched *x = (struct watched *)watch->indexes.data + i;
        const struct cat_relation *r = catalog_find(catalog, x->table_oid)->relation;
        x->is_queued =
            is_due(watch->node->kv, x, r->indexes[x->position].schema, env_mono_ns(task->env)) &&
            !x->is_running;
        has_work |= x->is_queued;
    }
    for (struct worker *w = watch->workers; has_work && w < watch->workers + WORKERS; w++) {
        if (w->fiber && !w->has_ended)
            continue;
        if (w->fiber)
            task_join(task, w->fiber);
        *w = (struct worker){.watch = watch, .node = watch->node};
        w->fiber =
            task_spawn_joinable(task_core(task), TASK_ANALYTICS, "vector_index", run_worker, w);
    }
}

struct vector_watch *vector_watch_create(struct sql_node *node)
{
    struct vector_watch *watch = mem_zalloc(1, sizeof *watch);
    watch->node = node;
    intmap_init(&watch->by_storage);
    return watch;
}

void vector_watch_cancel(struct vector_watch *watch)
{
    for (int i = 0; watch && i < WORKERS; i++)
        if (watch->workers[i].fiber && !watch->workers[i].has_ended)
            task_cancel(watch->workers[i].fiber, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
}

void vector_watch_destroy(struct task *task, struct vector_watch *watch)
{
    if (!watch)
        return;
    for (struct worker *w = watch->workers; w < watch->workers + WORKERS; w++)
        if (w->fiber)
            task_join(task, w->fiber);
    if (watch->catalog)
        catalog_unref(watch->catalog);
    intmap_done(&watch->by_storage);
    buf_done(&watch->indexes);
    free(watch);
}
