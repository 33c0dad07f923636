#include "server/http/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "server/http/http_int.h"
#include "server/http/metrics.h"
#include "server/sql/login/login.h"
#include "server/sql/status/status.h"
#include "server/sql/status/trouble.h"
#include "storage/placement/join_list.h"

enum { REQUEST_BYTES_MAX = 8192, CONNECTIONS_MAX = 256 };

struct http {
    struct sql_node *node;
    struct listener *listener;
    struct task *acceptor;
    struct list conns;
    uint32_t open;
};

struct http_conn {
    struct list_node link;
    struct http *http;
    struct sql_node *node;
    struct sock *sock;
    struct task *task;
    bool asked; /* its request is here, and its sender may ask */
};

/* ---- requests ---- */

/* A secure node's port takes both: TLS, and the clear for probes and its own machine. */
static int read_request(struct task *task, struct http_conn *h, char *out, size_t size,
                        struct err *err)
{
    size_t len = 0;
    for (;;) {
        size_t got;
        int rc = sock_read(task, h->sock, out + len, size - 1 - len, &got, err);
        if (rc)
            return rc;
        if (!len && got && out[0] == TLS_FIRST_BYTE && h->node->login && !tls_is_on(h->sock)) {
            if (tls_accept(task, credentials_tls(h->node->login->credentials), TLS_HTTP, out, got,
                           &h->sock, err))
                return err->code;
            continue;
        }
        len += got;
        out[len] = 0;
        if (strstr(out, "\r\n\r\n") || strstr(out, "\n\n"))
            return 0;
        if (!got || len + 1 == size)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "not an HTTP request");
    }
}

static void take_header(char *line, struct http_request *r)
{
    const char *name = strsep(&line, ":"), *value = line ? line + strspn(line, " \t") : "";
    if (strcasecmp(name, "Host") == 0)
        r->host = value;
    else if (strcasecmp(name, "Authorization") == 0)
        r->authorization = value;
    else if (strcasecmp(name, "X-Cairn") == 0)
        r->is_from_tool = true;
    else if (strcasecmp(name, "Origin") == 0)
        r->is_from_page = true;
    else if (strcasecmp(name, "Sec-Fetch-Site") == 0)
        r->is_from_page |= strcmp(value, "none") != 0 && strcmp(value, "same-origin") != 0;
}

/* Headers end at the empty line: a body, which any page can write, has none. */
static void split_request(char *text, struct http_request *r)
{
    char *line = strsep(&text, "\n"), *save;
    const char *method = strtok_r(line, " \r", &save);
    char *target = method ? strtok_r(NULL, " \r", &save) : NULL;
    r->method = target ? method : "";
    r->path = target ? strsep(&target, "?") : "";
    r->query = target ? target : "";
    r->host = r->authorization = "";
    while ((line = strsep(&text, "\n"))) {
        line[strcspn(line, "\r")] = 0;
        if (!*line)
            break;
        take_header(line, r);
    }
}

static const char *phrase_of(int status)
{
    static const struct {
        int status;
        const char *phrase;
    } phrases[] = {{200, "OK"},
                   {400, "Bad Request"},
                   {401, "Unauthorized\r\nWWW-Authenticate: Basic realm=\"Cairn\""},
                   {403, "Forbidden"},
                   {404, "Not Found"},
                   {405, "Method Not Allowed"},
                   {409, "Conflict"},
                   {426, "Upgrade Required\r\nUpgrade: TLS/1.2, HTTP/1.1"}};
    for (size_t i = 0; i < sizeof phrases / sizeof *phrases; i++)
        if (phrases[i].status == status)
            return phrases[i].phrase;
    return "Service Unavailable";
}

static void send_answer(struct task *task, struct http_conn *h, const struct http_answer *a,
                        bool head)
{
    static const char guarded[] = "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n";
    struct buf out = {0};
    buf_printf(&out, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n%s%s", a->status,
               phrase_of(a->status), a->type, a->body.len,
               h->node->login ? guarded : "", "Connection: close\r\n\r\n");
    if (!head)
        buf_put(&out, a->body.data, a->body.len);
    struct err err;
    if (sock_write(task, h->sock, out.data, out.len, &err))
        log_event(h->node->log, LOG_DEBUG, "http_answer_lost", LOG_ERR(&err));
    buf_done(&out);
}

/* ---- pages ---- */

/* False: the page says why not. */
static bool put_ready(struct task *task, struct sql_node *node, struct buf *out)
{
    struct arena arena;
    struct trouble *list;
    arena_init(&arena, NULL);
    size_t n = trouble_list(task, node, &arena, &list), in_the_way = 0;
    for (size_t i = 0; i < n; i++)
        in_the_way += list[i].kind != TROUBLE_DAMAGE && !trouble_is_warning(list[i].kind);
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

/* A stranger learns whether, but not why not. */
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

static const struct page {
    const char *path;
    void (*answer)(struct task *task, const struct http_request *r, struct http_answer *a);
    bool is_open;  /* to strangers */
    const char *command; /* Its name in the audit log, if it is a POST that changes something. */
    bool is_of_secure_nodes;
} pages[] = {
    {"/health", show_health, .is_open = true},
    {"/ready", show_ready, .is_open = true},
    {"/leader", leader_check, .is_open = true},
    {"/metrics", show_metrics},
    {"/status", show_status},
    {"/status/of", manage_status_of, .is_of_secure_nodes = true},
    {"/ca.crt", manage_certificates, .is_of_secure_nodes = true},
    {"/node.crt", manage_certificates, .is_of_secure_nodes = true},
    {"/token", manage_token, .command = "CREATE TOKEN", .is_of_secure_nodes = true},
    {"/token/revoke", manage_token_end, .command = "REVOKE TOKENS", .is_of_secure_nodes = true},
    {"/cert/client", manage_client, .command = "CREATE CERTIFICATE", .is_of_secure_nodes = true},
    {"/cert/rotate", manage_rotation, .command = "ROTATE CA", .is_of_secure_nodes = true},
};

static void serve(struct task *task, struct http_conn *h, char *text)
{
    struct http_request r = {.node = h->node, .sock = h->sock};
    struct http_answer a = {.status = 200, .type = "text/plain; charset=utf-8"};
    const struct page *page = NULL;
    split_request(text, &r);
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++)
        if (strcmp(pages[i].path, r.path) == 0 && (h->node->login || !pages[i].is_of_secure_nodes))
            page = &pages[i];
    bool head = strcmp(r.method, "HEAD") == 0, is_order = page && page->command;
    if (is_order ? strcmp(r.method, "POST") != 0 : !head && strcmp(r.method, "GET") != 0) {
        http_refuse(&a, 405, "only method %s is allowed", is_order ? "POST" : "GET");
    } else if (!page) {
        http_refuse(&a, 404, "known paths: /health /ready /metrics /status");
    } else if (page->is_open ||
               access_check(task, &r, is_order ? HTTP_MAY_MANAGE : HTTP_MAY_WATCH, &a)) {
        h->asked |= !page->is_open || !*r.authorization; /* a guesser may be made to wait */
        page->answer(task, &r, &a);
        if (is_order)
            access_audit(&r, page->command, &a);
    }
    send_answer(task, h, &a, head);
    buf_done(&a.body);
}

/* ---- connections ---- */

static void run_http(struct task *task, void *arg)
{
    struct http_conn *h = arg;
    struct err err;
    char *request = mem_alloc(REQUEST_BYTES_MAX);
    task_deadline_set(task, env_mono_ns(task->env) + UINT64_C(30000000000), ERR_CONNECTION_FAILURE,
                      "HTTP timeout");
    if (!read_request(task, h, request, REQUEST_BYTES_MAX, &err))
        serve(task, h, request);
    free(request);
    sock_close(h->sock);
    list_remove(&h->link);
    h->http->open--;
    free(h);
}

static void end_conn(struct http_conn *h)
{
    sock_shutdown(h->sock);
    task_cancel(h->task, ERR_CONNECTION_FAILURE, "HTTP connection ended");
}

/* Whoever has said nothing for longest makes room: silent connections keep nobody from /health. */
static bool make_room(struct http *http)
{
    if (http->open < CONNECTIONS_MAX)
        return true;
    list_each(struct http_conn, h, &http->conns, link)
    {
        if (h->asked)
            continue;
        h->asked = true; /* once */
        end_conn(h);
        return true;
    }
    return false;
}

static void accept_http(struct task *task, void *arg)
{
    struct http *http = arg;
    struct err err;
    /* A listener that was closed while nobody waited in it is gone: look before every wait. */
    while (!atomic_load(&http->node->stopping)) {
        struct sock *sock;
        if (listener_accept(task, http->listener, &sock, &err)) {
            if (atomic_load(&http->node->stopping) || task_sleep(task, UINT64_C(100000000), &err))
                break;
            continue;
        }
        if (!make_room(http)) {
            sock_close(sock);
            continue;
        }
        struct http_conn *h = mem_zalloc(1, sizeof *h);
        *h = (struct http_conn){.http = http, .node = http->node, .sock = sock};
        http->open++;
        list_push_back(&http->conns, &h->link);
        h->task = task_spawn(task->core, TASK_BACKGROUND, "http", run_http, h);
    }
}

int http_listen(struct task *task, struct sql_node *node, const char *address, struct http **out,
                struct err *err)
{
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
    struct listener *listener;
    int rc = join_address_split(address, host, sizeof host, &port, err);
    if (!rc)
        rc = sock_listen(task, host, port, &listener, err);
    if (rc)
        return rc;
    struct http *http = mem_zalloc(1, sizeof *http);
    http->node = node;
    http->listener = listener;
    list_init(&http->conns);
    http->acceptor =
        task_spawn_joinable(task->core, TASK_BACKGROUND, "http accept", accept_http, http);
    *out = http;
    return 0;
}

void http_stop(struct task *task, struct http *http)
{
    listener_close(http->listener);
    task_join(task, http->acceptor);
    list_each(struct http_conn, h, &http->conns, link) end_conn(h);
    struct err err;
    while (http->open)
        if (task_sleep(task, UINT64_C(10000000), &err))
            task_cancel_clear(task);
    free(http);
}
