#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"
#include "base/metric.h"
#include "base/runtime/wait_event.h"
#include "server/notify/notify.h"
#include "server/pgwire/pgwire_int.h"
#include "server/security/auth/proxy_protocol.h"
#include "server/session/session_admission.h"

#define SECOND_NS UINT64_C(1000000000)

static void run_conn(struct task *task, void *arg);

/* ---- memory ---- */

void conn_track_buffers(struct pg_conn *c)
{
    size_t in_bytes = c->in_cap > c->charged_bytes ? c->in_cap - c->charged_bytes : 0;
    mem_untag_buf(&c->out);
    mem_budget_track(BUDGET_CONNECTIONS, &c->budgeted_bytes, in_bytes + c->out.cap);
}

static struct pg_conn *find_conn(const struct session *s)
{
    return s->client->ops == &conn_client_ops ? container_of(s->client, struct pg_conn, client)
                                              : NULL;
}

uint64_t pgwire_buffered_bytes(const struct session *s)
{
    const struct pg_conn *c = find_conn(s);
    return c ? c->budgeted_bytes + sock_queued_bytes(c->sock) : 0;
}

void pgwire_end_for_memory(struct session *s, const char *message)
{
    struct pg_conn *c = find_conn(s);
    if (!c)
        return;
    err_set(&c->end_error, ERR_OUT_OF_MEMORY, "%s", message);
    if (c->is_writing)
        sock_shutdown(c->sock);
    if (c->task)
        task_cancel(c->task, ERR_OUT_OF_MEMORY, message);
}

/* ---- bytes ---- */

int conn_flush(struct task *task, struct pg_conn *c, struct err *err)
{
    if (c->broken)
        return err_set(err, ERR_CONNECTION_FAILURE, "connection to client lost");
    size_t unsent = c->out.len - c->out_sent;
    if (!unsent)
        return 0;
    conn_track_buffers(c);
    c->is_writing = true;
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_CLIENT_WRITE);
    int rc = sock_write(task, c->sock, c->out.data + c->out_sent, unsent, err);
    wait_event_end(task, outer);
    c->is_writing = false;
    c->broken = rc == ERR_CONNECTION_FAILURE;
    /* A wait that was cancelled has sent nothing: answers of earlier statements are still here. */
    if (rc && !c->broken)
        return rc;
    c->flushed += c->out.len;
    c->out_sent = c->notice_end = 0;
    core_timer_stop(c->core, &c->notice_timer);
    buf_reset(&c->out);
    if (c->out.cap > 4 * FLUSH_BYTES)
        buf_done(&c->out);
    conn_track_buffers(c);
    return rc;
}

void conn_send_early(struct pg_conn *c, size_t end)
{
    if (c->broken || c->is_writing || end <= c->out_sent)
        return;
    struct file_iov iov = {c->out.data + c->out_sent, end - c->out_sent};
    struct err err;
    c->broken = sock_queue(c->sock, &iov, 1, &err) != 0;
    c->out_sent = end;
}

/* Long messages are moved with pauses: the bytes are this fiber's. */
static void make_room(struct task *task, struct pg_conn *c, size_t n)
{
    size_t pending = conn_pending(c), cap = c->in_cap ? c->in_cap : FIRST_READ_BYTES;
    if (c->in && cap - c->in_len >= n)
        return;
    if (cap - pending < n)
        cap = 2 * cap > pending + n ? 2 * cap : pending + n;
    if (cap == c->in_cap) {
        memmove(c->in, c->in + c->in_at, pending);
    } else {
        uint8_t *in = mem_alloc(cap);
        task_copy(task, in, c->in + c->in_at, pending);
        free(c->in);
        c->in = in;
        c->in_cap = cap;
        conn_track_buffers(c);
    }
    c->in_len = pending;
    c->in_at = 0;
}

void conn_keep_message(struct pg_conn *c)
{
    if (c->kept)
        return;
    size_t pending = conn_pending(c);
    c->kept = c->in;
    c->in_cap = pending > READ_BYTES ? pending : READ_BYTES;
    c->in = mem_alloc(c->in_cap);
    memcpy(c->in, c->kept + c->in_at, pending);
    c->in_len = pending;
    c->in_at = 0;
}

static void let_message_go(struct pg_conn *c)
{
    free(c->kept);
    c->kept = NULL;
}

int conn_need(struct task *task, struct pg_conn *c, size_t n, bool *got, struct err *err)
{
    *got = true;
    while (conn_pending(c) < n) {
        int rc = c->is_duplex ? 0 : conn_flush(task, c, err);
        if (rc)
            return rc;
        size_t missing = n - conn_pending(c), here;
        size_t least = c->phase == CONN_STARTUP ? 0 : READ_BYTES;
        make_room(task, c, missing < least ? least : missing < 1024 * 1024 ? missing : 1024 * 1024);
        uint8_t outer = wait_event_begin(task, WAIT_EVENT_CLIENT_READ);
        rc = sock_read(task, c->sock, c->in + c->in_len, c->in_cap - c->in_len, &here, err);
        wait_event_end(task, outer);
        if (rc)
            return rc;
        if (!here) {
            *got = false;
            return 0;
        }
        c->in_len += here;
    }
    return 0;
}

static size_t longest_message(const struct pg_conn *c)
{
    return c->is_duplex ? READ_BYTES : (size_t)c->node->defaults->s.max_message_mb << 20;
}

bool conn_peek(const struct pg_conn *c, char *type)
{
    if (conn_pending(c) < 5)
        return false;
    *type = (char)c->in[c->in_at];
    return conn_pending(c) >= (size_t)load_be32(c->in + c->in_at + 1) + 1;
}

static void release_message(struct pg_conn *c)
{
    if (!c->charged_bytes)
        return;
    mem_release(&c->session->account, c->charged_bytes);
    c->charged_bytes = 0;
}

/* A large message stays in the socket until the node has memory for it. */
static int admit_message(struct task *task, struct pg_conn *c, size_t len, struct err *err)
{
    if (len < ADMIT_BUFFER_BYTES_MIN || !c->session)
        return 0;
    release_message(c);
    session_admission_begin(task, c->session);
    if (admit_buffer(task, 2 * (uint64_t)len, "a message from the client", err))
        return err->code;
    c->charged_bytes = len;
    mem_charge_always(&c->session->account, len);
    /* Growing in steps would take up to three times the memory that was charged. */
    if (conn_pending(c) <= len)
        make_room(task, c, len + 1 - conn_pending(c) + READ_BYTES);
    return 0;
}

int conn_read_message(struct task *task, struct pg_conn *c, char *type, struct buf_reader *body,
                      bool *got, struct err *err)
{
    *got = true;
    int rc = conn_pending(c) < 5 ? conn_need(task, c, 5, got, err) : 0;
    if (rc || !*got)
        return rc;
    *type = (char)c->in[c->in_at];
    uint32_t len = load_be32(c->in + c->in_at + 1);
    if (!strchr("QPBDECSHXFdcfp", *type))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid frontend message type %d",
                       (unsigned char)*type);
    if (len < 4 || len - 4 > longest_message(c))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid message length");
    rc = admit_message(task, c, len, err);
    if (!rc && conn_pending(c) <= len)
        rc = conn_need(task, c, (size_t)len + 1, got, err);
    if (rc || !*got)
        return rc;
    *body = buf_reader_of(c->in + c->in_at + 5, len - 4);
    c->in_at += (size_t)len + 1;
    return 0;
}

/* ---- life ---- */

static void close_conn(struct task *task, struct pg_conn *c)
{
    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    task_cancel_clear(task);
    core_timer_stop(c->core, &c->idle_timer);
    if (c->session) {
        struct session *s = c->session;
        release_message(c);
        if (s->monitor.ending == SESSION_OPEN)
            s->monitor.ending = SESSION_ABANDONED;
        replication_end_export(task, &c->replication);
        session_destroy(task, s);
    }
    core_timer_stop(c->core, &c->notice_timer);
    conn_send_early(c, c->out.len);
    sock_close(c->sock);
    buf_done(&c->out);
    buf_done(&c->sent_description);
    free(c->in);
    mem_budget_track(BUDGET_CONNECTIONS, &c->budgeted_bytes, 0);
    free(c->facts);
    conn_leave_strangers(c);
    struct sql_core *core = sql_core_of(c->core);
    core->n_connections--;
    list_remove(&c->link);
    mem_budget_free(BUDGET_CONNECTIONS, c);
}

static void fatal(struct pg_conn *c, const struct err *err)
{
    if (c->session && !c->broken)
        c->session->monitor.ending = SESSION_FAILED;
    if (!c->broken)
        message_error(c, err, "FATAL");
}

static int handle_messages(struct task *task, struct pg_conn *c, bool *over, struct err *err)
{
    while (!*over && !c->ending) {
        char type;
        struct buf_reader body;
        bool got;
        if (!conn_pending(c))
            return conn_flush(task, c, err);
        int rc = conn_read_message(task, c, &type, &body, &got, err);
        if (rc || !got) {
            *over = !rc;
            return rc;
        }
        task->round_trips = 0;
        rc = message_handle(task, c, type, &body, over, err);
        metric_add(c->core->metrics, METRIC_sql_round_trips, task->round_trips);
        let_message_go(c);
        conn_track_buffers(c);
        if (c->charged_bytes) {
            release_message(c);
            admit_end(&c->session->ticket); /* A message that was skipped has not ended it. */
        }
        if (rc)
            return rc;
    }
    return 0;
}

static void wake_conn(struct sock *sock, void *arg)
{
    struct pg_conn *c = arg;
    if (!c->task)
        c->task = task_spawn_tagged(c->core, TASK_TXN, "session", run_conn, c,
                                    c->session ? c->session->share->tag : (struct task_tag){0});
}

void conn_notified(struct session_client *client)
{
    struct pg_conn *c = container_of(client, struct pg_conn, client);
    if (c->task || c->ending || !notify_is_waiting(c->session))
        return;
    c->notified = true;
    sock_on_readable(c->sock, NULL, NULL);
    wake_conn(c->sock, c);
}

static int send_notifications(struct task *task, struct pg_conn *c, struct err *err)
{
    int rc = 0;
    while (!rc && !c->ending && notify_is_waiting(c->session)) {
        message_notifications(c);
        rc = conn_flush(task, c, err);
    }
    return rc;
}

/* ---- strangers ---- */

void conn_leave_strangers(struct pg_conn *c)
{
    if (!c->is_stranger)
        return;
    c->is_stranger = false;
    list_remove(&c->stranger_link);
    sql_core_of(c->core)->n_strangers--;
    metric_add(c->core->metrics, METRIC_strangers, -1);
}

/* Without a word, and without a line in the log: there may be thousands. */
static void drop_stranger(struct pg_conn *c)
{
    conn_leave_strangers(c);
    metric_add(c->core->metrics, METRIC_strangers_dropped, 1);
    c->broken = true;
    sock_shutdown(c->sock); /* which is something to read, for one without a fiber */
    if (c->task)
        task_cancel(c->task, ERR_CONNECTION_FAILURE, "authentication timed out");
}

/* The oldest makes room, but a crowd that has just arrived is given a moment. Where descriptors run
 * short, one that is silent gives up its own at once. */
static void join_strangers(struct pg_conn *c)
{
    enum { PLACES_MIN = 100, GRACE_S = 1, CROWDED_S = 10 };
    struct sql_core *sc = sql_core_of(c->core);
    const struct settings *set = &c->node->defaults->s;
    int64_t places = set->max_connections / 4 / c->node->runtime->core_count;
    places = places > PLACES_MIN ? places : PLACES_MIN;
    c->idle_since = env_mono_ns(c->node->env);
    c->is_surplus = sock_is_surplus(c->sock);
    for (struct list_node *first; (first = list_first(&sc->strangers));) {
        struct pg_conn *oldest = container_of(first, struct pg_conn, stranger_link);
        bool is_old = oldest->idle_since + GRACE_S * SECOND_NS < c->idle_since;
        if (!(sc->n_strangers >= places && is_old) && !(c->is_surplus && (is_old || !oldest->task)))
            break;
        drop_stranger(oldest);
        c->is_surplus = false;
    }
    bool hurries = sc->n_strangers >= places / 2 && set->authentication_timeout > CROWDED_S;
    uint64_t seconds = hurries ? CROWDED_S : (uint64_t)set->authentication_timeout;
    core_timer_start(c->core, &c->idle_timer, c->idle_since + seconds * SECOND_NS);
    c->is_stranger = true;
    list_push_back(&sc->strangers, &c->stranger_link);
    sc->n_strangers++;
    metric_add(c->core->metrics, METRIC_strangers, 1);
}

/* ---- between messages ---- */

static void idle_too_long(struct core *core, struct core_timer *timer)
{
    struct pg_conn *c = container_of(timer, struct pg_conn, idle_timer);
    if (c->is_stranger)
        drop_stranger(c);
    if (c->task || !c->session)
        return;
    if (c->ending)
        ; /* ended by an administrator */
    else if (session_status(c->session) != 'I')
        err_set(&c->end_error, ERR_IDLE_IN_TRANSACTION_SESSION_TIMEOUT,
                "terminating connection due to idle-in-transaction timeout");
    else
        err_set(&c->end_error, ERR_IDLE_SESSION_TIMEOUT,
                "terminating connection due to idle-session timeout");
    c->ending = true;
    sock_on_readable(c->sock, NULL, NULL);
    wake_conn(c->sock, c);
}

/* As the session's settings want it; told to the system when they changed. */
static void keep_alive(struct pg_conn *c)
{
    const struct settings *set = &c->session->settings->s;
    struct sock_keepalive how = {.idle_s = set->tcp_keepalives_idle,
                                 .interval_s = set->tcp_keepalives_interval,
                                 .count = set->tcp_keepalives_count,
                                 .user_timeout_ms = set->tcp_user_timeout};
    if (c->is_kept_alive && memcmp(&how, &c->keepalive, sizeof how) == 0)
        return;
    c->keepalive = how;
    c->is_kept_alive = true;
    sock_keepalive(c->sock, &how);
}

/* Leaves the connection without a fiber until something can be read. */
static void go_idle(struct pg_conn *c)
{
    bool is_short = mem_budget_pressure() != MEM_PRESSURE_NONE;
    if ((is_short || c->in_cap > 4 * READ_BYTES) && !conn_pending(c)) {
        free(c->in);
        c->in = NULL;
        c->in_cap = c->in_len = c->in_at = 0;
    }
    if (is_short && !c->out.len)
        buf_done(&c->out);
    conn_track_buffers(c);
    const struct settings *set = &c->session->settings->s;
    keep_alive(c);
    int64_t ms = session_status(c->session) == 'I' ? set->idle_session_timeout
                                                   : set->idle_in_transaction_session_timeout;
    if (ms > 0 && !c->notified)
        c->idle_since = env_mono_ns(c->node->env);
    c->notified = false;
    if (ms > 0)
        core_timer_start(c->core, &c->idle_timer, c->idle_since + (uint64_t)ms * 1000000);
    else
        core_timer_stop(c->core, &c->idle_timer);
    c->task = NULL;
    sock_on_readable(c->sock, wake_conn, c);
}

/* What is here already, then at least one read: the socket said it is readable. */
static int read_more(struct task *task, struct pg_conn *c, bool *over, struct err *err)
{
    bool got;
    int rc = conn_need(task, c, 1, &got, err);
    *over = !got;
    return rc;
}

static void end_for_stop(struct pg_conn *c)
{
    c->ending = true;
    err_set(&c->end_error, ERR_ADMIN_SHUTDOWN,
            "terminating connection due to administrator command");
}

static void run_conn(struct task *task, void *arg)
{
    struct pg_conn *c = arg;
    struct err err;
    bool over = false;
    int rc = 0;
    c->task = task;
    if (!c->is_stranger)
        core_timer_stop(c->core, &c->idle_timer);
    if (c->phase == CONN_STARTUP) {
        over = c->broken || c->ending;
        while (c->phase == CONN_STARTUP && !over && !rc)
            rc = startup_step(task, c, &over, &err);
        core_timer_stop(c->core, &c->idle_timer);
        if (!rc && !over)
            rc = conn_flush(task, c, &err);
    } else if (!c->ending && !c->notified) {
        rc = read_more(task, c, &over, &err);
    }
    if (!rc && !over && !c->ending)
        rc = handle_messages(task, c, &over, &err);
    if (c->stop_by && !c->ending && c->session && session_status(c->session) == 'I')
        end_for_stop(c);
    if (!rc && !over)
        rc = send_notifications(task, c, &err);
    if (!rc && !over && !c->ending) {
        go_idle(c);
        return;
    }
    if (rc)
        fatal(c, &err);
    else if (c->ending && !over)
        fatal(c, &c->end_error);
    close_conn(task, c);
}

void pgwire_accept(struct core *core, struct sql_node *node, const struct proxy_list *proxies,
                   struct sock *take_sock)
{
    struct pg_conn *c = mem_budget_zalloc(BUDGET_CONNECTIONS, 1, sizeof *c);
    c->client.ops = &conn_client_ops;
    c->node = node;
    c->core = core;
    c->sock = take_sock;
    core_timer_init(&c->idle_timer, idle_too_long);
    notice_init(c);
    struct sql_core *sc = sql_core_of(core);
    sc->n_connections++;
    list_push_back(&sc->connections, &c->link);
    c->proxies = proxy_list_has_peer(proxies, c->sock) ? proxies : NULL;
    join_strangers(c);
    sock_on_readable(c->sock, wake_conn, c);
}

/* A transaction that is cut off at its COMMIT leaves its client in doubt; most need no longer. */
#define STOP_GRACE_NS UINT64_C(300000000)

bool pgwire_stop_core(struct core *core)
{
    struct sql_core *sc = sql_core_of(core);
    list_each_safe(struct pg_conn, c, &sc->connections, link)
    {
        mono_ns now = env_mono_ns(c->node->env);
        bool is_at_work = c->phase == CONN_READY && (c->task || session_status(c->session) != 'I');
        c->stop_by = c->stop_by ? c->stop_by : now + STOP_GRACE_NS;
        if (c->ending || (is_at_work && now < c->stop_by))
            continue;
        end_for_stop(c);
        if (c->task && c->phase == CONN_STARTUP) {
            drop_stranger(c);
        } else if (c->task) {
            task_cancel(c->task, ERR_ADMIN_SHUTDOWN,
                        "terminating connection due to administrator command");
        } else {
            sock_on_readable(c->sock, NULL, NULL);
            wake_conn(c->sock, c);
        }
    }
    return sc->n_connections == 0;
}
