/* handoff_origin.c: relays a client's messages to the proxy of its session (handoff_int.h), and
 * decides what the client is told if the proxy is lost.
 *
 * The fiber of the connection sends. Each stream has a second fiber that receives, because a proxy
 * also speaks while the client is idle. That fiber writes to the client's socket itself. The
 * connection's output buffer is empty while the session is away.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/metric.h"
#include "base/rpc/rpc_crash.h"
#include "base/rpc/rpc_replaced.h"
#include "base/runtime/wait_event.h"
#include "server/pgwire/handoff_int.h"
#include "server/session/activity.h"

/* A stream is closed once its session has been back for one to two such periods. */
#define IDLE_NS UINT64_C(15000000000)

struct handoff_origin {
    struct pg_conn *conn;
    node_id node;
    struct rpc_stream *stream; /* It is NULL once it is closed. */
    struct task *receiver;
    struct wait_queue changed;
    struct handoff_shared shared;
    struct handoff_choice choice;
    struct kv_commit_ticket ticket;
    uint32_t proxy_pid;
    uint64_t update_count;
    bool is_away;
    bool is_over;     /* The receiver has ended. */
    bool was_used;    /* The session has been away since the receiver last looked. */
    bool has_crashed; /* The session has crashed the proxy's node. */

    /* What the proxy has said since the session left. */
    bool has_news, is_pinned, is_copying, is_within_message;

    /* The current request. */
    struct kv_send_time sent_at;
    bool is_answered, has_output, has_effects, must_confirm, was_canceled;
    uint32_t round_trips;
    struct handoff_commit commit;
    struct buf result; /* What follows `commit` in its message. */
};

/* The client's messages that are sent together. */
struct request {
    const uint8_t *bytes;
    size_t len;
    char last;    /* The type of its last message. */
    bool is_data; /* It consists of CopyData, and gets no answer. */
    bool has_execute;
};

static bool ends_request(char type)
{
    return type == 'Q' || type == 'S' || type == 'F';
}

/* Extends the message that was just read by those that follow it in the input buffer. */
static struct request find_request(const struct pg_conn *c, const uint8_t *first, bool is_copying)
{
    const uint8_t *at = c->in + c->in_at;
    const uint8_t *end = c->in + c->in_len;
    struct request r = {
        .bytes = first, .last = (char)*first, .is_data = is_copying && *first == 'd'};
    while (!ends_request(r.last) && end - at >= MESSAGE_HEAD_BYTES) {
        size_t size = (size_t)load_be32(at + 1) + 1;
        if (size < MESSAGE_HEAD_BYTES || size > (size_t)(end - at) || *at == 'X' ||
            (r.is_data && *at != 'd'))
            break;
        r.last = (char)*at;
        r.has_execute |= r.last == 'E';
        at += size;
    }
    r.len = (size_t)(at - first);
    return r;
}

/* ---- the receiver ---- */

/* Ends the connection without a further word to the client. */
static void hang_up(struct pg_conn *c)
{
    c->session->monitor.ending = SESSION_FAILED;
    c->ending = c->broken = true;
    conn_interrupt(c);
}

/* Returns false if the state is malformed. The proxy's node may have applied its own defaults. */
static bool take_state(struct handoff_origin *o, struct buf_reader *in)
{
    struct session *s = o->conn->session;
    struct session_settings *start = session_settings_ref(s->settings_start);
    bool is_taken = handoff_state_take(s, &o->shared, in);
    s->defaults = start == s->settings_start ? s->defaults : NULL;
    session_settings_unref(start);
    return is_taken;
}

static void take_answer(struct handoff_origin *o, const struct handoff_update *head)
{
    struct session *s = o->conn->session;
    o->is_answered = true;
    o->is_away = !head->is_returned;
    o->is_copying = head->is_copying;
    o->ticket = head->ticket;
    o->round_trips = head->round_trips;
    if (!s->txn.settings && !head->is_copying) {
        handoff_learn_there(s, &o->choice, &head->report);
        o->choice.key = 0;
    }
}

static bool take_update(struct task *task, struct handoff_origin *o, struct buf_reader *in,
                        const struct rpc_in *message)
{
    struct pg_conn *c = o->conn;
    const uint8_t *bytes = buf_take(in, sizeof(struct handoff_update));
    struct handoff_update head;
    struct err ignored;
    if (!bytes)
        return false;
    memcpy(&head, bytes, sizeof head);
    o->has_news = o->has_output = o->is_within_message = true;
    o->commit.has_result = false;
    o->update_count++;
    if (!head.is_partial && !take_state(o, in))
        return false;
    handoff_skip_report(c);
    o->proxy_pid = head.proxy_pid;
    o->is_pinned = head.is_pinned;
    c->skipping = head.is_skipping;
    if (head.asks_reload)
        atomic_store(&c->node->reload_asked, true);
    if ((message->payload_len &&
         sock_write(task, c->sock, message->payload, message->payload_len, &ignored)) ||
        (head.is_last && !head.is_partial)) {
        hang_up(c);
        return false;
    }
    o->is_within_message = head.is_partial;
    if (head.is_answer && !head.is_partial)
        take_answer(o, &head);
    return true;
}

static bool take_commit(struct handoff_origin *o, struct buf_reader *in)
{
    const uint8_t *bytes = buf_take(in, sizeof o->commit);
    if (!bytes)
        return false;
    memcpy(&o->commit, bytes, sizeof o->commit);
    o->commit.tag[sizeof o->commit.tag - 1] = 0;
    o->ticket = o->commit.ticket;
    o->has_effects |= o->commit.has_effects;
    o->must_confirm |= o->commit.needs_confirmation;
    buf_reset(&o->result);
    buf_put(&o->result, in->at, buf_reader_left(in));
    return true;
}

/* Returns false if the stream is of no further use. */
static bool receive_message(struct task *task, struct handoff_origin *o)
{
    enum rpc_recv_result got;
    struct rpc_in message;
    mono_ns until = env_mono_ns(task->env) + IDLE_NS;
    task_deadline_set(task, until, ERR_QUERY_CANCELED, "the stream was idle");
    int rc = rpc_stream_recv(task, o->stream, &got, &message, NULL);
    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    if (rc) {
        bool is_wanted = o->is_away || (o->was_used && !rpc_stream_is_outdated(o->stream));
        o->was_used = false;
        return is_wanted && !task_is_cancelled(task) && env_mono_ns(task->env) >= until;
    }
    if (got != RPC_GOT || !o->is_away)
        return false;
    struct buf_reader in = buf_reader_of(message.msg, message.msg_len);
    uint8_t kind = buf_take_u8(&in);
    o->was_used = true;
    task->tag.recent_ns = 0; /* The receiver serves many requests, and is always quick. */
    return kind == HANDOFF_MESSAGE_UPDATE   ? take_update(task, o, &in, &message)
           : kind == HANDOFF_MESSAGE_COMMIT ? take_commit(o, &in)
                                            : false;
}

static void close_stream(struct task *task, struct handoff_origin *o)
{
    if (o->stream)
        rpc_stream_close(task, o->stream);
    o->stream = NULL;
}

static void end_for_loss(struct handoff_origin *o)
{
    struct pg_conn *c = o->conn;
    if (c->ending)
        return;
    c->ending = true;
    /* The request must not run again, so the origin cannot know whether it has begun a block. */
    if (o->has_crashed) {
        rpc_crash_fail(&c->end_error);
        return;
    }
    err_set(&c->end_error, ERR_CONNECTION_FAILURE,
            "terminating connection because node %u, which was running the session, was lost",
            o->node);
    err_detail(&c->end_error, "That node had the session's temporary objects, advisory locks, "
                              "held cursors, notification channels or running COPY.");
}

static void run_receiver(struct task *task, void *arg)
{
    struct handoff_origin *o = arg;
    while (receive_message(task, o))
        wait_queue_wake_all(&o->changed);
    o->is_over = true;
    o->has_crashed = rpc_crash_has_ended(o->stream);
    wait_queue_wake_all(&o->changed);
    if (!o->is_away) {
        close_stream(task, o);
    } else if (o->is_answered && (o->is_pinned || o->is_copying || o->is_within_message) &&
               !task_is_cancelled(task)) {
        /* No request is under way. The holder of a lock must learn of its loss at once. */
        o->conn->broken |= o->is_within_message;
        end_for_loss(o);
        conn_interrupt(o->conn);
    }
}

/* ---- the stream ---- */

static void stop_receiver(struct task *task, struct handoff_origin *o)
{
    if (o->receiver && !o->is_over)
        task_cancel(o->receiver, ERR_ADMIN_SHUTDOWN, "the stream is being closed");
    if (o->receiver)
        task_join(task, o->receiver);
    o->receiver = NULL;
    close_stream(task, o);
}

void handoff_origin_close(struct task *task, struct pg_conn *c)
{
    struct handoff_origin *o = c->origin;
    if (!o)
        return;
    stop_receiver(task, o);
    c->origin = NULL;
    handoff_shared_done(&o->shared);
    buf_done(&o->result);
    free(o);
}

static void move_text(const char **text, char *out, size_t size)
{
    (void)snprintf(out, size, "%s", *text ? *text : "");
    *text = NULL;
}

static void describe_login(const struct session *s, struct handoff_login *login)
{
    memset(login, 0, sizeof *login);
    login->db_oid = s->db_oid;
    login->role_oid = s->who.login_role_oid;
    login->pid = s->pid;
    login->connected_us = s->connected_us;
    memcpy(login->client_address, s->client_address, sizeof login->client_address);
    login->node = session_origin_node(s);
    login->has_facts = s->login != NULL;
    if (!s->login)
        return;
    login->facts = *s->login;
    move_text(&login->facts.method, login->method, sizeof login->method);
    move_text(&login->facts.tls.version, login->tls_version, sizeof login->tls_version);
    move_text(&login->facts.tls.cipher, login->tls_cipher, sizeof login->tls_cipher);
}

/* Returns the connection's stream to `node`, or NULL if the node cannot be reached. */
static struct handoff_origin *open_stream(struct task *task, struct pg_conn *c, node_id node)
{
    struct handoff_origin *o = c->origin;
    if (o && o->node == node && !o->is_over && !rpc_stream_is_outdated(o->stream))
        return o;
    handoff_origin_close(task, c);
    struct handoff_login login;
    describe_login(c->session, &login);
    struct rpc_call call = {.to = node,
                            .method = HANDOFF_METHOD,
                            .cls = RPC_STATEMENT,
                            .msg = &login,
                            .msg_len = sizeof login};
    struct rpc_stream *stream;
    struct err ignored;
    uint32_t round_trips = task->round_trips;
    if (rpc_stream_open(task, c->node->rpc, &call, &stream, &ignored))
        return NULL;
    task->round_trips = round_trips; /* The request follows without waiting. */
    o = c->origin = mem_zalloc(1, sizeof *o);
    o->conn = c;
    o->node = node;
    o->stream = stream;
    wait_queue_init(&o->changed);
    handoff_shared_init(&o->shared);
    o->receiver = task_spawn_joinable(task->core, TASK_TXN, "origin", run_receiver, o);
    return o;
}

/* Sends a message that is never held up for long, so the send is not canceled. */
static bool send_control(struct task *task, struct handoff_origin *o, const void *msg, size_t len)
{
    struct err ignored;
    task_mask(task);
    int rc = rpc_stream_send(task, o->stream, msg, len, NULL, 0, &ignored);
    task_unmask(task);
    return !rc;
}

/* Hands the session off. Returns false if it stays here. */
static bool move_session(struct task *task, struct pg_conn *c, const struct handoff_choice *choice)
{
    struct session *s = c->session;
    struct handoff_move head;
    struct buf msg = {0};
    struct err ignored;
    session_close_portal(task, s, "");
    session_setting_report(s);
    struct handoff_origin *o =
        conn_flush(task, c, &ignored) ? NULL : open_stream(task, c, choice->node);
    if (!o)
        return false;
    o->is_away = true;
    s->monitor.idle_since_ns = 0;
    o->has_news = o->is_answered = false;
    o->choice = *choice;
    memset(&head, 0, sizeof head);
    head.catalog_version = forward_catalog_version(s->node);
    head.wall_us = env_wall_us(s->node->env);
    head.loaded_us = atomic_load(&s->node->loaded_us);
    head.anchor_group = o->ticket.anchor_group = choice->group;
    buf_put_u8(&msg, HANDOFF_MESSAGE_MOVE);
    buf_put(&msg, &head, sizeof head);
    handoff_state_put(s, &o->shared, HANDOFF_MOVE, &msg);
    if (!send_control(task, o, msg.data, msg.len))
        stop_receiver(task, o);
    buf_done(&msg);
    metric_add(c->core->metrics, METRIC_sql_handoffs, 1);
    return true;
}

/* ---- one request ---- */

/* Returns true if the task was canceled by a request to cancel the statement, and takes it back. */
static bool take_cancel(struct task *task, struct handoff_origin *o)
{
    if (o->conn->ending || task->cancel_code != ERR_QUERY_CANCELED)
        return false;
    task_cancel_clear(task);
    o->was_canceled = true;
    return true;
}

/* The stream is full if a cancel interrupts a send, so the cancel takes another way. */
static bool send_request(struct task *task, struct handoff_origin *o, const struct request *r)
{
    struct err ignored;
    for (size_t at = 0; at < r->len;) {
        size_t len = r->len - at < HANDOFF_INPUT_BYTES ? r->len - at : HANDOFF_INPUT_BYTES;
        uint8_t kind =
            at + len == r->len && !r->is_data ? HANDOFF_MESSAGE_LAST_INPUT : HANDOFF_MESSAGE_INPUT;
        if (o->is_over)
            return false;
        if (!rpc_stream_send(task, o->stream, &kind, 1, r->bytes + at, len, &ignored))
            at += len;
        else if (!take_cancel(task, o))
            return false;
        else if (o->proxy_pid)
            (void)activity_cancel(task, o->conn->node, &(struct activity_end){.pid = o->proxy_pid});
        task_tick(task, TASK_BYTES(len));
    }
    return true;
}

static bool await_answer(struct task *task, struct handoff_origin *o)
{
    static const uint8_t confirm = HANDOFF_MESSAGE_CONFIRM;
    static const uint8_t cancel = HANDOFF_MESSAGE_CANCEL;
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_REMOTE_NODE);
    for (bool goes_on = true; goes_on && !o->is_answered && !o->is_over;) {
        if (o->must_confirm) {
            o->must_confirm = false;
            goes_on = send_control(task, o, &confirm, 1);
        } else if (wait_queue_wait(task, &o->changed, TASK_FOREVER) == PARK_CANCELED) {
            goes_on = take_cancel(task, o);
            /* A job is canceled with its session, but outlives a node that stops. */
            if ((goes_on || !o->conn->node->stopping) && !o->is_answered && !o->is_over)
                goes_on &= send_control(task, o, &cancel, 1);
        }
    }
    wait_event_end(task, outer);
    task->round_trips += o->is_answered ? 1 + o->round_trips : 0;
    return o->is_answered;
}

/* Returns false if the request's answer was lost. */
static bool exchange(struct task *task, struct handoff_origin *o, const struct request *r)
{
    if (r->is_data)
        return send_request(task, o, r);
    o->is_answered = o->has_output = o->has_effects = o->commit.has_result = false;
    o->sent_at = kv_send_time_now(o->conn->node->kv);
    return send_request(task, o, r) && await_answer(task, o);
}

/* ---- the loss of the proxy ---- */

static void report_unknown(struct handoff_origin *o, bool is_committed)
{
    struct pg_conn *c = o->conn;
    if (c->ending) /* The origin has closed the stream, and the message says why. */
        c->end_error.code = ERR_STATEMENT_COMPLETION_UNKNOWN;
    else
        err_set(&c->end_error, ERR_STATEMENT_COMPLETION_UNKNOWN,
                "lost the connection to node %u, which was running the transaction", o->node);
    c->ending = true;
    err_detail(&c->end_error, is_committed ? "A transaction was committed, but its result was lost."
                                           : "The transaction may or may not have been committed.");
}

/* Returns true if the origin has the result that the proxy sent before its commit. */
static bool fetch_result(struct task *task, struct handoff_origin *o)
{
    struct rpc_reply reply;
    if (!o->commit.has_result &&
        forward_fetch_result(task, o->conn->node, o->node, HANDOFF_METHOD_RESULT, &o->ticket.txn,
                             &reply)) {
        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        if (buf_take_u8(&in) == HANDOFF_MESSAGE_COMMIT)
            (void)take_commit(o, &in);
        rpc_reply_done(&reply);
    }
    return o->commit.has_result && o->commit.update_count == o->update_count;
}

static void report_committed(struct task *task, struct handoff_origin *o, const struct request *r)
{
    struct pg_conn *c = o->conn;
    bool has_result = !o->is_copying && (r->last == 'Q' || r->last == 'S') && fetch_result(task, o);
    struct buf_reader in = buf_reader_of(o->result.data, o->result.len);
    size_t output_len = 0;
    const uint8_t *output = buf_take_sized(&in, &output_len);
    if (!has_result || !take_state(o, &in)) {
        report_unknown(o, true);
        return;
    }
    buf_put(&c->out, output, output_len);
    if (*o->commit.tag)
        c->client.ops->complete(&c->client, o->commit.tag);
    c->skipping = false;
    if (o->commit.is_pinned)
        end_for_loss(o);
    if (!c->ending)
        message_ready(c);
}

/* Fails the transaction. Returns true if that has also answered the request. Otherwise the request
 * is handled here, where it starts again or finds its block failed. */
static bool report_aborted(struct task *task, struct handoff_origin *o, const struct request *r)
{
    struct pg_conn *c = o->conn;
    struct session *s = c->session;
    bool is_block = txn_in_block(s);
    struct err err;
    if (o->has_news && is_block)
        handoff_fail_block(s);
    if (!o->has_news || (!o->has_output && (is_block || !s->txn.settings))) {
        if (o->was_canceled)
            task_cancel(task, ERR_QUERY_CANCELED, "canceling statement due to user request");
        return false;
    }
    (void)session_report_loss(&err);
    if (!c->skipping)
        message_error(c, &err, "ERROR");
    session_fail(task, s);
    c->skipping = !ends_request(r->last);
    if (!c->skipping)
        message_ready(c);
    return true;
}

/* Finds out what became of a request (transactions.md, X10 and X11). Returns false if the caller
 * must handle the request on this node. */
static bool recover(struct task *task, struct handoff_origin *o, const struct request *r,
                    bool is_sent)
{
    struct pg_conn *c = o->conn;
    stop_receiver(task, o);
    if (is_sent && !r->is_data && o->is_answered &&
        !o->is_copying) /* It came at the last moment. */
        return true;
    if (!c->ending)
        handoff_avoid(c->session, o->node);
    c->broken |= o->is_within_message;
    bool may_be_committed = is_sent && !c->broken && o->ticket.slot && o->ticket.txn.number;
    enum kv_ticket_outcome outcome =
        may_be_committed ? kv_ticket_resolve(task, c->node->kv, &o->ticket, o->sent_at)
                         : KV_TICKET_ABORTED;
    o->is_away = false;
    if (outcome == KV_TICKET_COMMITTED)
        report_committed(task, o, r);
    else if (outcome == KV_TICKET_UNKNOWN || (is_sent && o->has_effects))
        report_unknown(o, false);
    else if (o->is_pinned || o->is_copying || o->has_crashed || c->broken || c->ending)
        end_for_loss(o);
    else
        return report_aborted(task, o, r);
    return true;
}

/* ---- the client's messages ---- */

/* Reads the next message of a COPY. Returns NULL if the connection ends instead. */
static const uint8_t *read_copy_message(struct task *task, struct handoff_origin *o)
{
    static const uint8_t cancel = HANDOFF_MESSAGE_CANCEL;
    struct pg_conn *c = o->conn;
    struct buf_reader body;
    struct err err;
    bool got = false;
    char type = 0;
    int rc;
    while ((rc = conn_read_message(task, c, &type, &body, &got, &err)) && take_cancel(task, o))
        (void)send_control(task, o, &cancel, 1);
    if (!rc && got && type != 'X')
        return body.at - MESSAGE_HEAD_BYTES;
    if (!c->ending && rc)
        c->end_error = err;
    else if (!c->ending)
        c->broken = true;
    c->ending = true;
    return NULL;
}

static bool relay(struct task *task, struct handoff_origin *o, const uint8_t *first)
{
    struct pg_conn *c = o->conn;
    o->was_canceled = o->has_output = false;
    while (first) {
        struct request r = find_request(c, first, o->is_copying);
        bool is_sent = !o->is_over;
        if (!(is_sent && exchange(task, o, &r)) && !recover(task, o, &r, is_sent))
            return false;
        c->in_at = (size_t)(first + r.len - c->in);
        first = o->is_away && o->is_copying && !c->ending ? read_copy_message(task, o) : NULL;
    }
    return true;
}

/* Returns the text of the statement that a message starts, or NULL. A Parse alone is answered here,
 * except in a block, where it takes locks. */
static const char *find_statement(struct pg_conn *c, char type, struct buf_reader body, size_t *len)
{
    const uint8_t *first = body.at - MESSAGE_HEAD_BYTES;
    const char *text = take_text(&body);
    text = type == 'Q' ? text : take_text(&body);
    *len = strlen(text);
    if (type == 'B')
        return handoff_prepared_text(c->session, text, len);
    return type == 'Q' || txn_in_block(c->session) || find_request(c, first, false).has_execute
               ? text
               : NULL;
}

static bool start_handoff(struct task *task, struct pg_conn *c, char type,
                          const struct buf_reader *body)
{
    size_t len;
    if ((type != 'Q' && type != 'P' && type != 'B') || !handoff_is_possible(c->session) ||
        c->skipping || c->replication.is_enabled || c->stop_by)
        return false;
    const char *text = find_statement(c, type, *body, &len);
    if (!text)
        return false;
    c->choice = handoff_choose(task, c->session, text, len);
    if (!c->choice.node)
        return false;
    bool is_moved = !c->ending && move_session(task, c, &c->choice);
    c->choice.key = 0;
    return is_moved;
}

bool handoff_is_away(const struct pg_conn *c)
{
    return c->origin && c->origin->is_away;
}

bool handoff_origin_relay(struct task *task, struct pg_conn *c, char type,
                          const struct buf_reader *body)
{
    struct session *s = c->session;
    if (type == 'X' || (!handoff_is_away(c) && !start_handoff(task, c, type, body)))
        return false;
    s->task = task;
    s->activity = SESSION_ACTIVE;
    s->statement_us = s->activity_us = env_wall_us(c->node->env);
    s->monitor.is_forwarded = true;
    bool is_handled = relay(task, c->origin, body->at - MESSAGE_HEAD_BYTES);
    s->monitor.is_forwarded = false;
    s->activity = SESSION_IDLE;
    s->deadline = 0;
    s->task = NULL;
    if (is_handled && !c->ending)
        task_cancel_clear(task);
    return is_handled;
}

void handoff_origin_observe(struct task *task, struct pg_conn *c, char type)
{
    c->choice.statement_count += type == 'Q' || type == 'E';
    c->choice.round_trip_count += task->round_trips;
    if (c->session->txn.settings)
        return;
    handoff_learn_here(c->session, &c->choice);
    c->choice.key = 0;
}
