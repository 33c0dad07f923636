/* api.c: the routes under /api/v1, which openapi.json describes.
 *
 * The API uses no cookies and sends no CORS headers. Every POST must have the content type
 * application/json, which a foreign page cannot send without the server's consent.
 */
#include <inttypes.h>
#include <strings.h>

#include "base/hash.h"
#include "base/json_writer.h"
#include "base/mem_budget.h"
#include "base/runtime/compute.h"
#include "server/http/api_body.h"
#include "server/http/http_int.h"
#include "server/security/console_login.h"
#include "storage/tablet/store.h"

/* Counts the request against its client address, which may use one second's allowance at once. */
static bool is_within_rate(const struct http_request *r, uint64_t rate)
{
    struct http *http = r->conn->http;
    const char *peer = sock_peer(r->sock), *port = strrchr(peer, ':');
    if (!http->rate_seed)
        env_random(r->node->env, &http->rate_seed, sizeof http->rate_seed);
    uint64_t hash = hash_bytes(peer, port ? (size_t)(port - peer) : 0, http->rate_seed);
    mono_ns now = env_mono_ns(r->node->env), *full_at = &http->rate_full_at[hash % HTTP_RATE_SLOTS];
    mono_ns next = (*full_at > now ? *full_at : now) + HTTP_SECOND_NS / rate;
    if (next > now + HTTP_SECOND_NS)
        return false;
    *full_at = next;
    return true;
}

static bool has_json_body(const struct http_head *head)
{
    static const char json[] = "application/json";
    return strcspn(head->content_type, "; \t") == strlen(json) &&
           strncasecmp(head->content_type, json, strlen(json)) == 0 && !*head->content_encoding;
}

bool api_admit(const struct http_request *r, struct http_answer *a)
{
    uint64_t rate = (uint64_t)r->node->defaults->s.http_request_rate_max;
    if (origin_is_foreign(&r->head))
        http_refuse(a, 403, "cross-site requests are not allowed");
    else if (!r->node->defaults->s.http_sql)
        http_refuse(a, 403, "SQL over HTTP is disabled by the setting http_sql");
    else if (!r->node->login &&
             !origin_reaches_sql_port(r->conn->is_proxied ? "" : sock_peer(r->sock),
                                      r->conn->http->host, r->node->sql_address))
        http_refuse(a, 403,
                    "an insecure node serves SQL over HTTP to other machines only if its "
                    "SQL port listens on the same address as its HTTP port");
    else if (rate && !is_within_rate(r, rate))
        http_refuse(a, 429, "more than %" PRIu64 " requests per second (http_request_rate_max)",
                    rate);
    else if (strcmp(r->head.method, "POST") == 0 && !has_json_body(&r->head))
        http_refuse(a, 415, "send an uncompressed body with Content-Type: application/json");
    else if (!atomic_load(&r->node->accepting))
        http_refuse(a, 503, "the node is not ready to serve statements");
    else /* With TLS, the browser has checked the host name against the certificate. */
        return tls_is_on(r->sock) || origin_check_host(r, a);
    return false;
}

bool api_parse_body(struct task *task, const struct http_request *r, enum api_body_kind kind,
                    struct arena *arena, struct api_body *out, struct http_answer *a)
{
    struct err err;
    bool computes = compute_open(task);
    int rc = api_body_parse(kind, &r->body, arena, out, &err);
    compute_close(task, computes);
    if (rc)
        http_refuse_error(a, 400, &err);
    else if (!out->database)
        out->database = HTTP_DEFAULT_DATABASE;
    return !rc;
}

void api_session(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct http_client client;
    struct arena arena;
    access_identify(task, r, &client);
    json_printf(&a->body, "{\"secure\":%s,\"user\":\"%s\"", r->node->login ? "true" : "false",
                client.has_token ? client.role : NULL);
    arena_init(&arena, NULL);
    json_printf(&a->body, ",\"issuer\":\"%s\"", console_login_issuer(r->node, &arena));
    arena_done(&arena);
    json_printf(&a->body, ",\"node\":%u,\"version\":\"%s\"}\n", store_node_id(r->node->store),
                CAIRN_VERSION);
}

void api_issue_token(struct task *task, const struct http_request *r,
                     const struct http_client *client, const struct api_body *body,
                     struct http_answer *a)
{
    /* A session without statements checks that the role may connect to the database. */
    if (!api_run(task, r, client, body, a))
        return;
    buf_reset(&a->body);
    json_printf(&a->body, "{\"token\":\"%s\",\"user\":\"%s\"",
                bearer_token_issue(&r->conn->http->tokens, task->env, &client->grant),
                client->role);
    json_printf(&a->body, ",\"expires_in\":%u}\n", bearer_token_life_s(&client->grant));
}

static void log_in(struct task *task, const struct http_request *r, const struct api_body *body,
                   struct http_answer *a)
{
    struct http_client client;
    access_identify(task, r, &client);
    client.has_token = false;
    client.role = body->user;
    client.password = body->password;
    client.database = body->database;
    if (access_authenticate(task, r, &client, a))
        api_issue_token(task, r, &client, body, a);
}

void api_login(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct api_body body;
    struct arena arena;
    arena_init(&arena, mem_budget_for_arena(BUDGET_CONNECTIONS));
    if (api_parse_body(task, r, API_BODY_LOGIN, &arena, &body, a))
        log_in(task, r, &body, a);
    arena_done(&arena);
}

void api_logout(struct task *task, const struct http_request *r, struct http_answer *a)
{
    const char *token = access_token(r);
    if (token)
        bearer_token_revoke(&r->conn->http->tokens, token);
    buf_put_text(&a->body, "{}\n");
}

void api_sql(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct http_client client;
    struct api_body body;
    struct arena arena;
    /* If "?database=shop" were ignored, the statements would run in another database. */
    if (*r->head.query && strcmp(r->head.query, API_ERROR_IN_BODY) != 0) {
        http_refuse(a, 400,
                    "the only query string is \"" API_ERROR_IN_BODY
                    "\": put the database and other options into the body");
        return;
    }

    arena_init(&arena, mem_budget_for_arena(BUDGET_CONNECTIONS));
    if (api_parse_body(task, r, API_BODY_SQL, &arena, &body, a)) {
        access_identify(task, r, &client);
        client.database = body.database;
        if (access_authenticate(task, r, &client, a))
            api_run(task, r, &client, &body, a);
    }
    arena_done(&arena);
}
