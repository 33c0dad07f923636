/* internal_session.c: creates a session without a connection, runs one query string in it and
 * reports the error. */
#include <string.h>

#include "base/config/tool_session.h"
#include "server/catalog/node_catalog.h"
#include "server/command/command.h"
#include "server/monitor/history/index_question.h"
#include "server/statement/statement.h"

/* A stand-in for a client connection that records only the last error. */
struct own_client {
    struct session_client client;
    struct err err;
};

static void own_parameter(struct session_client *c, const char *name, const char *value)
{
}

static void own_complete(struct session_client *c, const char *tag)
{
}

static void own_error(struct session_client *c, const struct err *err, const char *severity)
{
    if (strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0)
        container_of(c, struct own_client, client)->err = *err;
}

static uint64_t own_mark(struct session_client *c)
{
    return 0;
}

static bool own_rewind(struct session_client *c, uint64_t mark)
{
    return true;
}

/* There is no connection to close. The session ends when its one statement has been canceled. */
static void own_terminate(struct session_client *c)
{
}

static const struct session_client_ops own_ops = {.parameter = own_parameter,
                                                  .complete = own_complete,
                                                  .error = own_error,
                                                  .mark = own_mark,
                                                  .rewind = own_rewind,
                                                  .terminate = own_terminate};

struct own_run {
    struct sql_node *node;
    struct session_start start;
    struct own_client own;
    const char *sql;
    struct index_question *question; /* It takes the place of `sql`. */
    internal_session_fn *fn;         /* So does this. */
    void *arg;
};

static void answer_question(struct task *task, struct session *s, struct own_run *run)
{
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    (void)!explain_advice_answer(task, s, run->question, &run->own.err);
    session_fail(task, s);
    session_message_end(s, true);
}

static void run_session(struct task *task, void *arg)
{
    struct own_run *run = arg;
    struct session *s;
    if (session_create(task, run->node, &run->start, &s, &run->own.err))
        return;
    if (run->question)
        answer_question(task, s, run);
    else if (run->fn)
        run->own.err.code = (enum err_code)run->fn(task, s, run->arg, &run->own.err);
    else
        session_query(task, s, run->sql, strlen(run->sql));
    session_destroy(task, s);
}

/* The caller sets the options and the work of `run`. */
static int run_in_database(struct task *task, struct own_run *run, uint32_t db_oid, struct err *err)
{
    uint64_t number;
    struct catalog *catalog = node_catalog_get(run->node->catalog, &number);
    const struct cat_object *role = catalog_find(catalog, OID_ROLE_CAIRN),
                            *db = catalog_find(catalog, db_oid);
    run->own.client.ops = &own_ops;
    run->start.client = &run->own.client;
    run->start.user = role ? role->name : "";
    run->start.database = db ? db->name : "";
    run->start.client_address = "";
    run->start.is_internal = true;
    err_clear(&run->own.err);
    /* Run the session in its own fiber. The end of a statement clears its fiber's cancellation, so
     * on the caller's fiber it could lose a request to shut down the node. */
    struct task_group group;
    task_group_init(&group, task_core(task));
    task_group_spawn(&group, run->fn ? task->cls : TASK_TXN, "own_session", run_session, run);
    int rc = task_group_wait(task, &group, err);
    catalog_unref(catalog);
    return rc;
}

int internal_session_call(struct task *task, struct sql_node *node, uint32_t db_oid,
                          internal_session_fn *fn, void *arg, struct err *failure, struct err *err)
{
    const char *const options[] = {"statement_timeout", "0", "deadlock_timeout", "1ms"};
    struct own_run run = {
        .node = node,
        .start = {.n_options = sizeof options / sizeof *options, .options = options},
        .fn = fn,
        .arg = arg};
    int rc = run_in_database(task, &run, db_oid, err);
    *failure = run.own.err;
    return rc;
}

int internal_session_advise(struct task *task, struct sql_node *node,
                            struct index_question *question, struct err *err)
{
    const char *const options[] = {"statement_timeout",     "2s",
                                   TOOL_SESSION_PLANS_ONLY, "on",
                                   "search_path",           question->search_path};
    struct own_run run = {
        .node = node,
        .start = {.n_options = sizeof options / sizeof *options, .options = options},
        .question = question};
    return run_in_database(task, &run, question->db_oid, err);
}

static int run_sql(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                   const char *timeout, const char *lock_timeout, struct err *failure,
                   struct err *err)
{
    /* In a deadlock, the first transaction to check for it is aborted. The short deadlock_timeout
     * ensures that this internal session is aborted rather than a client's. */
    const char *const options[] = {"statement_timeout", timeout,     "deadlock_timeout", "1ms",
                                   "lock_timeout",      lock_timeout};
    struct own_run run = {
        .node = node,
        .start = {.n_options = sizeof options / sizeof *options - (lock_timeout ? 0 : 2),
                  .options = options},
        .sql = sql};
    int rc = run_in_database(task, &run, db_oid, err);
    *failure = run.own.err;
    return rc;
}

int internal_session_run_with_timeout(struct task *task, struct sql_node *node, uint32_t db_oid,
                                      const char *sql, const char *timeout, struct err *failure,
                                      struct err *err)
{
    return run_sql(task, node, db_oid, sql, timeout, NULL, failure, err);
}

int internal_session_run_with_lock_timeout(struct task *task, struct sql_node *node,
                                           uint32_t db_oid, const char *sql,
                                           const char *lock_timeout, struct err *failure,
                                           struct err *err)
{
    return run_sql(task, node, db_oid, sql, "0", lock_timeout, failure, err);
}

int internal_session_run(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                         struct err *failure, struct err *err)
{
    return internal_session_run_with_timeout(task, node, db_oid, sql, "10s", failure, err);
}
