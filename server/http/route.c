/* route.c: the table of routes, and the handlers of the health and status pages. */
#include "base/cluster_version.h"
#include "server/http/http_int.h"
#include "server/http/metrics.h"
#include "server/security/auth/proxy_protocol.h"
#include "server/status/status.h"
#include "server/status/trouble.h"
#include "storage/tablet/store.h"

static bool has_better_node(const struct store *store)
{
    struct node_set others = node_set_without(store_nodes_serving(store), store_node_id(store));
    for (uint32_t id = 0; (id = node_set_next(others, id));) {
        struct store_report report = store_report_of(store, id);
        bool has_trouble = report.disk_full || store_node_drains(store, id) || !report.serves_all;
        if (store_node_alive(store, id) && !has_trouble)
            return true;
    }
    return false;
}

/* Full disks and missing libraries tend to hit all nodes, which can then still serve some work. */
static bool repels_clients(const struct sql_node *node, enum trouble_kind kind)
{
    if (kind == TROUBLE_ICU || kind == TROUBLE_DISK_FULL)
        return has_better_node(node->store);
    return trouble_hinders_clients(kind);
}

/* Writes the page of /ready, and returns whether the node is ready. */
static bool put_ready(struct task *task, struct sql_node *node, struct buf *out)
{
    struct arena arena;
    struct trouble *list;
    arena_init(&arena, NULL);
    size_t n = trouble_list(task, node, &arena, &list), in_the_way = 0;
    for (size_t i = 0; i < n; i++)
        in_the_way += repels_clients(node, list[i].kind);
    buf_put_text(out, in_the_way ? "not ready\n" : "ready\n");
    for (size_t i = 0; i < n; i++)
        buf_printf(out, "%s: %s\n", trouble_name(list[i].kind), list[i].text);
    arena_done(&arena);
    return in_the_way == 0;
}

bool http_is_ready(struct task *task, struct sql_node *node)
{
    struct buf page = {0};
    bool is_ready = put_ready(task, node, &page);
    buf_done(&page);
    return is_ready;
}

static void show_health(struct task *task, const struct http_request *r, struct http_answer *a)
{
    buf_put_text(&a->body, "ok\n");
}

/* Only a client that may read /status is told the reasons. */
static void show_ready(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct http_answer refusal = {0};
    if (!put_ready(task, r->node, &a->body))
        a->status = 503;
    size_t first_line = strcspn(buf_text(&a->body), "\n") + 1;
    if (a->body.len > first_line && !access_check(task, r, HTTP_MAY_WATCH, &refusal))
        a->body.len = first_line;
    buf_done(&refusal.body);
}

static void show_metrics(struct task *task, const struct http_request *r, struct http_answer *a)
{
    a->type = "text/plain; version=0.0.4; charset=utf-8";
    metrics_page(task, r->node, &a->body);
}

static void show_status(struct task *task, const struct http_request *r, struct http_answer *a)
{
    a->type = "application/json";
    status_put(task, r->node, &a->body);
    buf_put_u8(&a->body, '\n');
}

enum route_kind {
    ROUTE_PROBE,  /* Anyone may ask. */
    ROUTE_WATCH,  /* It requires HTTP_MAY_WATCH. */
    ROUTE_MANAGE, /* It requires HTTP_MAY_MANAGE. */
    ROUTE_FILE,   /* Anyone may ask. */
    ROUTE_API,    /* The handler authenticates the client. */
};

static const struct route {
    const char *path;
    void (*answer)(struct task *task, const struct http_request *r, struct http_answer *a);
    enum route_kind kind;
    bool is_secure_only;
    const char *command;   /* The name of a ROUTE_MANAGE in the audit log. */
    size_t body_bytes_max; /* 0 if the route takes no body. */
} routes[] = {
    {"/health", show_health, ROUTE_PROBE},
    {"/ready", show_ready, ROUTE_PROBE},
    {"/leader", leader_check, ROUTE_PROBE},
    {"/metrics", show_metrics, ROUTE_WATCH},
    {"/status", show_status, ROUTE_WATCH},
    {"/status/of", manage_status_of, ROUTE_WATCH},
    {"/ca.crt", manage_certificates, ROUTE_WATCH, true},
    {"/node.crt", manage_certificates, ROUTE_WATCH, true},
    {"/token", manage_token, ROUTE_MANAGE, true, "CREATE TOKEN"},
    {"/token/revoke", manage_token_end, ROUTE_MANAGE, true, "REVOKE TOKENS"},
    {"/cert/client", manage_client, ROUTE_MANAGE, true, "CREATE CERTIFICATE"},
    {"/cert/rotate", manage_rotation, ROUTE_MANAGE, true, "ROTATE CA"},
    {"/api/v1/session", api_session, ROUTE_API},
    {"/api/v1/login", api_login, ROUTE_API, .body_bytes_max = HTTP_SMALL_BODY_BYTES},
    {"/api/v1/logout", api_logout, ROUTE_API, .body_bytes_max = HTTP_SMALL_BODY_BYTES},
    {"/api/v1/oidc/start", sign_in_start, ROUTE_API, true, .body_bytes_max = HTTP_SMALL_BODY_BYTES},
    {"/api/v1/oidc/redeem", sign_in_redeem, ROUTE_API, true,
     .body_bytes_max = HTTP_SMALL_BODY_BYTES},
    {"/api/v1/oidc/login", sign_in_log_in, ROUTE_API, true,
     .body_bytes_max = HTTP_SMALL_BODY_BYTES},
    {"/api/v1/sql", api_sql, ROUTE_API, .body_bytes_max = HTTP_BODY_BYTES_MAX},
};

static const struct route *find_route(const struct http_request *r)
{
    static const struct route file = {"", static_file_serve, ROUTE_FILE};
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (strcmp(routes[i].path, r->head.path) == 0)
            return r->node->login || !routes[i].is_secure_only ? &routes[i] : NULL;
    return static_file_exists(r->head.path) ? &file : NULL;
}

static bool check_method(const char *method, bool needs_post, struct http_answer *a)
{
    if (needs_post ? strcmp(method, "POST") == 0
                   : strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)
        return true;
    buf_printf(&a->headers, "Allow: %s\r\n", needs_post ? "POST" : "GET, HEAD");
    http_refuse(a, 405, "only method %s is allowed", needs_post ? "POST" : "GET");
    return false;
}

static bool admit(struct task *task, struct http_request *r, const struct route *route,
                  struct http_answer *a)
{
    /* A health probe may share its address with a proxy, so it needs no header. */
    if (r->conn->lacks_proxy_header && route->kind != ROUTE_PROBE) {
        struct err err;
        proxy_header_refuse(r->node->log, r->sock, PROXY_ABSENT, &err);
        http_refuse(a, 400, "%s", err.message);
        return false;
    }
    switch (route->kind) {
    case ROUTE_PROBE:
        r->conn->is_busy = !*r->head.authorization; /* A password guess may be made to wait. */
        return true;
    case ROUTE_FILE:
        return true;
    case ROUTE_API:
        return api_admit(r, a) && http_read_body(task, r, route->body_bytes_max, a);
    default:
        r->conn->is_busy = access_check(
            task, r, route->kind == ROUTE_MANAGE ? HTTP_MAY_MANAGE : HTTP_MAY_WATCH, a);
        return r->conn->is_busy;
    }
}

void route_request(struct task *task, struct http_request *r, struct http_answer *a)
{
    const struct route *route = find_route(r);
    /* Scripts that probe the other routes may omit Host and read until the connection closes. */
    bool is_strict = route && (route->kind == ROUTE_API || route->kind == ROUTE_FILE);
    r->conn->is_closing |= !is_strict && !r->head.wants_keep_alive;
    a->is_api = strncmp(r->head.path, "/api/", 5) == 0;
    if ((route || !a->is_api) &&
        !check_method(r->head.method, route && (route->command || route->body_bytes_max), a))
        return;
    if (!route) {
        http_refuse(a, 404, "known paths: / /health /ready /metrics /status /api/v1/openapi.json");
    } else if (is_strict && !*r->head.host && !r->head.is_http_1_0) {
        http_refuse(a, 400, "the request has no Host header");
    } else if (admit(task, r, route, a)) {
        route->answer(task, r, a);
        if (route->command)
            access_audit(r, route->command, a);
    }
}
