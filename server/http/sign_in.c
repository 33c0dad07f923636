/* sign_in.c: the routes under /api/v1/oidc, through which the console signs in at an identity
 * provider. server/security/console_login.h describes the steps. */
#include "base/json_writer.h"
#include "base/mem_budget.h"
#include "base/metric.h"
#include "base/runtime/log.h"
#include "server/http/api_body.h"
#include "server/http/http_int.h"
#include "server/security/console_login.h"

struct sign_in {
    const struct http_request *request;
    struct http_answer *answer;
    struct api_body body;
    struct http_client client;
    struct console_login step;
};

static int start(struct sign_in *s, struct err *err)
{
    struct console_start started;
    if (console_login_start(&s->step, &started, err))
        return err->code;
    json_printf(&s->answer->body,
                "{\"url\":\"%s\",\"state\":\"%s\",\"verifier\":\"%s\",\"logout_url\":\"%s\"}\n",
                started.url, started.state, started.verifier, started.logout_url);
    return 0;
}

static int redeem(struct sign_in *s, struct err *err)
{
    struct login login = {.facts = &s->client.facts, .database = s->body.database};
    struct console_choice choice;
    struct buf *out = &s->answer->body;
    if (console_login_redeem(&s->step, s->body.code, &login, &choice, err))
        return err->code;
    json_printf(out, "{\"id_token\":\"%s\",\"identity\":\"%s\",\"roles\":[", choice.id_token,
                choice.identity);
    for (uint32_t i = 0; i < choice.role_count; i++)
        json_printf(out, "%s\"%s\"", i ? "," : "", choice.roles[i]);
    buf_put_text(out, "]}\n");
    return 0;
}

static int log_in(struct sign_in *s, struct err *err)
{
    struct login login = {
        .facts = &s->client.facts, .role = s->body.user, .database = s->body.database};
    int rc = login_begin(s->step.task, s->step.node, &login, err);
    if (!rc)
        rc = console_login_accept(&s->step, &login, err);
    if (!rc)
        access_grant(s->step.node, &s->client, &login);
    login_done(&login);
    if (!rc)
        api_issue_token(s->step.task, s->request, &s->client, &s->body, s->answer);
    return rc;
}

static void refuse(const struct sign_in *s, struct err *err)
{
    if (err->code == ERR_PROTOCOL_VIOLATION || err->code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE) {
        http_refuse_error(s->answer, err->code == ERR_PROTOCOL_VIOLATION ? 400 : 409, err);
        return;
    }
    access_audit_login(s->request, &s->client, err);
    metric_add(s->step.task->core->metrics, METRIC_logins_refused, 1);
    if (err->code == ERR_CONNECTION_FAILURE) { /* The reason can name the node's files. */
        const char *issuer = console_login_issuer(s->step.node, s->step.arena);
        log_event(s->step.node->log, LOG_WARN, "issuer_unavailable",
                  LOG_TEXT("issuer", issuer ? issuer : ""), LOG_TEXT("reason", err->message));
        err_set(err, ERR_CONNECTION_FAILURE, "the node could not use the identity provider");
        err_hint(
            err,
            "Try again later. The event issuer_unavailable in the server log gives the reason.");
    }
    bool is_denied = err->code == ERR_INVALID_AUTHORIZATION_SPECIFICATION;
    http_refuse_error(s->answer, is_denied ? 401 : http_status_of(err), err);
}

static void serve(struct task *task, const struct http_request *r, enum api_body_kind kind,
                  int (*take_step)(struct sign_in *s, struct err *err), struct http_answer *a)
{
    struct sign_in s = {.request = r, .answer = a};
    struct arena arena;
    struct err err;
    arena_init(&arena, mem_budget_for_arena(BUDGET_CONNECTIONS));
    login_facts_collect(r->node, r->sock, &s.client.facts);
    if (access_check_encryption(r, &s.client, a) &&
        api_parse_body(task, r, kind, &arena, &s.body, a)) {
        s.client.role = s.body.user ? s.body.user : "";
        s.client.database = s.body.database;
        s.step = (struct console_login){.task = task,
                                        .node = r->node,
                                        .arena = &arena,
                                        .redirect_uri = s.body.redirect_uri,
                                        .verifier = s.body.verifier,
                                        .id_token = s.body.id_token};
        if (take_step(&s, &err))
            refuse(&s, &err);
    }
    arena_done(&arena);
}

void sign_in_start(struct task *task, const struct http_request *r, struct http_answer *a)
{
    serve(task, r, API_BODY_OIDC_START, start, a);
}

void sign_in_redeem(struct task *task, const struct http_request *r, struct http_answer *a)
{
    serve(task, r, API_BODY_OIDC_REDEEM, redeem, a);
}

void sign_in_log_in(struct task *task, const struct http_request *r, struct http_answer *a)
{
    serve(task, r, API_BODY_OIDC_LOGIN, log_in, a);
}
