/* api_run.c: runs the statements of one HTTP request in a session of their own.
 *
 * Sessions are spread over the serving cores, while the socket stays on core 0. The session's fiber
 * calls back to core 0 to send output, so only one core at a time touches the response. Meanwhile,
 * a second fiber watches the socket and cancels the session if the client disconnects.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/config/tool_session.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "server/http/api_body.h"
#include "server/http/http_int.h"
#include "server/http/json_result.h"
#include "server/monitor/history/monitor_history.h"
#include "server/security/login.h"
#include "server/session/session_standby.h"
#include "server/session/transaction_timeout.h"
#include "types/type/array.h"

#define CLIENT_LOST "connection to client lost"

/* The other connections stay available for health checks and metrics. */
enum { SESSIONS_MAX = 128, RESERVED_SESSIONS = 8 };

struct run {
    struct json_result result;
    const struct http_request *request;
    const struct http_client *client;
    const struct api_body *body;
    struct http_answer *answer;
    char address[64];
    struct task *worker; /* The fiber on core 0 that waits for the session, or NULL. */
    /* The end of a statement clears the cancellation of its task, so this flag is checked too. */
    _Atomic bool is_abandoned;
    bool has_session;
};

/* ---- calls from the session to core 0 ---- */

struct socket_call {
    struct run *run;
    struct err *err;
    int rc;
};

static void send_output(struct task *task, void *arg)
{
    struct socket_call *call = arg;
    call->rc = http_send(task, call->run->request, call->run->answer, false, call->err);
}

static int flush(struct task *task, struct json_result *result, struct err *err)
{
    struct socket_call call = {.run = container_of(result, struct run, result), .err = err};
    core_call_cancelable(task, task->core->runtime->cores[0], TASK_TXN, send_output, &call);
    return call.rc;
}

static void record_login(struct task *task, void *arg)
{
    const struct run *run = arg;
    access_audit_login(run->request, run->client, run->has_session ? NULL : &run->result.failure);
}

/* ---- the session ---- */

static int check_running(const struct run *run, struct err *err)
{
    if (atomic_load(&run->is_abandoned))
        return err_set(err, ERR_QUERY_CANCELED, CLIENT_LOST);
    if (run->result.session->has_transaction_timed_out)
        return err_set(err, ERR_TRANSACTION_TIMEOUT, TRANSACTION_TIMEOUT_MESSAGE);
    if (run->result.session->has_recovery_conflict)
        return session_fail_recovery_conflict(err);
    if (run->result.is_terminated)
        return err_set(err, ERR_ADMIN_SHUTDOWN,
                       "terminating connection due to administrator command");
    return 0;
}

static int convert_array(struct task *task, struct arena *arena, const char **text, struct err *err)
{
    struct buf literal = {0};
    bool computes = compute_open(task);
    int rc = api_body_convert_array(*text, &literal, err);
    compute_close(task, computes);
    if (!rc)
        *text = arena_strdup(arena, buf_text(&literal));
    buf_done(&literal);
    return rc;
}

static int bind_params(struct task *task, struct session *s, const struct api_statement *statement,
                       struct err *err)
{
    const struct result_shape *shape;
    const uint32_t *types;
    uint32_t count;
    if (session_describe_statement(task, s, "", &types, &count, &shape, err))
        return err->code;
    if (count != statement->param_count)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "the request supplies %u parameters, but the statement requires %u",
                       statement->param_count, count);
    struct bind_value *values = arena_array(&s->message_arena, struct bind_value, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const char *text = statement->params[i].text;
        if (statement->params[i].is_array && array_element_type(types[i]) &&
            convert_array(task, &s->message_arena, &text, err))
            return err->code;
        values[i] = (struct bind_value){(const uint8_t *)text, text ? (uint32_t)strlen(text) : 0};
    }
    session_message_end(s, false);
    struct session_bind bind = {.portal = "", .statement = "", .n_values = count, .values = values};
    return session_bind(task, s, &bind, err);
}

/* Takes the steps of the extended query protocol for one statement. */
static int run_statement(struct task *task, struct session *s,
                         const struct api_statement *statement, bool is_last, struct err *err)
{
    const struct result_shape *shape;
    arena_reset(&s->message_arena);
    /* The parameters are UTF-8, whatever the role's defaults or an earlier statement have set. */
    if (s->settings->env.client_charset &&
        session_setting_set(s, "client_encoding", "UTF8", false, err))
        return err->code;
    if (session_parse(task, s, "", statement->sql, strlen(statement->sql), NULL, 0, err))
        return err->code;
    session_message_end(s, false);
    if (bind_params(task, s, statement, err))
        return err->code;
    session_message_end(s, false);
    if (session_describe_portal(task, s, "", &shape, err))
        return err->code;
    if (shape->has_rows)
        s->client->ops->describe(s->client, shape);
    if (session_execute(task, s, "", 0, is_last, err))
        return err->code;
    session_message_end(s, false);
    return 0;
}

static int run_statements(struct task *task, struct run *run, struct err *err)
{
    const struct api_body *body = run->body;
    struct session *s = run->result.session;
    for (uint32_t i = 0; i < body->statement_count; i++) {
        const struct api_statement *statement = &body->statements[i];
        if (s->client->ops->drain(task, s->client, err) || check_running(run, err))
            return err->code;
        if (body->is_script)
            session_query(task, s, statement->sql, strlen(statement->sql));
        else if (run_statement(task, s, statement, i + 1 == body->statement_count, err))
            return err->code;
        task_tick(task, 100);
    }
    if (session_status(s) == 'T') {
        err_set(err, ERR_INVALID_TRANSACTION_STATE,
                "the request ended inside a transaction block, which was rolled back");
        return err_hint(err, "A transaction cannot span requests. End it with COMMIT.");
    }
    session_message_begin(task, s, NULL, 0);
    return session_sync(task, s, err);
}

static int open_session(struct task *task, struct run *run, struct err *err)
{
    struct sql_node *node = run->request->node;
    struct session_start start = {.client = &run->result.client,
                                  .user = run->client->role,
                                  .database = run->client->database,
                                  .client_address = run->address,
                                  .n_options = 2 * run->body->setting_count,
                                  .options = run->body->settings};
    if (session_create(task, node, &start, &run->result.session, err))
        return err->code;
    run->result.session->login = node->login ? &run->client->facts : NULL;
    if (connection_limit_check(task, run->result.session, err) ||
        session_fire_login(task, run->result.session, err))
        return err->code;
    monitor_history_note_login(run->result.session);
    return 0;
}

static void run_session(struct task *task, void *arg)
{
    struct run *run = arg;
    struct err err;
    run->has_session = !open_session(task, run, &err);
    if (!run->has_session)
        run->result.failure = err;
    if (!run->has_session || !run->client->has_token)
        core_call(task, task->core->runtime->cores[0], TASK_TXN, record_login, run);
    struct session *s = run->result.session;
    if (!s)
        return;
    if (run->has_session && run_statements(task, run, &err)) {
        s->client->ops->error(s->client, &err, "ERROR");
        session_fail(task, s);
        session_activity_end(s);
    }
    session_message_end(s, true);
    task_mask(task); /* A late disconnect must not interrupt the release of locks. */
    session_destroy(task, s);
    task_unmask(task);
}

/* ---- the fibers on core 0 ---- */

static void run_worker(struct task *task, void *arg)
{
    struct run *run = arg;
    const struct runtime *runtime = task->core->runtime;
    uint32_t index = run->request->conn->http->next_core++ % runtime->serving_count;
    core_call_cancelable(task, runtime->cores[index], TASK_TXN, run_session, run);
    run->worker = NULL;
}

static void watch_client(struct task *task, void *arg)
{
    struct run *run = arg;
    http_wait_for_close(task, run->request->conn);
    if (!run->worker)
        return;
    run->request->conn->is_closing = true;
    atomic_store(&run->is_abandoned, true);
    task_cancel(run->worker, ERR_QUERY_CANCELED, CLIENT_LOST);
}

/* TCP keepalives detect a client that vanishes without closing its connection. */
static void enable_keepalive(const struct http_request *r)
{
    const struct settings *set = &r->node->defaults->s;
    sock_keepalive(r->sock, &(struct sock_keepalive){.idle_s = set->tcp_keepalives_idle,
                                                     .interval_s = set->tcp_keepalives_interval,
                                                     .count = set->tcp_keepalives_count,
                                                     .user_timeout_ms = set->tcp_user_timeout});
}

static bool is_login_or_tool(const struct api_body *body)
{
    for (size_t i = 0; i < body->setting_count; i++)
        if (strcmp(body->settings[2 * i], TOOL_SESSION_SETTING) == 0)
            return true;
    return !body->statement_count;
}

/* Each reserve is out of reach for the requests before it: that of monitoring roles, that of
 * superusers, and that of a superuser's console, because an application may be a superuser too. */
static uint32_t count_reserves(struct sql_node *node, const char *role, const struct api_body *body)
{
    if (access_has_right(node, role, HTTP_MAY_MANAGE))
        return is_login_or_tool(body) ? 3 : 2;
    return access_has_right(node, role, HTTP_MAY_WATCH);
}

bool api_run(struct task *task, const struct http_request *r, const struct http_client *client,
             const struct api_body *body, struct http_answer *a)
{
    struct http *http = r->conn->http;
    if (http->session_count >= SESSIONS_MAX &&
        http->session_count >=
            SESSIONS_MAX + (RESERVED_SESSIONS * count_reserves(r->node, client->role, body))) {
        http_refuse(a, 429, "this node is already running %u SQL requests", http->session_count);
        return false;
    }
    mono_ns start = env_mono_ns(task->env);
    struct run *run = mem_alloc(sizeof *run);
    *run = (struct run){.result = {.out = &a->body,
                                   .flush = flush,
                                   .rows_max = body->rows_max,
                                   .wants_text = body->wants_text},
                        .request = r,
                        .client = client,
                        .body = body,
                        .answer = a};
    snprintf(run->address, sizeof run->address, "%s", sock_peer(r->sock));
    enable_keepalive(r);
    json_result_begin(&run->result);
    r->conn->is_busy = true;
    http->session_count++;
    run->worker = task_spawn_joinable(task->core, TASK_TXN, "http session", run_worker, run);
    struct task *watcher =
        task_spawn_joinable(task->core, TASK_TXN, "http watch", watch_client, run);
    task_join(task, run->worker);
    task_cancel(watcher, ERR_QUERY_CANCELED, "the request has ended");
    task_join(task, watcher);
    http->session_count--;
    const struct err *failure = &run->result.failure;
    int code = failure->code;

    /* Once status 200 has been sent, only a broken transfer makes every client notice a failure.
     * HTTP/1.0 has no chunks to leave out, so its document stays unfinished instead. */
    a->is_aborted = code && a->is_streaming && strcmp(r->head.query, API_ERROR_IN_BODY) != 0;
    r->conn->is_closing |= a->is_aborted;
    json_result_end(&run->result, env_mono_ns(task->env) - start);
    if (!a->is_aborted || !r->head.is_http_1_0)
        buf_put_text(&a->body, "}\n");
    a->status = code ? http_status_of(failure) : 200;
    if (!run->has_session)
        http_refuse_error(a, code == ERR_INVALID_AUTHORIZATION_SPECIFICATION ? 401 : a->status,
                          failure);
    free(run);
    return !code;
}
