/* reshard_runner.c: starts automatic statements, watches their waits, and keeps their failures. */
#include "server/maintenance/reshard_runner.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/maintenance/reshard_statement.h"
#include "server/statement/statement.h"

enum {
    POLL_MS_MAX = 200,
    RETRY_MS_MIN = 4000,
    RETRY_MS_MAX = 3600000,
    RUNNING_MAX = 32, /* Each statement has a session, and polls all nodes while it waits. */
};
#define MS UINT64_C(1000000)

struct attempt {
    struct reshard_runner *runner;
    enum reshard_state state;
    struct reshard_request request; /* Its pointers are valid while the statement runs. */
    struct buf sql;
    bool has_copied; /* The copy is complete, so the free disk space accounts for it. */
    bool lacks_room; /* The statement was not started, because the disks are too full. */
    struct err failure;
    uint64_t retry_ms;
    mono_ns retry_at;
};

void reshard_runner_init(struct reshard_runner *runner, struct task *task, struct sql_node *node)
{
    *runner = (struct reshard_runner){.node = node};
    task_group_init(&runner->fibers, task_core(task));
}

void reshard_runner_done(struct task *task, struct reshard_runner *runner)
{
    struct err canceled;
    task_group_cancel(&runner->fibers, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    (void)!task_group_wait(task, &runner->fibers, &canceled);

    for (size_t i = 0; i < runner->attempts.entry_count; i++)
        free(runner->attempts.entries[i].value);
    intmap_done(&runner->attempts);
}

/* ---- a statement's fiber ---- */

static void note_failure(struct attempt *a)
{
    const struct sql_node *node = a->runner->node;
    uint64_t retry_ms = a->retry_ms ? 2 * a->retry_ms : RETRY_MS_MIN;
    a->state = RESHARD_FAILED;
    a->retry_ms = retry_ms < RETRY_MS_MAX ? retry_ms : RETRY_MS_MAX;
    a->retry_at = env_mono_ns(node->env) + (a->retry_ms * MS);
    log_event(node->log, LOG_WARN, "table_not_spread",
              LOG_TEXT("database", a->request.database->name),
              LOG_TEXT("table", a->request.table->name), LOG_ERR(&a->failure));
}

static void note_success(struct attempt *a)
{
    const struct reshard_request *request = &a->request;
    a->runner->success_count++;
    if (request->tablets)
        log_event(a->runner->node->log, LOG_INFO, "table_spread",
                  LOG_TEXT("database", request->database->name),
                  LOG_TEXT("table", request->table->name), LOG_U64("bytes", request->bytes),
                  LOG_U64("tablets", request->tablets));
}

static void run_statement(struct task *task, void *arg)
{
    struct attempt *a = arg;
    const struct reshard_request *request = &a->request;
    struct err canceled;
    int rc = internal_session_run_with_lock_timeout(task, a->runner->node, request->database->oid,
                                                    request->sql, request->is_urgent ? "10s" : "0",
                                                    &a->failure, &canceled);

    a->state = RESHARD_IDLE;
    if (!rc && a->failure.code)
        note_failure(a);
    else if (!rc)
        note_success(a);

    buf_done(&a->sql);
    cat_object_unref(request->table);
    cat_object_unref(request->database);
}

/* ---- starting and waiting ---- */

/* A detached statement that still waits for its first lock may begin its copy at any time. */
static int check_room(const struct reshard_runner *runner, uint64_t bytes, struct err *err)
{
    for (size_t i = 0; i < runner->attempts.entry_count; i++) {
        const struct attempt *a = runner->attempts.entries[i].value;
        if (a && a->state == RESHARD_DETACHED && !a->has_copied)
            bytes += a->request.bytes;
    }
    return reshard_statement_check_room(runner->node, bytes, err);
}

static void start(struct attempt *a)
{
    struct reshard_runner *runner = a->runner;
    err_clear(&a->failure);
    a->lacks_room = check_room(runner, a->request.bytes, &a->failure) != 0;
    if (!a->lacks_room && runner->fibers.running >= RUNNING_MAX)
        err_set(&a->failure, ERR_LOCK_NOT_AVAILABLE,
                "the copies of too many other tables are waiting for locks");
    if (a->failure.code) {
        note_failure(a);
        return;
    }

    cat_object_ref(a->request.database);
    cat_object_ref(a->request.table);
    buf_put_text(&a->sql, a->request.sql);
    a->request.sql = buf_text(&a->sql);
    a->state = RESHARD_WORKING;
    a->has_copied = false;
    task_group_spawn(&runner->fibers, TASK_TXN, "reshard_table", run_statement, a);
}

/* Returns the lock on the table for which one of the node's own sessions waits, or NULL. */
static const struct object_awaited *find_wait(struct task *task, uint32_t oid)
{
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        if (s->is_background && s->awaits.oid == oid)
            return &s->awaits;
    }
    return NULL;
}

static int await_work(struct task *task, struct attempt *a, struct err *err)
{
    uint64_t waited_ms = 0;
    for (uint64_t ms = 1; a->state == RESHARD_WORKING; ms += ms < POLL_MS_MAX) {
        const struct object_awaited *wait = find_wait(task, a->request.table->oid);
        if (wait) {
            waited_ms += ms;
            a->has_copied |= wait->mode == KV_ACCESS_EXCLUSIVE;
        }

        if (waited_ms >= (uint64_t)OPTIMIZATION(reshard_patience_ms))
            a->state = RESHARD_DETACHED;
        else if (task_sleep(task, ms * MS, err))
            return err->code;
    }
    return 0;
}

int reshard_runner_run(struct task *task, struct reshard_runner *runner,
                       const struct reshard_request *request, struct err *err)
{
    struct attempt *a = intmap_get(&runner->attempts, request->table->oid);
    if (!a) {
        a = mem_zalloc(1, sizeof *a);
        a->runner = runner;
        intmap_put(&runner->attempts, request->table->oid, a);
    }

    if (a->state == RESHARD_IDLE || a->state == RESHARD_FAILED) {
        a->request = *request;
        start(a);
    }
    return await_work(task, a, err);
}

/* ---- the states of tables ---- */

enum reshard_state reshard_runner_state(const struct reshard_runner *runner, uint32_t oid)
{
    const struct attempt *a = intmap_get(&runner->attempts, oid);
    return a ? a->state : RESHARD_IDLE;
}

const char *reshard_runner_failure(const struct reshard_runner *runner, uint32_t oid)
{
    const struct attempt *a = intmap_get(&runner->attempts, oid);
    assert(a && a->state == RESHARD_FAILED);
    return a->failure.message;
}

bool reshard_runner_is_ready(const struct reshard_runner *runner, uint32_t oid)
{
    const struct attempt *a = intmap_get(&runner->attempts, oid);
    if (!a || a->state == RESHARD_IDLE)
        return true;
    if (a->state != RESHARD_FAILED)
        return false;

    struct err still_full;
    bool has_gained_room = a->lacks_room && !check_room(runner, a->request.bytes, &still_full);
    return has_gained_room || env_mono_ns(runner->node->env) >= a->retry_at;
}

void reshard_runner_prune(struct reshard_runner *runner)
{
    mono_ns now = env_mono_ns(runner->node->env);
    for (size_t i = 0; i < runner->attempts.entry_count; i++) {
        const struct attempt *a = runner->attempts.entries[i].value;
        if (!a)
            continue;
        bool has_expired = a->state == RESHARD_FAILED && now >= a->retry_at + (RETRY_MS_MAX * MS);
        if (a->state == RESHARD_IDLE || has_expired)
            free(intmap_remove(&runner->attempts, runner->attempts.entries[i].key));
    }
}
