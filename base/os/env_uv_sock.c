#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"
#include "base/os/env_uv_int.h"
#include "base/os/env_uv_proxy.h"
#include "base/runtime/env_local.h"

enum {
    PENDING_STOP = 64 * 1024,
    BACKLOG = 511,
    CLOSE_GRACE_NS = 1000 * 1000 * 1000,
    IOV_MAX_HERE = 64,
    HELD_BYTES_MAX = 1024,
    PIECE_BYTES = 256 * 1024
};

/* A connection. While no task waits in sock_read what arrives goes to `pending` (through the core's
 * scratch block, so that an idle connection owns no buffer); beyond PENDING_STOP reading stops, and
 * TCP's window does the rest. */
struct uv_sock {
    struct sock sock;
    union {
        uv_tcp_t tcp; /* as a handle and a stream, whichever it is */
        uv_pipe_t pipe;
    };
    struct core *core;
    struct task *reader;
    char *read_to;
    size_t read_cap, read_got;
    struct buf pending;
    size_t pending_at;
    int read_end; /* 0, UV_EOF or another uv error */
    bool reading;
    bool shut;
    bool closing;
    bool surplus;
    bool is_proxied;
    sock_ready_fn *ready_fn;
    void *ready_arg;
    struct core_defer ready_defer;
    struct task *writer;
    size_t queued;
    int write_error;
    struct buf held; /* written, and not given to the system yet; see may_hold */
    struct core_timer close_timer;
    struct list_node accept_link;
    char peer[64];
};

struct uv_listener {
    struct listener listener;
    union {
        uv_tcp_t tcp; /* as a handle and a stream, whichever it is */
        uv_pipe_t pipe;
    };
    struct core *core;
    struct list accepted; /* of uv_sock */
    struct task *acceptor;
    bool closing;
    uint16_t port;
};

static struct uv_sock *sock_of(const struct sock *sock)
{
    return container_of(sock, struct uv_sock, sock);
}

static struct uv_core *uv_core_of(struct core *core)
{
    return core->env_core;
}

static int set_uv(struct err *err, int rc, const char *what, const char *who)
{
    if (rc == UV_EMFILE || rc == UV_ENFILE)
        return err_set(err, ERR_INSUFFICIENT_RESOURCES, "could not %s %s: %s", what, who,
                       uv_strerror(rc));
    return err_set(err, ERR_CONNECTION_FAILURE, "could not %s %s: %s", what, who, uv_strerror(rc));
}

/* ---- reading ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct uv_sock *s = handle->data;
    if (s->reader && s->read_got == 0) {
        *out =
            uv_buf_init(s->read_to, (unsigned)(s->read_cap < INT32_MAX ? s->read_cap : INT32_MAX));
        return;
    }
    *out = uv_buf_init(uv_core_of(s->core)->scratch, UV_SCRATCH_BYTES);
}

static void run_ready_fn(struct uv_sock *s)
{
    sock_ready_fn *fn = s->ready_fn;
    if (!fn)
        return;
    s->ready_fn = NULL;
    fn(&s->sock, s->ready_arg);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct uv_sock *s = stream->data;
    if (n == 0)
        return;
    if (n < 0) {
        s->read_end = (int)n;
        uv_read_stop(stream);
        s->reading = false;
    } else if (s->reader && buf->base == s->read_to) {
        s->read_got = (size_t)n;
    } else {
        buf_put(&s->pending, buf->base, (size_t)n);
        mem_tag_buf(BUDGET_CONNECTIONS, &s->pending);
        if (s->pending.len >= PENDING_STOP) {
            uv_read_stop(stream);
            s->reading = false;
        }
    }
    if (s->reader)
        task_wake(s->reader);
    run_ready_fn(s);
}

/* A full buffer must be emptied first. Otherwise it would grow without limit while the peer sends
 * faster than the reader consumes. */
static void start_reading(struct uv_sock *s)
{
    if (s->reading || s->read_end || s->closing || s->pending.len >= PENDING_STOP)
        return;
    int rc = uv_read_start((uv_stream_t *)&s->tcp, on_alloc, on_read);
    if (rc)
        s->read_end = rc;
    else
        s->reading = true;
}

static size_t take_pending(struct uv_sock *s, void *out, size_t len)
{
    size_t n = s->pending.len - s->pending_at;
    if (n > len)
        n = len;
    memcpy(out, s->pending.data + s->pending_at, n);
    s->pending_at += n;
    if (s->pending_at == s->pending.len) {
        s->pending_at = 0;
        if (s->pending.cap > 16 * 1024)
            buf_done(&s->pending);
        else
            buf_reset(&s->pending);
    }
    return n;
}

static int read_ended(struct uv_sock *s, size_t *got, struct err *err)
{
    if (s->read_end == UV_EOF) {
        *got = 0;
        return 0;
    }
    return set_uv(err, s->shut ? UV_ECONNABORTED : s->read_end, "receive data from", s->peer);
}

int uv_sock_read(struct task *task, struct sock *sock, void *out, size_t len, size_t *got,
                 struct err *err)
{
    struct uv_sock *s = sock_of(sock);
    if (s->pending.len > s->pending_at && !s->shut) {
        *got = take_pending(s, out, len);
        start_reading(s);
        return 0;
    }
    if (s->shut || s->read_end)
        return read_ended(s, got, err);
    if (s->reader)
        return err_set(err, ERR_INTERNAL_ERROR, "two tasks are reading from the same socket");
    s->reader = task;
    s->read_to = out;
    s->read_cap = len;
    s->read_got = 0;
    start_reading(s);
    enum park_result r = PARK_WOKEN;
    while (r == PARK_WOKEN && !s->read_got && !s->read_end && !s->shut)
        r = task_park(task, TASK_FOREVER);
    s->reader = NULL;
    s->read_to = NULL;
    if (s->read_got) {
        *got = s->read_got;
        s->read_got = 0;
        return 0;
    }
    if (r == PARK_CANCELED)
        return task_cancel_error(task, err);
    return read_ended(s, got, err);
}

static void run_ready_late(struct core *core, struct core_defer *defer)
{
    run_ready_fn(container_of(defer, struct uv_sock, ready_defer));
}

void uv_sock_on_readable(struct sock *sock, sock_ready_fn *fn, void *arg)
{
    struct uv_sock *s = sock_of(sock);
    s->ready_fn = fn;
    s->ready_arg = arg;
    if (!fn)
        return;
    if (s->pending.len > s->pending_at || s->read_end || s->shut)
        core_defer(s->core, &s->ready_defer, run_ready_late);
    else
        start_reading(s);
}

/* ---- writing ---- */

struct write_req {
    uv_write_t req;
    size_t len;
    char data[];
};

static void on_written(uv_write_t *req, int status)
{
    struct write_req *w = container_of(req, struct write_req, req);
    struct uv_sock *s = req->data;
    s->queued -= w->len;
    mem_budget_add(BUDGET_CONNECTIONS, -(int64_t)w->len);
    free(w);
    if (status < 0 && !s->write_error)
        s->write_error = status;
    if (s->writer && (s->queued <= SOCK_QUEUE_LOW || s->write_error))
        task_wake(s->writer);
}

/* Copies what the system did not take and lets libuv send it. */
static int queue_rest(struct uv_sock *s, const struct file_iov *iov, int iov_count, size_t skip,
                      size_t left)
{
    struct write_req *w = malloc(sizeof *w + left);
    if (!w)
        return UV_ENOMEM;
    w->len = left;
    w->req.data = s;
    char *at = w->data;
    for (int i = 0; i < iov_count; i++) {
        if (skip >= iov[i].len) {
            skip -= iov[i].len;
            continue;
        }
        memcpy(at, (const char *)iov[i].data + skip, iov[i].len - skip);
        at += iov[i].len - skip;
        skip = 0;
    }
    uv_buf_t buf = uv_buf_init(w->data, (unsigned)left);
    s->queued += left;
    int rc = uv_write(&w->req, (uv_stream_t *)&s->tcp, &buf, 1, on_written);
    if (rc) {
        s->queued -= left;
        free(w);
    } else {
        mem_budget_add(BUDGET_CONNECTIONS, (int64_t)left);
    }
    return rc;
}

static int send_some(struct uv_sock *s, const struct file_iov *iov, int iov_count)
{
    uv_buf_t bufs[IOV_MAX_HERE];
    size_t total = 0;
    for (int i = 0; i < iov_count; i++) {
        bufs[i] = uv_buf_init((char *)iov[i].data, (unsigned)iov[i].len);
        total += iov[i].len;
    }
    size_t sent = 0;
    if (s->queued == 0) {
        int n = uv_try_write((uv_stream_t *)&s->tcp, bufs, (unsigned)iov_count);
        if (n < 0 && n != UV_EAGAIN)
            return n;
        if (n > 0)
            sent = (size_t)n;
    }
    return sent == total ? 0 : queue_rest(s, iov, iov_count, sent, total - sent);
}

static void send_held(struct core *core, struct core_defer *defer)
{
    struct uv_core *uc = uv_core_of(core);
    for (uint32_t i = 0; i < uc->held_count; i++) {
        struct uv_sock *s = uc->held[i];
        struct file_iov iov = {s->held.data, s->held.len};
        s->write_error = send_some(s, &iov, 1);
        buf_done(&s->held);
    }
    uc->held_count = 0;
}

/* Before anything else is done with the socket. */
static void settle_held(struct uv_sock *s)
{
    if (s->held.len)
        send_held(s->core, NULL);
}

/* Each answer wakes a client, who may take the CPU and its caches from the next fiber. While short
 * fibers stand in line, their answers leave together: when UV_HELD_MAX are there, or the turn ends.
 * Nobody's answer waits for a fiber that is known to compute long. */
static bool may_hold(const struct uv_sock *s, const struct file_iov *iov, int iov_count)
{
    const struct uv_core *uc = uv_core_of(s->core);
    return s->core->current && (s->core->ready_count || uc->held_count) && !uc->has_long_work &&
           !s->queued && iov_count == 1 && iov->len && iov->len <= HELD_BYTES_MAX;
}

static void hold(struct uv_sock *s, const struct file_iov *iov)
{
    struct uv_core *uc = uv_core_of(s->core);
    buf_put(&s->held, iov->data, iov->len);
    uc->held[uc->held_count++] = s;
    core_defer(s->core, &uc->held_defer, send_held);
    if (uc->held_count == UV_HELD_MAX)
        send_held(s->core, NULL);
}

int uv_sock_queue(struct sock *sock, const struct file_iov *iov, int iov_count, struct err *err)
{
    struct uv_sock *s = sock_of(sock);
    settle_held(s);
    if (s->shut || s->closing)
        return set_uv(err, UV_ECONNABORTED, "send data to", s->peer);
    if (s->write_error)
        return set_uv(err, s->write_error, "send data to", s->peer);
    if (may_hold(s, iov, iov_count)) {
        hold(s, iov);
        return 0;
    }
    while (iov_count > 0) {
        int n = iov_count < IOV_MAX_HERE ? iov_count : IOV_MAX_HERE;
        int rc = send_some(s, iov, n);
        if (rc) {
            s->write_error = rc;
            return set_uv(err, rc, "send data to", s->peer);
        }
        iov += n;
        iov_count -= n;
    }
    return 0;
}

/* What the system does not take is copied: of long values with pauses. No cancellation comes in
 * between, for the other side waits for all of it. */
static int queue_in_pieces(struct task *task, struct sock *sock, const struct file_iov *iov,
                           int iov_count, struct err *err)
{
    if (iov_count != 1 || iov->len <= PIECE_BYTES)
        return uv_sock_queue(sock, iov, iov_count, err);
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < iov->len; at += PIECE_BYTES) {
        struct file_iov piece = {(const char *)iov->data + at,
                                 iov->len - at < PIECE_BYTES ? iov->len - at : PIECE_BYTES};
        rc = uv_sock_queue(sock, &piece, 1, err);
        task_tick(task, TASK_BYTES(piece.len));
    }
    return rc;
}

int uv_sock_write(struct task *task, struct sock *sock, const struct file_iov *iov, int iov_count,
                  struct err *err)
{
    struct uv_sock *s = sock_of(sock);
    if (s->queued > SOCK_QUEUE_HIGH) {
        if (s->writer)
            return err_set(err, ERR_INTERNAL_ERROR, "two tasks are writing to the same socket");
        s->writer = task;
        enum park_result r = PARK_WOKEN;
        while (r == PARK_WOKEN && s->queued > SOCK_QUEUE_LOW && !s->write_error && !s->shut)
            r = task_park(task, TASK_FOREVER);
        s->writer = NULL;
        if (r == PARK_CANCELED)
            return task_cancel_error(task, err);
    }
    return queue_in_pieces(task, sock, iov, iov_count, err);
}

size_t uv_sock_queued_bytes(const struct sock *sock)
{
    return sock_of(sock)->queued;
}

const char *uv_sock_peer(const struct sock *sock)
{
    return sock_of(sock)->peer;
}

void env_uv_proxy_set(struct sock *sock, const char *client)
{
    struct uv_sock *s = sock_of(sock);
    s->is_proxied = true;
    if (*client)
        snprintf(s->peer, sizeof s->peer, "%s", client);
}

bool env_uv_proxy_is_set(const struct sock *sock)
{
    return sock_of(sock)->is_proxied;
}

int uv_sock_fd(const struct sock *sock)
{
    uv_os_fd_t fd;
    return uv_fileno((uv_handle_t *)&sock_of(sock)->tcp, &fd) ? -1 : fd;
}

bool uv_sock_is_surplus(const struct sock *sock)
{
    return sock_of(sock)->surplus;
}

static void set_option(uv_os_fd_t fd, int level, int name, int64_t value)
{
    int v = (int)value;
    if (setsockopt(fd, level, name, &v, sizeof v)) {
        /* Out of the kernel's range: its own value stays. */
    }
}

void uv_sock_keepalive(struct sock *sock, const struct sock_keepalive *how)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)&sock_of(sock)->tcp, &fd))
        return;
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    if (how->idle_s)
        set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, how->idle_s);
    if (how->interval_s)
        set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, how->interval_s);
    if (how->count)
        set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, how->count);
    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, how->user_timeout_ms);
}

/* ---- closing ---- */

static void on_closed(uv_handle_t *handle)
{
    struct uv_sock *s = handle->data;
    buf_done(&s->pending);
    free(s);
}

static void close_now(struct uv_sock *s)
{
    core_timer_stop(s->core, &s->close_timer);
    if (!uv_is_closing((uv_handle_t *)&s->tcp))
        uv_close((uv_handle_t *)&s->tcp, on_closed);
}

static void on_close_timer(struct core *core, struct core_timer *timer)
{
    close_now(container_of(timer, struct uv_sock, close_timer));
}

static void on_shutdown(uv_shutdown_t *req, int status)
{
    struct uv_sock *s = req->data;
    free(req);
    close_now(s);
}

void uv_sock_shutdown(struct sock *sock)
{
    struct uv_sock *s = sock_of(sock);
    s->shut = true;
    if (s->reading) {
        uv_read_stop((uv_stream_t *)&s->tcp);
        s->reading = false;
    }
    if (s->reader)
        task_wake(s->reader);
    if (s->writer)
        task_wake(s->writer);
    if (s->ready_fn)
        core_defer(s->core, &s->ready_defer, run_ready_late);
}

void uv_sock_close(struct sock *sock)
{
    struct uv_sock *s = sock_of(sock);
    settle_held(s);
    s->ready_fn = NULL;
    s->closing = true;
    if (s->reading)
        uv_read_stop((uv_stream_t *)&s->tcp);
    s->reading = false;
    if (s->queued == 0 || s->write_error || mem_budget_pressure() >= MEM_PRESSURE_REFUSE) {
        close_now(s);
        return;
    }
    uv_shutdown_t *req = malloc(sizeof *req);
    if (!req) {
        close_now(s);
        return;
    }
    req->data = s;
    if (uv_shutdown(req, (uv_stream_t *)&s->tcp, on_shutdown) != 0) {
        free(req);
        close_now(s);
        return;
    }
    core_timer_start(s->core, &s->close_timer, env_mono_ns(s->sock.env) + CLOSE_GRACE_NS);
}

/* ---- making ---- */

static struct uv_sock *make_sock(struct core *core, uv_handle_type type)
{
    struct uv_sock *s = mem_zalloc(1, sizeof *s);
    s->sock.env = core->env;
    s->core = core;
    core_timer_init(&s->close_timer, on_close_timer);
    if (type == UV_NAMED_PIPE)
        uv_pipe_init(&uv_core_of(core)->loop, &s->pipe, 0);
    else
        uv_tcp_init(&uv_core_of(core)->loop, &s->tcp);
    s->tcp.data = s;
    snprintf(s->peer, sizeof s->peer, "peer");
    return s;
}

static void describe_peer(struct uv_sock *s)
{
    struct sockaddr_storage ss;
    int len = sizeof ss;
    if (uv_tcp_getpeername(&s->tcp, (struct sockaddr *)&ss, &len) != 0)
        return;
    char ip[48] = "";
    if (ss.ss_family == AF_INET6) {
        struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&ss;
        uv_ip6_name(in6, ip, sizeof ip);
        bool mapped = IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr); /* "::ffff:10.0.0.1" */
        snprintf(s->peer, sizeof s->peer, mapped ? "%s:%u" : "[%s]:%u", mapped ? ip + 7 : ip,
                 ntohs(in6->sin6_port));
    } else {
        struct sockaddr_in *in = (struct sockaddr_in *)&ss;
        uv_ip4_name(in, ip, sizeof ip);
        snprintf(s->peer, sizeof s->peer, "%s:%u", ip, ntohs(in->sin_port));
    }
}

static void finish_sock(struct uv_sock *s)
{
    if (s->tcp.type == UV_NAMED_PIPE) {
        snprintf(s->peer, sizeof s->peer, LOCAL_PEER);
        return;
    }
    uv_tcp_nodelay(&s->tcp, 1);
    describe_peer(s);
}

struct connecting {
    uv_connect_t req;
    struct task *task;
    int status;
    bool done, abandoned;
};

static void on_connected(uv_connect_t *req, int status)
{
    struct connecting *c = container_of(req, struct connecting, req);
    c->status = status;
    c->done = true;
    if (c->abandoned)
        free(c);
    else
        task_wake(c->task);
}

static int bind_source(struct uv_sock *s, const struct sockaddr_storage *to)
{
    const struct env_uv *env = container_of(s->sock.env, struct env_uv, env);
    if (!env->source.sin_family || to->ss_family != AF_INET ||
        ((const struct sockaddr_in *)to)->sin_addr.s_addr != htonl(INADDR_LOOPBACK))
        return 0;
    return uv_tcp_bind(&s->tcp, (const struct sockaddr *)&env->source, 0);
}

static int connect_to(struct task *task, const struct sockaddr_storage *address, const char *who,
                      struct sock **out, struct err *err)
{
    struct uv_sock *s = make_sock(task->core, UV_TCP);
    snprintf(s->peer, sizeof s->peer, "%s", who);
    struct connecting *c = mem_zalloc(1, sizeof *c);
    c->task = task;
    int rc = bind_source(s, address);
    if (!rc)
        rc = uv_tcp_connect(&c->req, &s->tcp, (const struct sockaddr *)address, on_connected);
    if (rc) {
        free(c);
        set_uv(err, rc, "connect to", s->peer);
        uv_sock_close(&s->sock);
        return ERR_CONNECTION_FAILURE;
    }
    while (!c->done) {
        if (task_park(task, TASK_FOREVER) == PARK_CANCELED && !c->done) {
            c->abandoned = true;
            uv_sock_close(&s->sock);
            return task_cancel_error(task, err);
        }
    }
    rc = c->status;
    free(c);
    if (rc) {
        set_uv(err, rc, "connect to", s->peer);
        uv_sock_close(&s->sock);
        return ERR_CONNECTION_FAILURE;
    }
    finish_sock(s);
    *out = &s->sock;
    return 0;
}

int uv_sock_connect(struct task *task, const char *host, uint16_t port, struct sock **out,
                    struct err *err)
{
    struct uv_addresses found;
    int rc = uv_resolve(task, host, port, &found, err);
    char who[64];
    snprintf(who, sizeof who, "%.50s:%u", host, port);
    for (int i = 0; !rc && i < found.n; i++) {
        rc = connect_to(task, &found.list[i], who, out, err);
        if (rc != ERR_CONNECTION_FAILURE || i + 1 == found.n)
            break;
        rc = 0; /* the name has another address */
    }
    return rc;
}

/* ---- listening ---- */

/* The system gives the lowest free descriptor: a high one says how many are in use. The last
 * quarter is the store's; clients that come into it are told so, and into its second half not even
 * that. */
static bool keep_files(struct uv_sock *s)
{
    const struct env_uv *env = container_of(s->core->env, struct env_uv, env);
    uint32_t kept = uv_limits_files_kept(env->files_max);
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)&s->tcp, &fd))
        return true;
    s->surplus = (uint32_t)fd + kept >= env->files_max;
    return (uint32_t)fd + kept / 2 < env->files_max;
}

static void on_connection(uv_stream_t *stream, int status)
{
    struct uv_listener *l = stream->data;
    if (status < 0)
        return; /* out of descriptors: the connection stays in the backlog */
    struct uv_sock *s = make_sock(l->core, stream->type);
    if (uv_accept(stream, (uv_stream_t *)&s->tcp) != 0) {
        uv_sock_close(&s->sock);
        return;
    }
    /* A closed listener stays open until its acceptor has run, which must find no connection. */
    if (l->closing || !keep_files(s)) {
        uv_sock_close(&s->sock);
        return;
    }
    finish_sock(s);
    list_push_back(&l->accepted, &s->accept_link);
    if (l->acceptor)
        task_wake(l->acceptor);
}

static void on_listener_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* SO_REUSEPORT would let a second process share the port in silence: the first listener of this
 * process looks whether somebody else has it. */
static int probe_port(struct env_uv *env, const struct sockaddr *address, socklen_t len,
                      uint16_t port)
{
    if (port == 0)
        return 0;
    for (int i = 0; i < env->port_count; i++)
        if (env->ports[i] == port)
            return 0;
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int one = 1, rc = 0;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(fd, address, len) != 0)
        rc = -errno;
    close(fd);
    return rc;
}

static int bind_port(struct uv_listener *l, struct sockaddr_storage *ss)
{
    struct env_uv *env = container_of(l->core->env, struct env_uv, env);
    socklen_t len =
        ss->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    uint16_t port = ntohs(ss->ss_family == AF_INET6 ? ((struct sockaddr_in6 *)ss)->sin6_port
                                                    : ((struct sockaddr_in *)ss)->sin_port);
    pthread_mutex_lock(&env->ports_lock);
    int rc = probe_port(env, (struct sockaddr *)ss, len, port);
    uv_os_fd_t fd;
    if (!rc)
        rc = uv_fileno((uv_handle_t *)&l->tcp, &fd);
    int one = 1;
    if (!rc && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one) != 0)
        rc = -errno;
    if (!rc)
        rc = uv_tcp_bind(&l->tcp, (struct sockaddr *)ss, 0);
    if (!rc)
        rc = uv_listen((uv_stream_t *)&l->tcp, BACKLOG, on_connection);
    int got = sizeof *ss;
    if (!rc)
        rc = uv_tcp_getsockname(&l->tcp, (struct sockaddr *)ss, &got);
    if (!rc) {
        l->port = ntohs(ss->ss_family == AF_INET6 ? ((struct sockaddr_in6 *)ss)->sin6_port
                                                  : ((struct sockaddr_in *)ss)->sin_port);
        if (env->port_count < PORTS_MAX)
            env->ports[env->port_count++] = l->port;
    }
    pthread_mutex_unlock(&env->ports_lock);
    return rc;
}

int uv_sock_listen(struct task *task, const char *host, uint16_t port, struct listener **out,
                   struct err *err)
{
    struct sockaddr_storage ss;
    int rc = uv_resolve_own(task, host, port, &ss, err);
    if (rc)
        return rc;
    struct uv_listener *l = mem_zalloc(1, sizeof *l);
    l->listener.env = task->env;
    l->core = task->core;
    list_init(&l->accepted);
    l->tcp.data = l;
    rc = uv_tcp_init_ex(&uv_core_of(task->core)->loop, &l->tcp, ss.ss_family);
    if (rc) {
        free(l);
        return set_uv(err, rc, "create a socket for", host);
    }
    rc = bind_port(l, &ss);
    if (rc) {
        l->closing = true;
        uv_close((uv_handle_t *)&l->tcp, on_listener_closed);
        char who[96];
        snprintf(who, sizeof who, "%.60s:%u", host, port);
        return set_uv(err, rc, "listen on", who);
    }
    *out = &l->listener;
    return 0;
}

/* The file of a process that was killed. */
static void remove_if_stale(const struct sockaddr_un *address)
{
    struct stat st;
    if (lstat(address->sun_path, &st) != 0 || !S_ISSOCK(st.st_mode))
        return;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return;
    if (connect(fd, (const struct sockaddr *)address, sizeof *address) && errno == ECONNREFUSED)
        unlink(address->sun_path);
    close(fd);
}

int uv_sock_listen_local(struct task *task, const char *path, struct listener **out,
                         struct err *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof address.sun_path)
        return set_uv(err, UV_ENAMETOOLONG, "listen on", path);
    memcpy(address.sun_path, path, strlen(path));
    remove_if_stale(&address);
    struct uv_listener *l = mem_zalloc(1, sizeof *l);
    l->listener.env = task->env;
    l->core = task->core;
    list_init(&l->accepted);
    uv_pipe_init(&uv_core_of(task->core)->loop, &l->pipe, 0);
    l->pipe.data = l;
    int rc = uv_pipe_bind(&l->pipe, path);
    if (!rc)
        rc = uv_pipe_chmod(&l->pipe, UV_READABLE | UV_WRITABLE);
    if (!rc)
        rc = uv_listen((uv_stream_t *)&l->pipe, BACKLOG, on_connection);
    if (rc) {
        uv_close((uv_handle_t *)&l->pipe, on_listener_closed);
        return set_uv(err, rc, "listen on", path);
    }
    *out = &l->listener;
    return 0;
}

uint16_t uv_listener_port(struct listener *listener)
{
    return container_of(listener, struct uv_listener, listener)->port;
}

int uv_listener_accept(struct task *task, struct listener *listener, struct sock **out,
                       struct err *err)
{
    struct uv_listener *l = container_of(listener, struct uv_listener, listener);
    l->acceptor = task;
    for (;;) {
        struct list_node *node = list_pop_front(&l->accepted);
        if (node) {
            l->acceptor = NULL;
            *out = &container_of(node, struct uv_sock, accept_link)->sock;
            return 0;
        }
        if (l->closing) {
            /* The acceptor was the last to use it. */
            uv_close((uv_handle_t *)&l->tcp, on_listener_closed);
            return err_set(err, ERR_CONNECTION_FAILURE, "listener is closed");
        }
        if (task_park(task, TASK_FOREVER) == PARK_CANCELED && !l->closing) {
            l->acceptor = NULL;
            return task_cancel_error(task, err);
        }
    }
}

void uv_listener_close(struct listener *listener)
{
    struct uv_listener *l = container_of(listener, struct uv_listener, listener);
    struct env_uv *env = container_of(l->core->env, struct env_uv, env);
    pthread_mutex_lock(&env->ports_lock);
    for (int i = 0; i < env->port_count; i++) {
        if (env->ports[i] == l->port) {
            env->ports[i] = env->ports[--env->port_count];
            break;
        }
    }
    pthread_mutex_unlock(&env->ports_lock);
    for (struct list_node *n; (n = list_pop_front(&l->accepted));)
        uv_sock_close(&container_of(n, struct uv_sock, accept_link)->sock);
    l->closing = true;
    if (l->acceptor)
        task_wake(l->acceptor);
    else
        uv_close((uv_handle_t *)&l->tcp, on_listener_closed);
}

/* ---- moving ---- */

struct adopt {
    int fd;
    uv_handle_type type;
    struct sock *out;
    int rc;
};

static void adopt_fd(struct task *task, void *arg)
{
    struct adopt *a = arg;
    struct uv_sock *s = make_sock(task->core, a->type);
    a->rc = a->type == UV_TCP ? uv_tcp_open(&s->tcp, a->fd) : uv_pipe_open(&s->pipe, a->fd);
    if (a->rc) {
        close(a->fd);
        uv_sock_close(&s->sock);
        return;
    }
    finish_sock(s);
    a->out = &s->sock;
}

int uv_sock_move(struct task *task, struct sock *sock, struct core *to, struct sock **out,
                 struct err *err)
{
    struct uv_sock *s = sock_of(sock);
    if (to == s->core) {
        *out = sock;
        return 0;
    }
    uv_os_fd_t fd;
    char peer[64];
    snprintf(peer, sizeof peer, "%s", s->peer);
    settle_held(s);
    bool is_busy = s->pending.len > s->pending_at || s->queued || s->is_proxied;
    int rc = is_busy ? UV_EBUSY : uv_fileno((uv_handle_t *)&s->tcp, &fd);
    int copy = rc ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (!rc && copy < 0)
        rc = -errno;
    struct adopt a = {.fd = copy, .type = s->tcp.type};
    uv_sock_close(sock);
    if (rc)
        return set_uv(err, rc, "move connection of", peer);
    core_call(task, to, TASK_TXN, adopt_fd, &a);
    if (a.rc)
        return set_uv(err, a.rc, "move connection of", peer);
    *out = a.out;
    return 0;
}
