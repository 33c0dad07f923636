#include "server/http/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "server/http/metrics.h"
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
    bool asked; /* its request is here */
};

/* ---- requests ---- */

static int read_request(struct task *task, struct sock *sock, char *out, size_t size,
                        struct err *err)
{
    size_t len = 0;
    for (;;) {
        size_t got;
        int rc = sock_read(task, sock, out + len, size - 1 - len, &got, err);
        if (rc)
            return rc;
        len += got;
        out[len] = 0;
        if (strstr(out, "\r\n\r\n") || strstr(out, "\n\n"))
            return 0;
        if (!got || len + 1 == size)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "not an HTTP request");
    }
}

static void answer(struct task *task, struct http_conn *h, const char *status, const char *type,
                   const struct buf *body, bool head)
{
    struct buf out = {0};
    buf_printf(
        &out, "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n",
        status, type, body->len);
    if (!head)
        buf_put(&out, body->data, body->len);
    struct err err;
    if (sock_write(task, h->sock, out.data, out.len, &err))
        log_event(h->node->log, LOG_DEBUG, "http_answer_lost", LOG_ERR(&err));
    buf_done(&out);
}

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

static void serve(struct task *task, struct http_conn *h, char *request)
{
    struct sql_node *node = h->node;
    struct buf body = {0};
    char *save;
    char *method = strtok_r(request, " \r\n", &save);
    char *path = method ? strtok_r(NULL, " ?\r\n", &save) : NULL;
    bool head = method && strcmp(method, "HEAD") == 0;
    const char *status = "200 OK", *type = "text/plain; charset=utf-8";
    if (!path || (!head && strcmp(method, "GET"))) {
        status = "405 Method Not Allowed";
        buf_put_text(&body, "only GET is served\n");
    } else if (strcmp(path, "/health") == 0) {
        buf_put_text(&body, "ok\n");
    } else if (strcmp(path, "/ready") == 0) {
        if (!put_ready(task, node, &body))
            status = "503 Service Unavailable";
    } else if (strcmp(path, "/metrics") == 0) {
        type = "text/plain; version=0.0.4; charset=utf-8";
        metrics_page(task, node, &body);
    } else if (strcmp(path, "/status") == 0) {
        type = "application/json";
        status_put(task, node, &body);
        buf_put_u8(&body, '\n');
    } else {
        status = "404 Not Found";
        buf_put_text(&body, "known paths: /health /ready /metrics /status\n");
    }
    answer(task, h, status, type, &body, head);
    buf_done(&body);
}

static void run_http(struct task *task, void *arg)
{
    struct http_conn *h = arg;
    struct err err;
    char *request = mem_alloc(REQUEST_BYTES_MAX);
    task_deadline_set(task, env_mono_ns(task->env) + UINT64_C(30000000000), ERR_CONNECTION_FAILURE,
                      "HTTP timeout");
    if (!read_request(task, h->sock, request, REQUEST_BYTES_MAX, &err)) {
        h->asked = true;
        serve(task, h, request);
    }
    free(request);
    sock_close(h->sock);
    list_remove(&h->link);
    h->http->open--;
    free(h);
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
        sock_shutdown(h->sock);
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
        task_spawn(task->core, TASK_BACKGROUND, "http", run_http, h);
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
    list_each(struct http_conn, h, &http->conns, link) sock_shutdown(h->sock);
    struct err err;
    while (http->open)
        if (task_sleep(task, UINT64_C(10000000), &err))
            task_cancel_clear(task);
    free(http);
}
