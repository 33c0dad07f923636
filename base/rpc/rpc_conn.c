#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/rpc/rpc_crash.h"
#include "base/rpc/rpc_int.h"
#include "base/rpc/rpc_tenant.h"

enum {
    BACKOFF_FIRST_NS = 20 * 1000 * 1000,
    BACKOFF_MAX_NS = 1000 * 1000 * 1000,
    HELLO_TIMEOUT_NS = 2000 * 1000 * 1000,
    OUT_KEEP_BYTES = 256 * 1024,
    ROUND_TRIP_FIRST_NS_MAX = 500 * 1000 * 1000,
};

/* The kernel ends idle connections and tunnels whose other end is gone. */
static const struct sock_keepalive keepalive = {.idle_s = 60, .interval_s = 10, .count = 3};

enum task_class rpc_task_class(uint8_t cls)
{
    switch (cls) {
    case RPC_LIVENESS:
    case RPC_CONSENSUS:
        return TASK_CONSENSUS;
    case RPC_BULK:
        return TASK_BACKGROUND;
    default:
        return TASK_TXN;
    }
}

const char *rpc_method_name(const struct rpc *rpc, uint16_t method)
{
    return method < RPC_METHOD_MAX && rpc->methods[method].name ? rpc->methods[method].name : "?";
}

/* ---- the wire ---- */

static int wire_queue(struct rpc_conn *conn, const struct file_iov *iov, int iov_count,
                      struct err *err)
{
    for (int i = 0; i < iov_count; i++)
        metric_add(conn->rc->core->metrics, METRIC_rpc_bytes_sent, (int64_t)iov[i].len);
    return sock_queue(conn->sock, iov, iov_count, err);
}

/* ---- life ---- */

static struct rpc_conn *make_conn(struct rpc_core *rc, uint8_t cls, bool dialled)
{
    struct rpc_conn *conn = mem_zalloc(1, sizeof *conn);
    conn->rc = rc;
    conn->cls = cls;
    conn->dialled = dialled;
    conn->refs = 1; /* the fiber's */
    intmap_init(&conn->calls);
    intmap_init(&conn->services);
    intmap_init(&conn->streams);
    intmap_init(&conn->parts);
    mutex_init(&conn->writing);
    wait_queue_init(&conn->greeted);
    list_push_back(&rc->conns, &conn->link);
    rc->fibers++;
    return conn;
}

void rpc_conn_ref(struct rpc_conn *conn)
{
    conn->refs++;
}

void rpc_conn_unref(struct rpc_conn *conn)
{
    if (--conn->refs)
        return;
    assert(conn->state == RPC_BROKEN && !conn->calls.count && !conn->services.count);
    buf_done(&conn->out);
    free(conn->in);
    intmap_done(&conn->calls);
    intmap_done(&conn->services);
    intmap_done(&conn->streams);
    for (size_t i = 0; i < conn->parts.entry_count; i++)
        if (conn->parts.entries[i].value)
            rpc_parts_drop(conn, conn->parts.entries[i].key);
    intmap_done(&conn->parts);
    free(conn);
}

void rpc_fiber_ended(struct rpc_core *rc)
{
    rc->fibers--;
    cond_broadcast(&rc->ended);
}

static void fail_calls(struct rpc_conn *conn, const struct err *err)
{
    for (size_t i = 0; i < conn->calls.entry_count; i++) {
        struct rpc_pending *p = conn->calls.entries[i].value;
        if (!p)
            continue;
        p->err = *err;
        p->done = true;
        task_wake(p->task);
    }
    intmap_clear(&conn->calls);
}

static void leave_strangers(struct rpc_conn *conn)
{
    if (!conn->is_stranger)
        return;
    conn->is_stranger = false;
    list_remove(&conn->stranger_link);
    conn->rc->stranger_count--;
}

static void disconnect_service(struct rpc_service *s)
{
    s->is_detached = s->out.outlives_connection;
    if (s->is_detached)
        list_push_back(&s->conn->rc->detached, &s->link);
    else
        task_cancel(s->task, ERR_QUERY_CANCELED,
                    "canceling request because its caller disconnected");
}

void rpc_conn_break(struct rpc_conn *conn, const char *why)
{
    if (conn->state == RPC_BROKEN)
        return;
    bool was_up = conn->state == RPC_UP;
    conn->state = RPC_BROKEN;
    struct err err;
    if (was_up)
        err_set(&err, ERR_CONNECTION_FAILURE, "connection to node %u was lost: %s", conn->remote,
                why);
    else if (!conn->remote) /* asked by its address, which `why` names */
        err_set(&err, ERR_CONNECTION_DOES_NOT_EXIST, "%s", why);
    else
        err_set(&err, ERR_CONNECTION_DOES_NOT_EXIST, "could not connect to node %u: %s",
                conn->remote, why);
    list_remove(&conn->link);
    leave_strangers(conn);
    struct rpc_peer *peer = conn->peer;
    if (peer) {
        uint8_t c = conn->cls;
        peer->conns[c] = NULL;
        conn->peer = NULL;
        uint64_t wait = was_up ? 0 : peer->backoff_ns[c];
        uint64_t next = wait ? wait * 2 : BACKOFF_FIRST_NS;
        peer->backoff_ns[c] = next < BACKOFF_MAX_NS ? next : BACKOFF_MAX_NS;
        if (!was_up)
            peer->dial_after[c] = conn->rc->core->now + peer->backoff_ns[c] / 2 +
                                  prng_below(&conn->rc->jitter, peer->backoff_ns[c] / 2 + 1);
    }
    rpc_watch_broken(conn);
    rpc_relay_broken(conn);
    if (was_up)
        metric_add(conn->rc->core->metrics, METRIC_rpc_connections, -1);
    buf_reset(&conn->out);
    wait_queue_wake_all(&conn->greeted);
    fail_calls(conn, &err);
    for (size_t i = 0; i < conn->streams.entry_count; i++)
        if (conn->streams.entries[i].value)
            rpc_stream_conn_broken(conn->streams.entries[i].value, &err);
    for (size_t i = 0; i < conn->services.entry_count; i++) {
        struct rpc_service *s = conn->services.entries[i].value;
        if (s && s->task)
            disconnect_service(s);
    }
    if (conn->in_handler)
        task_cancel(conn->fiber, ERR_QUERY_CANCELED,
                    "canceling request because its caller disconnected");
    if (conn->sock)
        sock_shutdown(conn->sock);
    else if (conn->fiber)
        task_cancel(conn->fiber, ERR_CONNECTION_FAILURE, "connection attempt was canceled");
}

/* ---- writing ---- */

void rpc_conn_flush(struct rpc_conn *conn)
{
    if (conn->state != RPC_UP)
        return;
    if (conn->out.len == 0)
        return;

    struct err err;
    struct file_iov iov = {conn->out.data, conn->out.len};
    int rc = wire_queue(conn, &iov, 1, &err);
    if (conn->out.cap > OUT_KEEP_BYTES)
        buf_done(&conn->out);
    else
        buf_reset(&conn->out);
    if (rc)
        rpc_conn_break(conn, err.message);
}

static void flush_deferred(struct core *core, struct core_defer *defer)
{
    struct rpc_conn *conn = container_of(defer, struct rpc_conn, flush);
    rpc_conn_flush(conn);
    rpc_conn_unref(conn);
}

void rpc_conn_schedule_flush(struct rpc_conn *conn)
{
    if (conn->state != RPC_UP || conn->flush.queued)
        return;
    /* Leases must not wait, and bulk data has nothing to gain. */
    struct core *core = conn->rc->core;
    bool may_hold = conn->cls == RPC_CONSENSUS || conn->cls == RPC_STATEMENT;
    rpc_conn_ref(conn);
    if (may_hold && idle_flush_is_wanted(core))
        idle_flush_hold(core, IDLE_FLUSH_SEND, &conn->flush, flush_deferred);
    else
        core_defer(core, &conn->flush, flush_deferred);
}

static void send_direct(struct rpc_conn *conn, const uint8_t *head, const struct rpc_header *header,
                        const void *msg, const void *payload)
{
    struct err err;
    rpc_conn_flush(conn);
    if (conn->state != RPC_UP)
        return;
    struct file_iov iov[3] = {
        {head, RPC_HEADER_BYTES}, {msg, header->msg_len}, {payload, header->payload_len}};
    if (wire_queue(conn, iov, 3, &err))
        rpc_conn_break(conn, err.message);
}

void rpc_conn_send(struct rpc_conn *conn, const struct rpc_header *header, const void *msg,
                   const void *payload)
{
    if (conn->state == RPC_BROKEN)
        return;
    if (!conn->watch.has_sent && !rpc_kind_is_control(header->kind)) {
        conn->watch.has_sent = true;
        rpc_watch_start(conn);
    }
    struct fault_set *faults = conn->rc->rpc->env->faults;
    if (FAULT(faults, rpc_drop_frame))
        return;
    uint8_t head[RPC_HEADER_BYTES];
    rpc_header_store(head, header, msg, payload);
    if (FAULT(faults, rpc_bad_checksum))
        head[16] ^= 1;
    if (header->payload_len >= RPC_DIRECT_BYTES && conn->state == RPC_UP) {
        send_direct(conn, head, header, msg, payload);
    } else {
        uint8_t *at =
            buf_extend(&conn->out, RPC_HEADER_BYTES + header->msg_len + header->payload_len);
        mem_tag_buf(BUDGET_RPC, &conn->out);
        memcpy(at, head, RPC_HEADER_BYTES);
        if (header->msg_len)
            memcpy(at + RPC_HEADER_BYTES, msg, header->msg_len);
        if (payload)
            memcpy(at + RPC_HEADER_BYTES + header->msg_len, payload, header->payload_len);
        rpc_conn_schedule_flush(conn);
    }
    if (FAULT(faults, rpc_break_connection))
        rpc_conn_break(conn, "fault");
}

void rpc_conn_announce_tenant(const struct task *task, struct rpc_conn *conn,
                              const struct rpc_header *next)
{
    struct rpc_header header;
    if (rpc_tenant_update(task, conn, next, &header))
        rpc_conn_send(conn, &header, NULL, NULL);
}

/* One part, when the socket has taken those before. */
static int send_part(struct task *task, struct rpc_conn *conn, const struct rpc_header *whole,
                     uint32_t at, const void *bytes, uint32_t len, struct err *err)
{
    uint8_t head[RPC_HEADER_BYTES], msg[4 + RPC_HEADER_BYTES];
    struct rpc_header h = {.kind = RPC_PART,
                           .cls = whole->cls,
                           .method = whole->method,
                           .corr = whole->corr,
                           .msg_len = at ? 4 : sizeof msg,
                           .payload_len = len};
    store_le32(msg, at);
    if (!at)
        rpc_header_fill(msg + 4, whole);
    rpc_header_store(head, &h, msg, bytes);
    int rc = mutex_lock(task, &conn->writing, err);
    if (rc)
        return rc;
    rpc_conn_announce_tenant(task, conn, whole);
    rpc_conn_flush(conn);
    if (conn->state == RPC_UP) {
        struct file_iov iov[3] = {{head, sizeof head}, {msg, h.msg_len}, {bytes, len}};
        metric_add(task->core->metrics, METRIC_rpc_bytes_sent,
                   (int64_t)sizeof head + h.msg_len + len);
        rc = sock_writev(task, conn->sock, iov, 3, err);
    }
    mutex_unlock(task, &conn->writing);
    struct err own;
    if (rc && !task_check(task, &own)) {
        rpc_conn_break(conn, err->message); /* who waits for the answer hears of it there */
        rc = 0;
    }
    task_tick(task, TASK_BYTES(len));
    return rc;
}

int rpc_conn_send_long(struct task *task, struct rpc_conn *conn, const struct rpc_header *h,
                       const void *msg, const void *payload, struct err *err)
{
    uint32_t total = h->msg_len + h->payload_len, n;
    while (total > RPC_PART_BYTES && conn->state == RPC_DIALLING)
        if (wait_queue_wait(task, &conn->greeted, TASK_FOREVER) == PARK_CANCELED)
            return task_cancel_error(task, err);
    if (total <= RPC_PART_BYTES) {
        rpc_conn_announce_tenant(task, conn, h);
        rpc_conn_send(conn, h, msg, payload);
        return 0;
    }
    int rc = 0;
    rpc_watch_start(conn);
    for (uint32_t at = 0; at < total && !rc && conn->state == RPC_UP; at += n) {
        bool in_msg = at < h->msg_len;
        const uint8_t *from =
            in_msg ? (const uint8_t *)msg + at : (const uint8_t *)payload + (at - h->msg_len);
        n = (in_msg ? h->msg_len : total) - at;
        n = n < RPC_PART_BYTES ? n : RPC_PART_BYTES;
        rc = send_part(task, conn, h, at, from, n, err);
    }
    return rc;
}

/* ---- serving ---- */

static void send_answer(struct task *task, struct rpc_service *s, struct rpc_out *out,
                        const struct err *err)
{
    struct rpc_header h = {.kind = RPC_ANSWER,
                           .cls = s->conn->cls,
                           .method = s->frame->header.method,
                           .corr = s->frame->header.corr};
    if (err) {
        buf_reset(&out->msg);
        buf_reset(&out->payload);
        rpc_err_store(&out->msg, err);
        h.kind = RPC_ANSWER_ERROR;
    }
    mem_tag_buf(BUDGET_RPC, &out->msg);
    mem_tag_buf(BUDGET_RPC, &out->payload);
    h.msg_len = (uint32_t)out->msg.len;
    h.payload_len = (uint32_t)out->payload.len;
    struct err ignored; /* masked: the end of the connection alone ends it */
    task_mask(task);
    (void)!rpc_conn_send_long(task, s->conn, &h, out->msg.data, out->payload.data, &ignored);
    task_unmask(task);
}

static void run_service(struct task *task, void *arg)
{
    struct rpc_service *s = arg;
    struct rpc_conn *conn = s->conn;
    struct rpc_core *rc = conn->rc;
    const struct rpc_method *m = &rc->rpc->methods[s->frame->header.method];
    struct rpc_in in;
    struct err err;
    err.code = 0;
    rpc_replay_delay(task, rc);
    rpc_in_fill(&in, &s->frame->header, s->frame->bytes, conn->remote, task->core);
    if (in.deadline != TASK_FOREVER)
        task_deadline_set(task, in.deadline, ERR_QUERY_CANCELED, /* it may overtake the caller's */
                          "canceling statement due to statement timeout");
    metric_add(task->core->metrics, METRIC_rpc_requests_served, 1);
    struct rpc_caller caller;
    rpc_crash_watch(task, &caller, conn, &s->frame->header);
    int rc_code = m->fn(task, m->ctx, &in, &s->out, &err);
    task->caller = NULL;
    if (rc_code && !err.code)
        err_set(&err, (enum err_code)rc_code, "call \"%s\" failed", m->name);
    rpc_replay_delay(task, rc);
    s->task = NULL;
    intmap_remove(&conn->services, s->frame->header.corr);
    if (s->is_detached)
        list_remove(&s->link);
    send_answer(task, s, &s->out, rc_code ? &err : NULL);
    buf_done(&s->out.msg);
    buf_done(&s->out.payload);
    free(s->frame);
    free(s);
    rpc_conn_unref(conn);
    rpc_fiber_ended(rc);
}

static void refuse_request(struct rpc_conn *conn, const struct rpc_header *header, bool stream)
{
    struct err err;
    struct buf msg = {0};
    err_set(&err, ERR_FEATURE_NOT_SUPPORTED, "node %u does not support RPC method %u",
            conn->rc->rpc->self, header->method);
    rpc_err_store(&msg, &err);
    struct rpc_header h = {.kind = stream ? RPC_STREAM_ERROR : RPC_ANSWER_ERROR,
                           .cls = conn->cls,
                           .method = header->method,
                           .corr = header->corr,
                           .msg_len = (uint32_t)msg.len};
    rpc_conn_send(conn, &h, msg.data, NULL);
    buf_done(&msg);
}

static void start_service(struct rpc_conn *conn, struct rpc_frame *take_frame)
{
    struct rpc_core *rc = conn->rc;
    struct rpc_service *s = mem_alloc(sizeof *s);
    *s = (struct rpc_service){.conn = conn, .frame = take_frame};
    rpc_conn_ref(conn);
    rc->fibers++;
    core_load_note_request(&rc->core->load, (uint16_t)conn->remote, rc->core->now);
    intmap_put(&conn->services, take_frame->header.corr, s);
    s->task = task_spawn_tagged(rc->core, rpc_task_class(conn->cls),
                                rpc_method_name(rc->rpc, take_frame->header.method), run_service, s,
                                conn->tag);
}

/* Whatever the handler answers is thrown away. */
void rpc_run_oneway(struct task *task, const struct rpc_method *m, const struct rpc_in *in)
{
    struct rpc_out out = {0};
    struct err err;
    if (m->fn && m->fn(task, m->ctx, in, &out, &err))
        log_event(task->env->log, LOG_WARN, "rpc_oneway_failed", LOG_TEXT("method", m->name),
                  LOG_U64("from", in->from), LOG_ERR(&err));
    buf_done(&out.msg);
    buf_done(&out.payload);
}

static void run_oneway(struct task *task, struct rpc_conn *conn, const struct rpc_header *h,
                       const uint8_t *body)
{
    struct rpc_in in;
    if (h->method >= RPC_METHOD_MAX)
        return; /* a newer peer's message: nobody waits for an answer */
    rpc_in_fill(&in, h, body, conn->remote, task->core);
    conn->in_handler = task == conn->fiber;
    rpc_run_oneway(task, &conn->rc->rpc->methods[h->method], &in);
    conn->in_handler = false;
}

static void take_answer(struct rpc_conn *conn, struct rpc_frame *take_frame)
{
    struct rpc_pending *p = intmap_remove(&conn->calls, take_frame->header.corr);
    if (!p) {
        free(take_frame); /* its caller gave up */
        return;
    }
    p->frame = take_frame;
    p->done = true;
    task_wake(p->task);
}

static void cancel_service(struct rpc_conn *conn, uint64_t corr)
{
    rpc_parts_drop(conn, corr);
    struct rpc_service *s = intmap_get(&conn->services, corr);
    if (s && s->task)
        task_cancel(s->task, ERR_QUERY_CANCELED, "canceling request at its caller's request");
    struct rpc_stream *stream = intmap_get(&conn->streams, corr);
    if (stream && stream->handler)
        task_cancel(stream->handler, ERR_QUERY_CANCELED,
                    "canceling request at its caller's request");
}

/* `owned` is the frame if it has memory of its own already; the body of small ones lies in the read
 * buffer. */
static void dispatch(struct task *task, struct rpc_conn *conn, const struct rpc_header *h,
                     const uint8_t *body, struct rpc_frame *owned)
{
    const struct rpc_method *m =
        h->method < RPC_METHOD_MAX ? &conn->rc->rpc->methods[h->method] : NULL;
    bool serves = !conn->dialled;
    struct rpc_frame *f = owned;
    switch (h->kind) {
    case RPC_REQUEST:
    case RPC_STREAM_OPEN:
        if (!serves)
            break;
        if (intmap_get(&conn->services, h->corr) || intmap_get(&conn->streams, h->corr)) {
            rpc_conn_break(conn, "a correlation id was used twice");
            break;
        }
        if (!m || (h->kind == RPC_REQUEST ? !m->fn : !m->stream_fn)) {
            refuse_request(conn, h, h->kind == RPC_STREAM_OPEN);
            break;
        }
        (void)rpc_replay(conn, h, body);
        f = f ? f : rpc_frame_make(h, body, body + h->msg_len);
        if (h->kind == RPC_REQUEST)
            start_service(conn, f);
        else
            rpc_stream_accept(conn, f);
        return;
    case RPC_ANSWER:
    case RPC_ANSWER_ERROR:
        take_answer(conn, f ? f : rpc_frame_make(h, body, body + h->msg_len));
        return;
    case RPC_ONEWAY:
        if (serves && !rpc_replay(conn, h, body))
            run_oneway(task, conn, h, body);
        break;
    case RPC_TENANT:
        rpc_tenant_receive(conn, h);
        break;
    case RPC_CRASH:
        rpc_crash_receive(conn, h->corr, rpc_method_name(conn->rc->rpc, h->method));
        rpc_conn_break(conn, "the node has crashed");
        break;
    case RPC_CANCEL:
        if (serves)
            cancel_service(conn, h->corr);
        break;
    case RPC_STREAM_END:
    case RPC_STREAM_ERROR:
        rpc_parts_drop(conn, h->corr); /* a frame that was being sent when its sender gave up */
        /* fall through */
    case RPC_STREAM_DATA:
    case RPC_STREAM_CREDIT: {
        struct rpc_stream *stream = intmap_get(&conn->streams, h->corr);
        if (stream) {
            rpc_stream_deliver(stream, h, body, owned);
            return;
        }
        break;
    }
    default:
        rpc_watch_receive(conn, h, body);
        break; /* kinds of later versions */
    }
    free(owned);
}

/* ---- reading ---- */

/* `take_frame` is NULL unless the frame has memory of its own. Fails if the sender has left the
 * cluster. */
static int serve_frame(struct task *task, struct rpc_conn *conn, const struct rpc_header *header,
                       const uint8_t *body, struct rpc_frame *take_frame, struct err *err)
{
    if (rpc_check_generation(conn->rc->rpc, conn->remote, conn->generation, err) ||
        (conn->bearer && rpc_guard_frame(conn, header, err))) {
        free(take_frame);
        return err->code;
    }

    dispatch(task, conn, header, body, take_frame);
    task_tick(task, 10);
    return 0;
}

static int serve_frames(struct task *task, struct rpc_conn *conn, struct err *err)
{
    while (conn->state == RPC_UP) {
        struct rpc_header h;
        const uint8_t *body;
        struct rpc_frame *owned;
        bool ended = false;
        int rc = rpc_read_frame(task, conn, &h, &body, &owned, &ended, err);
        if (rc)
            return rc;
        if (ended)
            return err_set(err, ERR_CONNECTION_FAILURE, "the other side closed the connection");
        if (conn->state != RPC_UP) { /* broken while this one was read */
            free(owned);
            break;
        }
        if (serve_frame(task, conn, &h, body, owned, err))
            return err->code;
    }
    return err_set(err, ERR_CONNECTION_FAILURE, "closed");
}

/* ---- hello ---- */

static void own_hello(struct rpc *rpc, struct rpc_conn *conn, struct rpc_hello *out)
{
    *out = (struct rpc_hello){.self = atomic_load(&rpc->self),
                              .target = conn->remote,
                              .boot_epoch = rpc->config.boot_epoch,
                              .cls = conn->cls,
                              .core = conn->rc->core->index,
                              .version = RPC_VERSION,
                              .is = rpc->config.version};
    /* Release 0.15 would send the frames of other connections over this one, unless the answer to
     * its hello names another core. */
    if (!conn->dialled && conn->cls == RPC_CONSENSUS)
        out->core = UINT32_MAX;
    out->generation = rpc_generation_of(rpc, out->self);
    store_le64(out->cluster_id, atomic_load(&rpc->cluster_lo));
    store_le64(out->cluster_id + 8, atomic_load(&rpc->cluster_hi));
}

static bool is_zero_cluster(const uint8_t id[16])
{
    static const uint8_t zero[16];
    return memcmp(id, zero, 16) == 0;
}

/* Whether we belong together: fills err if not. */
static int check_hello(struct rpc *rpc, const struct rpc_hello *mine,
                       const struct rpc_hello *theirs, struct err *err)
{
    if (theirs->version != RPC_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "node %u speaks protocol version %u, not %d",
                       theirs->self, theirs->version, RPC_VERSION);
    if (!is_zero_cluster(mine->cluster_id) && !is_zero_cluster(theirs->cluster_id) &&
        memcmp(mine->cluster_id, theirs->cluster_id, 16) != 0)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "node %u belongs to another cluster",
                       theirs->self);
    if (theirs->is.level < atomic_load(&rpc->level_min))
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "node %u runs a version of Cairn that is too old for this cluster",
                       theirs->self);
    if (is_zero_cluster(mine->cluster_id) || is_zero_cluster(theirs->cluster_id))
        return 0;
    return rpc_check_generation(rpc, theirs->self, theirs->generation, err);
}

/* A hello with a correlation id offers or agrees to watch the connection, and is padded. An older
 * program ignores both. */
static void send_hello(struct rpc_conn *conn, enum rpc_kind kind, const struct rpc_hello *hello,
                       const struct err *refusal)
{
    struct buf frame = {0};
    struct buf msg = {0};
    if (refusal)
        rpc_err_store(&msg, refusal);
    else
        rpc_hello_store(&msg, hello);
    struct rpc_header h = {.kind = (uint8_t)kind, .cls = conn->cls, .msg_len = (uint32_t)msg.len};
    if (kind == RPC_HELLO_RELAY) {
        buf_put_le16(&msg, (uint16_t)conn->route.target);
        rpc_path_put(&msg, &conn->route.path);
    } else if (!refusal && conn->watch.id) {
        h.corr = conn->watch.id;
        buf_put(&msg, rpc_padding, RPC_PADDING_BYTES);
    }
    h.payload_len = (uint32_t)msg.len - h.msg_len;
    rpc_header_store(buf_extend(&frame, RPC_HEADER_BYTES), &h, msg.data, msg.data + h.msg_len);
    buf_put(&frame, msg.data, msg.len);
    struct file_iov iov = {frame.data, frame.len};
    struct err err;
    if (wire_queue(conn, &iov, 1, &err))
        rpc_conn_break(conn, err.message);
    buf_done(&msg);
    buf_done(&frame);
}

static int read_hello(struct task *task, struct rpc_conn *conn, struct rpc_hello *out,
                      struct err *err)
{
    struct rpc_header h;
    const uint8_t *body;
    struct rpc_frame *owned = NULL;
    bool ended = false;
    int rc = rpc_read_frame(task, conn, &h, &body, &owned, &ended, err);
    if (rc)
        return rc;
    if (ended)
        return err_set(err, ERR_CONNECTION_FAILURE, "the other side closed the connection");
    conn->watch.id = h.corr;
    if (h.kind == RPC_HELLO_RELAY && !conn->dialled) {
        struct buf_reader route = buf_reader_of(body + h.msg_len, h.payload_len);
        conn->route.target = buf_take_le16(&route);
        conn->route.path = rpc_path_take(&route);
        if (!route.bad && conn->route.target)
            h.kind = RPC_HELLO;
    }
    if (h.kind == RPC_HELLO_REFUSED)
        rc = rpc_err_load(body, h.msg_len, err);
    else if (h.kind != (conn->dialled ? RPC_HELLO_OK : RPC_HELLO) ||
             !rpc_hello_load(body, h.msg_len, out))
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "expected a handshake message");
    free(owned);
    return rc;
}

/* ---- the dialling side ---- */

static int greet(struct task *task, struct rpc_conn *conn, struct err *err)
{
    struct rpc_hello mine, theirs;
    own_hello(conn->rc->rpc, conn, &mine);
    if (conn->owner)
        conn->watch.id = 1 + prng_below(&conn->rc->jitter, INT64_MAX);
    mono_ns start = task->core->now;
    send_hello(conn, conn->route.target ? RPC_HELLO_RELAY : RPC_HELLO, &mine, NULL);
    int rc = read_hello(task, conn, &theirs, err);
    uint64_t took = task->core->now - start;
    conn->watch.round_trip_ns = took < ROUND_TRIP_FIRST_NS_MAX ? took : ROUND_TRIP_FIRST_NS_MAX;
    if (rc == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE) { /* The peer's rpc_check_generation failed. */
        /* This node will stop and may erase its store, so the peer must prove that it is a node. */
        if (rpc_guard_judge(conn, &(struct rpc_hello){0}, err))
            return err->code;
        rpc_set_superseded(conn->rc->rpc);
    }
    if (!rc)
        rc = rpc_guard_judge(conn, &theirs, err);
    if (!rc)
        rc = check_hello(conn->rc->rpc, &mine, &theirs, err);
    if (!rc && conn->remote && !theirs.self)
        rc = err_set(err, ERR_CANNOT_CONNECT_NOW, "%s:%u is starting", conn->host, conn->port);
    if (!rc && conn->remote && theirs.self != conn->remote)
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "%s:%u is node %u, not node %u", conn->host,
                     conn->port, theirs.self, conn->remote);
    if (!rc) {
        conn->remote = theirs.self;
        conn->generation = theirs.generation;
        rpc_version_note(conn->rc->rpc, &theirs);
    }
    return rc;
}

int rpc_conn_connect(struct task *task, struct rpc_conn *conn, struct err *err)
{
    int rc = sock_connect(task, conn->host, conn->port, &conn->sock, err);
    if (!rc)
        sock_keepalive(conn->sock, &keepalive);
    return rc;
}

int rpc_conn_handshake(struct task *task, struct rpc_conn *conn, struct err *err)
{
    if (conn->state != RPC_BROKEN && rpc_guard_dial(task, conn, err))
        return err->code;
    if (conn->state == RPC_BROKEN)
        return err_set(err, ERR_CONNECTION_FAILURE, "connection attempt was canceled");
    conn->in_start = conn->in_end = 0; /* Nothing that a relay has sent counts as the peer's. */
    return greet(task, conn, err);
}

static int dial(struct task *task, struct rpc_conn *conn, struct err *err)
{
    uint64_t timeout = conn->rc->rpc->config.connect_timeout_ns * (1 + conn->path.count);
    task_deadline_set(task, env_mono_ns(task->env) + timeout, ERR_CONNECTION_FAILURE,
                      "connection attempt timed out");
    conn->in = mem_alloc(RPC_READ_BYTES);
    int rc = rpc_relay_connect(task, conn, err);
    if (!rc && !conn->is_tunnel)
        rc = rpc_conn_handshake(task, conn, err);
    task_deadline_set(task, TASK_FOREVER, ERR_OK, NULL);
    return rc;
}

static void mark_up(struct rpc_conn *conn)
{
    conn->state = RPC_UP;
    conn->watch.is_on = conn->watch.id != 0;
    conn->watch.unreported_bytes = 0;
    wait_queue_wake_all(&conn->greeted);
    metric_add(conn->rc->core->metrics, METRIC_rpc_connects, 1);
    metric_add(conn->rc->core->metrics, METRIC_rpc_connections, 1);
    if (conn->peer) {
        conn->peer->backoff_ns[conn->cls] = 0;
        if (conn->cls == RPC_LIVENESS)
            conn->peer->why[0] = 0;
    }
}

/* Liveness asks for a connection again and again: its attempts say what keeps a node away. A cause
 * is logged once. */
static void note_unreachable(struct rpc_conn *conn, const struct err *err)
{
    struct rpc_peer *peer = conn->peer;
    if (!peer || conn->cls != RPC_LIVENESS ||
        strncmp(peer->why, err->message, RPC_WHY_MAX - 1) == 0)
        return;
    snprintf(peer->why, sizeof peer->why, "%.*s", RPC_WHY_MAX - 1, err->message);
    if (err->code == ERR_CANNOT_CONNECT_NOW)
        return;
    log_event(conn->rc->rpc->env->log, LOG_WARN, "node_unreachable", LOG_U64("peer", peer->id),
              LOG_TEXT("address", conn->host), LOG_U64("port", conn->port),
              LOG_TEXT("reason", peer->why));
}

static void end_conn_fiber(struct task *task, struct rpc_conn *conn, const struct err *err)
{
    struct rpc_core *rc = conn->rc;
    conn->fiber = NULL;
    rpc_conn_break(conn, err->message);
    mutex_lock_always(task, &conn->writing); /* nobody sleeps in the socket any more */
    if (conn->sock)
        sock_close(conn->sock);
    conn->sock = NULL;
    mutex_unlock(task, &conn->writing);
    rpc_conn_unref(conn);
    rpc_fiber_ended(rc);
}

static void run_dialled(struct task *task, void *arg)
{
    struct rpc_conn *conn = arg;
    struct err err = {0};
    int rc = conn->state == RPC_BROKEN
                 ? err_set(&err, ERR_CONNECTION_FAILURE, "connection attempt was canceled")
                 : dial(task, conn, &err);
    if (conn->is_tunnel) {
        if (!rc)
            rpc_relay_copy(task, conn, &err);
        end_conn_fiber(task, conn, &err);
        return;
    }
    if (!rc && conn->state == RPC_DIALLING)
        mark_up(conn);
    rpc_watch_dialed(conn);
    if (conn->state == RPC_UP) {
        rpc_conn_flush(conn);
        rc = serve_frames(task, conn, &err);
    }
    if (rc == ERR_PROTOCOL_VIOLATION && !conn->is_probe)
        log_event(task->env->log, LOG_WARN, "rpc_refused", LOG_U64("node", conn->remote),
                  LOG_ERR(&err));
    if (conn->state == RPC_DIALLING)
        note_unreachable(conn, &err);
    end_conn_fiber(task, conn, &err);
}

struct rpc_conn *rpc_conn_dial(struct rpc_core *rc, struct rpc_peer *peer, enum rpc_class cls,
                               const char *host, uint16_t port, node_id expected)
{
    struct rpc_conn *conn = make_conn(rc, (uint8_t)cls, true);
    conn->state = RPC_DIALLING;
    conn->peer = conn->owner = peer;
    conn->remote = expected;
    conn->port = port;
    snprintf(conn->host, sizeof conn->host, "%s", host);
    if (peer) {
        peer->conns[cls] = conn;
        conn->path = peer->path;
    }
    conn->fiber =
        task_spawn(rc->core, rpc_task_class((uint8_t)cls), "rpc_dialled", run_dialled, conn);
    return conn;
}

struct rpc_conn *rpc_conn_probe(struct rpc_core *rc, struct rpc_peer *peer, enum rpc_class cls,
                                const struct rpc_path *path)
{
    struct rpc_conn *conn = rpc_conn_dial(rc, NULL, cls, peer->host, peer->port, peer->id);
    conn->owner = peer;
    conn->path = *path;
    conn->is_probe = true;
    return conn;
}

/* ---- the accepting side ---- */

struct accepted {
    struct rpc *rpc;
    struct sock *sock;
    struct rpc_hello hello;
    struct rpc_route route;
    uint64_t watch_id;
};

static void run_tunnel(struct task *task, void *arg)
{
    struct rpc_conn *conn = arg;
    struct err err = {0};
    struct rpc_hello mine;
    own_hello(conn->rc->rpc, conn, &mine);
    if (rpc_relay_accept(conn, &err)) {
        send_hello(conn, RPC_HELLO_REFUSED, NULL, &err);
    } else {
        send_hello(conn, RPC_HELLO_OK, &mine, NULL);
        rpc_relay_copy(task, conn, &err);
    }
    end_conn_fiber(task, conn, &err);
}

static void run_accepted(struct task *task, void *arg)
{
    struct rpc_conn *conn = arg;
    struct err err = {0};
    struct rpc_hello mine;
    own_hello(conn->rc->rpc, conn, &mine);
    if (conn->state != RPC_BROKEN)
        mark_up(conn);
    send_hello(conn, RPC_HELLO_OK, &mine, NULL);
    if (conn->cls == RPC_LIVENESS && conn->remote)
        rpc_peer_probe(conn->rc->rpc, conn->remote);
    serve_frames(task, conn, &err);
    end_conn_fiber(task, conn, &err);
}

/* On the core that will serve the connection. */
static void adopt_conn(struct task *task, void *arg)
{
    struct accepted *a = arg;
    struct rpc_core *rc = rpc_core_of(a->rpc, task->core);
    if (rc->stopping) {
        sock_close(a->sock);
        return;
    }
    struct rpc_conn *conn = make_conn(rc, a->hello.cls, false);
    conn->remote = a->hello.self;
    conn->generation = a->hello.generation;
    conn->sock = a->sock;
    rpc_guard_set_bearer(conn);
    conn->in = mem_alloc(RPC_READ_BYTES);
    conn->route = a->route;
    conn->watch.id = a->watch_id;
    sock_keepalive(conn->sock, &keepalive);
    conn->fiber = task_spawn(rc->core, rpc_task_class(conn->cls), "rpc_accepted",
                             conn->route.target ? run_tunnel : run_accepted, conn);
}

static int judge_hello(struct rpc_conn *conn, const struct rpc_hello *theirs, struct err *err)
{
    struct rpc_hello mine;
    if (rpc_guard_judge(conn, theirs, err))
        return err->code;
    own_hello(conn->rc->rpc, conn, &mine);
    int rc = check_hello(conn->rc->rpc, &mine, theirs, err);
    if (rc && theirs->target && memcmp(mine.cluster_id, theirs->cluster_id, 16) != 0)
        atomic_store(&conn->rc->rpc->claimed_at, env_mono_ns(conn->rc->rpc->env));
    if (!rc && theirs->target && mine.self && theirs->target != mine.self)
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "this is node %u, not node %u", mine.self,
                     theirs->target);
    return rc;
}

/* Reads the hello of a fresh connection and hands it to its core. */
static void run_greeter(struct task *task, void *arg)
{
    struct rpc_conn *conn = arg;
    struct rpc_core *rc = conn->rc;
    struct accepted a = {.rpc = rc->rpc};
    struct err err = {0};
    task_deadline_set(task, env_mono_ns(task->env) + HELLO_TIMEOUT_NS, ERR_CONNECTION_FAILURE,
                      "handshake timed out");
    conn->in = mem_alloc(RPC_READ_BYTES);
    bool over = false;
    int bad = rpc_guard_accept(task, conn, &over, &err);
    if (over) {
        end_conn_fiber(task, conn, &err);
        return;
    }
    if (!bad)
        bad = read_hello(task, conn, &a.hello, &err);
    if (!bad) {
        bad = judge_hello(conn, &a.hello, &err);
        if (bad && conn->state != RPC_BROKEN)
            send_hello(conn, RPC_HELLO_REFUSED, NULL, &err);
    }
    task_deadline_set(task, TASK_FOREVER, ERR_OK, NULL);
    leave_strangers(conn);
    if (!bad && conn->state != RPC_BROKEN) {
        rpc_version_note(rc->rpc, &a.hello);
        a.route = conn->route;
        a.watch_id = conn->watch.id;
        struct sock *sock = conn->sock;
        conn->sock = NULL;
        struct core *to = rc->rpc->runtime->cores[a.hello.core % rc->rpc->runtime->core_count];
        bad = sock_move(task, sock, to, &a.sock, &err);
        if (!bad)
            core_call(task, to, TASK_CONSENSUS, adopt_conn, &a);
    }
    if (bad)
        log_event(task->env->log, LOG_WARN, "rpc_hello_failed", LOG_ERR(&err));
    end_conn_fiber(task, conn, &err);
}

/* The oldest makes room: a node that is dropped dials again, and is the youngest then. */
static void join_strangers(struct rpc_core *rc, struct rpc_conn *conn)
{
    if (rc->stranger_count == RPC_STRANGERS_MAX) {
        metric_add(rc->core->metrics, METRIC_strangers_dropped, 1);
        rpc_conn_break(container_of(list_first(&rc->strangers), struct rpc_conn, stranger_link),
                       "too many connections have not completed the handshake");
    }
    conn->is_stranger = true;
    list_push_back(&rc->strangers, &conn->stranger_link);
    rc->stranger_count++;
}

void rpc_accept_loop(struct task *task, void *arg)
{
    struct rpc *rpc = arg;
    struct rpc_core *rc = rpc_core_of(rpc, task->core);
    struct sock *sock;
    struct err err;
    /* NULL: stopped before this fiber ran for the first time */
    while (rpc->listener && listener_accept(task, rpc->listener, &sock, &err) == 0) {
        if (rc->stopping) {
            sock_close(sock);
            continue;
        }
        struct rpc_conn *conn = make_conn(rc, RPC_STATEMENT, false);
        conn->sock = sock;
        join_strangers(rc, conn);
        conn->fiber = task_spawn(rc->core, TASK_CONSENSUS, "rpc_greeter", run_greeter, conn);
    }
    rpc_fiber_ended(rc);
}
