/* http.c: accepts connections and reads their requests. Each connection has one fiber. */
#include "server/http/http.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_tag.h"
#include "server/http/http_int.h"
#include "server/security/auth/proxy_protocol.h"
#include "server/security/login.h"
#include "storage/placement/join_list.h"

enum { CONNECTIONS_MAX = 256, READ_BYTES = 8192, LARGE_BODIES_BYTES_MAX = 64 << 20 };

static void set_timeout(struct task *task, uint64_t timeout_ns)
{
    task_deadline_set(task, env_mono_ns(task->env) + timeout_ns, ERR_CONNECTION_FAILURE,
                      "HTTP timeout");
}

/* ---- reading ---- */

/* Reads more input into conn->in, or performs the TLS handshake if the connection starts with one.
 * Returns false if the connection has ended or the task is canceled. */
static bool receive(struct task *task, struct http_conn *conn)
{
    const struct login_node *login = conn->http->node->login;
    struct buf *in = &conn->in;
    struct err err;
    size_t got = 0;
    buf_reserve(in, READ_BYTES);
    if (task_check(task, &err) ||
        sock_read(task, conn->sock, in->data + in->len, READ_BYTES, &got, &err) || !got)
        return false;
    bool is_handshake = login && !conn->has_received && in->data[0] == TLS_FIRST_BYTE;
    conn->has_received = true;
    if (is_handshake) {
        got += in->len;
        in->len = 0;
        return !tls_accept(task, credentials_tls(login->credentials), TLS_HTTP, in->data, got,
                           &conn->sock, &err);
    }
    in->len += got;
    task_tick(task, 1 + (uint32_t)got / 16);
    return true;
}

/* Reads a proxy's header. Returns false if the connection must end. */
static bool receive_proxy_header(struct task *task, struct http_conn *conn)
{
    struct err ignored;
    set_timeout(task, HTTP_TIMEOUT_NS);
    enum proxy_status status = proxy_header_read(task, conn->http->proxies, conn->sock, &conn->in);
    if (status == PROXY_MALFORMED)
        proxy_header_refuse(conn->http->node->log, conn->sock, status, &ignored);
    if (status != PROXY_ABSENT)
        return status == PROXY_COMPLETE;
    conn->lacks_proxy_header = true;
    return conn->in.data[0] != TLS_FIRST_BYTE || receive(task, conn);
}

/* Returns the size of the next head, or 0 if none arrives. The size may exceed the limit. */
static size_t receive_head(struct task *task, struct http_conn *conn)
{
    for (size_t searched = 0;;) {
        size_t size = http_head_size(conn->in.data, conn->in.len, searched);
        searched = conn->in.len;
        /* A TLS handshake with an insecure node is refused at once. */
        if (size || searched > HTTP_HEAD_BYTES_MAX ||
            (searched && conn->in.data[0] == TLS_FIRST_BYTE))
            return size ? size : searched;
        if (!receive(task, conn))
            return 0;
    }
}

static struct http_error decode_body(struct http_request *r, size_t bytes_max)
{
    struct http_conn *conn = r->conn;
    struct buf_reader in = buf_reader_of(conn->in.data, conn->in.len);
    struct http_error error = http_body_decode(&r->decoder, &in, bytes_max, &r->body);
    buf_consume(&conn->in, conn->in.len - buf_reader_left(&in));
    if (error.status || r->body.len <= HTTP_SMALL_BODY_BYTES)
        return error;
    conn->http->large_body_bytes += r->body.len - HTTP_SMALL_BODY_BYTES - r->charged_bytes;
    r->charged_bytes = r->body.len - HTTP_SMALL_BODY_BYTES;
    mem_tag_buf(BUDGET_CONNECTIONS, &r->body);
    /* A body is copied several times before its statement reaches admission control. */
    enum { COPIES = 4 };
    if (conn->http->large_body_bytes > LARGE_BODIES_BYTES_MAX ||
        !mem_budget_stays_below(MEM_PRESSURE_REFUSE, COPIES * conn->http->large_body_bytes))
        return (struct http_error){429, "too many large requests are in progress"};
    return error;
}

bool http_read_body(struct task *task, struct http_request *r, size_t bytes_max,
                    struct http_answer *a)
{
    static const char proceed[] = "HTTP/1.1 100 Continue\r\n\r\n";
    static const struct http_error incomplete = {408, "the request body is incomplete"};
    struct http_error error = decode_body(r, bytes_max);
    struct err err;
    if (!error.status && r->head.wants_continue &&
        sock_write(task, r->sock, proceed, sizeof proceed - 1, &err))
        error = incomplete;
    while (!error.status && r->decoder.state != HTTP_BODY_DONE)
        error = receive(task, r->conn) ? decode_body(r, bytes_max) : incomplete;
    if (error.status == 413)
        http_refuse(a, 413, "%s: the limit is %zu bytes", error.message, bytes_max);
    else if (error.status)
        http_refuse(a, error.status, "%s", error.message);
    return !error.status;
}

/* Pipelined requests are kept up to a limit. Beyond it, the client has to send them again. */
void http_wait_for_close(struct task *task, struct http_conn *conn)
{
    while (receive(task, conn)) {
        conn->is_closing |= conn->in.len > HTTP_SMALL_BODY_BYTES;
        if (conn->is_closing)
            buf_reset(&conn->in);
    }
}

/* ---- connections ---- */

/* Answers the request whose head is at the start of conn->in. Returns whether all of the request
 * has been read. */
static bool serve_request(struct task *task, struct http_conn *conn, size_t head_size)
{
    struct http_request r = {.node = conn->http->node, .conn = conn, .sock = conn->sock};
    struct http_answer a = {.status = 200, .type = "text/plain; charset=utf-8"};
    struct err err;
    char *text = memcpy(mem_alloc(head_size), conn->in.data, head_size);
    struct http_error error = http_head_parse(text, head_size, &r.head);
    if (head_size > HTTP_HEAD_BYTES_MAX)
        error = (struct http_error){memchr(conn->in.data, '\n', HTTP_HEAD_BYTES_MAX) ? 431 : 414,
                                    "the request line and the headers exceed 32 kB"};
    buf_consume(&conn->in, head_size);
    http_body_init(&r.decoder, &r.head);
    conn->is_closing |= r.head.wants_close || r.head.is_http_1_0;
    set_timeout(task, HTTP_TIMEOUT_NS);
    if (error.status)
        http_refuse(&a, error.status, "%s", error.message);
    else
        route_request(task, &r, &a);
    conn->http->large_body_bytes -= r.charged_bytes;
    buf_done(&r.body);
    buf_done(&conn->basic);
    bool is_read = !error.status && r.decoder.state == HTTP_BODY_DONE;
    conn->is_closing |= !is_read;
    conn->is_busy &= a.is_streaming || conn->is_closing;
    set_timeout(task, HTTP_TIMEOUT_NS);
    if (http_send(task, &r, &a, true, &err)) {
        log_event(r.node->log, LOG_DEBUG, "http_answer_lost", LOG_ERR(&err));
        conn->is_closing = true;
    }
    conn->is_busy = false;
    buf_done(&a.body);
    buf_done(&a.headers);
    free(text);
    return is_read;
}

static void destroy_if_unused(struct http *http)
{
    if (http->acceptor || http->conn_count)
        return;
    bearer_tokens_done(&http->tokens);
    free(http);
}

static void run_conn(struct task *task, void *arg)
{
    struct http_conn *conn = arg;
    struct http *http = conn->http;
    conn->is_proxied = proxy_list_has_peer(http->proxies, conn->sock);
    if (conn->is_proxied && !receive_proxy_header(task, conn))
        conn->is_closing = true;
    while (!conn->is_closing) {
        set_timeout(task, HTTP_TIMEOUT_NS);
        size_t head_size = receive_head(task, conn);
        if (!conn->is_proxied)
            proxy_header_log_unlisted(http->node->log, conn->sock, conn->in.data, conn->in.len);
        if (!head_size || conn->is_closing)
            break;
        if (!serve_request(task, conn, head_size)) {
            /* Closing with unread input would reset the connection and could lose the response. */
            set_timeout(task, HTTP_SECOND_NS);
            http_wait_for_close(task, conn);
        }
        list_remove(&conn->link);
        list_push_back(&http->conns, &conn->link);
        task_yield(task);
    }
    sock_close(conn->sock);
    list_remove(&conn->link);
    buf_done(&conn->in);
    free(conn);
    sql_core_of(task->core)->n_connections--;
    http->conn_count--;
    destroy_if_unused(http);
}

static void end_conn(struct http_conn *conn)
{
    conn->is_closing = conn->is_busy = true;
    sock_shutdown(conn->sock);
    task_cancel(conn->task, ERR_CONNECTION_FAILURE, "HTTP connection ended");
}

static void end_stalled_conn(struct core *core, struct core_timer *timer)
{
    end_conn(container_of(timer, struct http_conn, write_timer));
}

/* Closes the connection that has been idle longest, so that idle ones cannot block /health. */
static bool make_room(struct http *http)
{
    if (http->conn_count < CONNECTIONS_MAX)
        return true;
    list_each(struct http_conn, conn, &http->conns, link)
    {
        if (conn->is_busy)
            continue;
        end_conn(conn);
        return true;
    }
    return false;
}

static void accept_conns(struct task *task, void *arg)
{
    struct http *http = arg;
    struct err err;
    /* A listener that is closed while no fiber waits in it is freed, so check before each wait. */
    while (!atomic_load(&http->node->stopping)) {
        struct sock *sock;
        if (listener_accept(task, http->listener, &sock, &err)) {
            if (atomic_load(&http->node->stopping) || task_sleep(task, HTTP_SECOND_NS / 10, &err))
                break;
            continue;
        }
        if (!make_room(http)) {
            sock_close(sock);
            continue;
        }
        struct http_conn *conn = mem_alloc(sizeof *conn);
        *conn = (struct http_conn){.http = http, .sock = sock};
        core_timer_init(&conn->write_timer, end_stalled_conn);
        http->conn_count++;
        sql_core_of(task->core)->n_connections++;
        list_push_back(&http->conns, &conn->link);
        conn->task = task_spawn(task->core, TASK_BACKGROUND, "http", run_conn, conn);
    }
}

int http_listen(struct task *task, struct sql_node *node, const char *address,
                const struct proxy_list *proxies, struct http **out, struct err *err)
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
    http->proxies = proxies;
    http->listener = listener;
    snprintf(http->host, sizeof http->host, "%s", host);
    list_init(&http->conns);
    bearer_tokens_init(&http->tokens);
    http->acceptor =
        task_spawn_joinable(task->core, TASK_BACKGROUND, "http accept", accept_conns, http);
    *out = http;
    return 0;
}

void http_stop(struct task *task, struct http *http)
{
    listener_close(http->listener);
    task_join(task, http->acceptor);
    http->acceptor = NULL;
    list_each(struct http_conn, conn, &http->conns, link) end_conn(conn);
    destroy_if_unused(http);
}
