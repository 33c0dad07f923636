/* handoff_proxy.c: runs the sessions that other nodes have handed to this one (handoff_int.h).
 *
 * A proxy has three fibers. The handler of its stream only receives, so that it always sees a
 * cancel. The worker is the fiber of the connection. The sender empties the outbox, into which the
 * worker and the timer for notices put their messages.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/wait_event.h"
#include "server/catalog/node_catalog.h"
#include "server/notify/notify.h"
#include "server/pgwire/handoff_int.h"
#include "server/session/activity.h"
#include "server/session/session_admission.h"
#include "storage/tablet/store_link.h"

/* The limit of proxies is divided among the node's cores. */
enum { PROXIES_MAX = 2048, INPUT_BYTES_MAX = 1024 * 1024 };

struct outgoing {
    struct list_node link;
    struct buf msg, payload;
};

struct handoff_proxy {
    struct pg_conn *conn; /* It is NULL once the worker has closed it. */
    struct session_forward forward;
    struct session_handoff hooks;
    struct kv_commit_guard guard;
    struct handoff_shared shared;
    struct handoff_login login;
    struct rpc_stream *stream;
    struct task *receiver, *worker, *sender;
    struct wait_queue changed; /* Each fiber waits here for the others. */
    bool is_disconnected;

    struct buf move, input;
    size_t input_at;
    struct list outbox;
    size_t outbox_bytes;
    uint64_t update_count;
    struct handoff_result result; /* The last result that was sent ahead of a commit. */

    struct kv_commit_ticket ticket;
    mono_ns ticket_issued_ns;
    bool origin_has_ticket;
    bool is_id_unused; /* No transaction has taken the ticket's ID yet. */

    /* The current request. */
    bool owes_answer, is_reading, was_canceled;
    bool has_effects, has_announced, has_written;
    bool has_sent_result; /* An UPDATE would now make the origin discard that result. */
    uint32_t round_trips;
};

/* ---- output ---- */

static struct outgoing *start_message(enum handoff_message kind, const void *head, size_t size)
{
    struct outgoing *out = mem_zalloc(1, sizeof *out);
    buf_put_u8(&out->msg, (uint8_t)kind);
    buf_put(&out->msg, head, size);
    return out;
}

static void post_message(struct handoff_proxy *p, struct outgoing *take_out)
{
    p->outbox_bytes += take_out->msg.len + take_out->payload.len;
    list_push_back(&p->outbox, &take_out->link);
    wait_queue_wake_all(&p->changed);
}

static void disconnect(struct handoff_proxy *p)
{
    p->is_disconnected = true;
    p->hooks.is_orphaned = !p->was_canceled;
    if (p->conn) {
        p->conn->broken = p->conn->ending = p->conn->session->terminate = true;
        task_cancel(p->worker, ERR_ADMIN_SHUTDOWN, "the node of the session has disconnected");
    }
    wait_queue_wake_all(&p->changed);
}

static void run_sender(struct task *task, void *arg)
{
    struct handoff_proxy *p = arg;
    struct err ignored;
    while (p->conn || !list_is_empty(&p->outbox)) {
        struct list_node *first = list_pop_front(&p->outbox);
        if (!first) {
            wait_queue_wait_always(task, &p->changed);
            continue;
        }
        struct outgoing *out = container_of(first, struct outgoing, link);
        if (!p->is_disconnected && rpc_stream_send(task, p->stream, out->msg.data, out->msg.len,
                                                   out->payload.data, out->payload.len, &ignored))
            disconnect(p);
        p->outbox_bytes -= out->msg.len + out->payload.len;
        buf_done(&out->msg);
        buf_done(&out->payload);
        free(out);
        wait_queue_wake_all(&p->changed);
    }
    task_cancel(p->receiver, ERR_ADMIN_SHUTDOWN, "the proxy session has ended");
}

static int await_room(struct task *task, struct handoff_proxy *p, struct err *err)
{
    while (p->outbox_bytes > HANDOFF_OUTPUT_BYTES && !p->is_disconnected)
        if (wait_queue_wait(task, &p->changed, TASK_FOREVER) == PARK_CANCELED)
            return task_cancel_error(task, err);
    return p->is_disconnected ? err_set(err, ERR_CONNECTION_FAILURE, "connection to client lost")
                              : 0;
}

static struct handoff_update describe_session(const struct handoff_proxy *p)
{
    struct handoff_update head;
    memset(&head, 0, sizeof head);
    head.is_pinned = handoff_is_pinned(p->conn->session);
    head.is_skipping = p->conn->skipping;
    head.proxy_pid = p->hooks.own_pid;
    return head;
}

/* A cancel must not cut a message short. A connection that ends cannot wait for its client, who may
 * never read again, so it breaks the stream. */
static void await_room_within_message(struct task *task, struct handoff_proxy *p)
{
    while (p->outbox_bytes > HANDOFF_OUTPUT_BYTES && !p->conn->ending)
        wait_queue_wait_always(task, &p->changed);
    if (p->outbox_bytes > HANDOFF_OUTPUT_BYTES)
        disconnect(p);
}

/* Sends the output up to offset `end`. It waits between the pieces of a long output, unless `task`
 * is NULL. */
static void send_update(struct task *task, struct handoff_proxy *p, struct handoff_update *head,
                        size_t end)
{
    struct pg_conn *c = p->conn;
    head->asks_reload = p->hooks.asks_reload;
    p->hooks.asks_reload = false;
    for (size_t at = c->out_sent, len; !p->is_disconnected; at += len) {
        head->is_partial = end - at > HANDOFF_OUTPUT_BYTES;
        len = head->is_partial ? HANDOFF_OUTPUT_BYTES : end - at;
        struct outgoing *out = start_message(HANDOFF_MESSAGE_UPDATE, head, sizeof *head);
        if (len)
            buf_put(&out->payload, c->out.data + at, len);
        if (!head->is_partial)
            handoff_state_put(c->session, &p->shared,
                              head->is_returned ? HANDOFF_MOVE : HANDOFF_MIRROR, &out->msg);
        post_message(p, out);
        p->update_count++;
        if (!head->is_partial)
            return;
        if (task)
            await_room_within_message(task, p);
    }
}

static void send_all(struct task *task, struct handoff_proxy *p, struct handoff_update *head)
{
    p->conn->is_writing = true;
    send_update(task, p, head, p->conn->out.len);
    p->conn->is_writing = false;
    conn_drop_output(p->conn);
}

int handoff_proxy_flush(struct task *task, struct handoff_proxy *p, struct err *err)
{
    if (p->conn->out.len < FLUSH_BYTES)
        return 0;
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_CLIENT_WRITE);
    int rc = await_room(task, p, err);
    struct handoff_update head = describe_session(p);
    if (!rc)
        send_all(task, p, &head);
    wait_event_end(task, outer);
    return rc;
}

void handoff_proxy_send_early(struct handoff_proxy *p, size_t end)
{
    struct handoff_update head = describe_session(p);
    if (p->has_sent_result || p->outbox_bytes > HANDOFF_OUTPUT_BYTES)
        return;
    send_update(NULL, p, &head, end);
    p->conn->out_sent = end;
}

/* ---- tickets ---- */

static void issue_ticket(struct handoff_proxy *p, struct kv_txn_id txn)
{
    p->ticket.txn = txn;
    p->ticket.slot = kv_slot_renew(p->conn->node->kv, p->ticket.slot);
    p->ticket_issued_ns = env_mono_ns(p->conn->node->env);
}

/* Issues a ticket for the commit that the next request is most likely to make. */
static void predict_ticket(struct handoff_proxy *p)
{
    const struct kv_txn *txn = p->conn->session->txn.kv;
    struct kv_usage usage = {0};
    if (txn)
        kv_txn_usage(txn, &usage);
    issue_ticket(p, txn ? kv_txn_id_of(txn) : kv_txn_reserve_id(p->conn->node->kv));
    p->ticket.anchor_group = usage.n_groups ? usage.groups[0] : p->ticket.anchor_group;
    p->is_id_unused = !txn;
    p->origin_has_ticket = true; /* It has by the time that it sends another request. */
}

static void guard_transaction(struct session_handoff *hooks, struct kv_txn *txn)
{
    struct handoff_proxy *p = container_of(hooks, struct handoff_proxy, hooks);
    struct kv_txn_id id = p->is_id_unused ? p->ticket.txn : kv_txn_reserve_id(p->conn->node->kv);
    p->is_id_unused = false;
    kv_txn_adopt_id(txn, &id);
    kv_txn_set_guard(txn, &p->guard);
}

/* Sends a COMMIT, with the request's result unless `tag` is NULL, and awaits any confirmation. */
static int send_commit(struct task *task, struct handoff_proxy *p, const char *tag, struct err *err)
{
    struct pg_conn *c = p->conn;
    struct handoff_commit head;
    memset(&head, 0, sizeof head);
    head.ticket = p->ticket;
    head.needs_confirmation = !p->origin_has_ticket;
    head.update_count = p->update_count;
    head.has_effects = p->has_effects;
    head.is_pinned = handoff_is_pinned(c->session);
    head.has_result = p->has_sent_result = tag && c->out.len <= HANDOFF_OUTPUT_BYTES;
    (void)snprintf(head.tag, sizeof head.tag, "%s", tag ? tag : "");
    struct outgoing *out = start_message(HANDOFF_MESSAGE_COMMIT, &head, sizeof head);
    if (head.has_result) {
        buf_put_sized(&out->msg, buf_text(&c->out) + c->out_sent, c->out.len - c->out_sent);
        handoff_state_put(c->session, &p->shared, HANDOFF_AFTER_COMMIT, &out->msg);
        p->result.txn = p->ticket.txn;
        buf_reset(&p->result.message);
        buf_put(&p->result.message, out->msg.data, out->msg.len);
    }
    post_message(p, out);
    /* The wait cannot be canceled, or a late CONFIRM could be taken for a later ticket's. */
    while (!p->origin_has_ticket && !c->ending)
        wait_queue_wait_always(task, &p->changed);
    task->round_trips += head.needs_confirmation;
    p->has_effects = true;
    if (task_check(task, err))
        return err->code;
    return p->is_disconnected || !p->origin_has_ticket
               ? err_set(err, ERR_CONNECTION_FAILURE, "connection to client lost")
               : 0;
}

/* Lets a commit start once the origin is able to look up its outcome (transactions.md, X3). */
static int confirm_commit(struct task *task, struct kv_commit_guard *guard,
                          struct kv_commit_ticket *wanted, struct err *err)
{
    static const struct kv_commit_ticket none;
    struct handoff_proxy *p = container_of(guard, struct handoff_proxy, guard);
    const struct session *s = p->conn->session;
    /* After DDL, only this node could tell that all others have the new catalog. */
    const char *tag = catalog_overlay_empty(s->txn.overlay) ? p->hooks.last_tag : NULL;
    for (bool is_sent = false;; is_sent = true) {
        bool is_fresh = env_mono_ns(s->node->env) - p->ticket_issued_ns < FORWARD_TICKET_LIFE_NS;
        if (!kv_ticket_covers(s->node->kv, p->origin_has_ticket && is_fresh ? &p->ticket : &none,
                              wanted)) {
            issue_ticket(p, wanted->txn);
            p->ticket.anchor_group = wanted->anchor_group;
            p->origin_has_ticket = false;
        } else if (is_sent) {
            break;
        }
        if (send_commit(task, p, tag, err))
            return err->code;
    }
    wanted->slot = p->ticket.slot;
    p->has_written = true;
    return 0;
}

static int announce_effect(struct task *task, struct session_handoff *hooks, struct err *err)
{
    struct handoff_proxy *p = container_of(hooks, struct handoff_proxy, hooks);
    if (p->has_announced)
        return 0;
    p->has_announced = p->has_effects = true;
    p->origin_has_ticket = p->is_id_unused = false;
    p->ticket.txn = (struct kv_txn_id){0};
    return send_commit(task, p, NULL, err);
}

/* ---- requests ---- */

static void send_answer(struct task *task, struct handoff_proxy *p)
{
    const struct session *s = p->conn->session;
    struct handoff_update head = describe_session(p);
    predict_ticket(p);
    head.is_answer = true;
    head.is_copying = p->is_reading;
    head.is_returned =
        !p->is_reading && !s->txn.settings && !head.is_pinned && !handoff_is_heavy(s);
    head.round_trips = p->round_trips;
    head.ticket = p->ticket;
    head.report = (struct handoff_report){p->forward.usage, p->has_written, head.is_pinned};
    p->hooks.is_present = !head.is_returned;
    p->owes_answer = p->has_sent_result = p->has_effects = p->has_announced = p->has_written =
        false;
    p->round_trips = p->forward.usage.n_groups = 0;
    send_all(task, p, &head);
}

/* Sends what the origin must have before the proxy waits for it. Returns false if there is nothing.
 */
static bool send_rest(struct task *task, struct handoff_proxy *p)
{
    struct handoff_update head = describe_session(p);
    if (p->owes_answer)
        send_answer(task, p);
    else if (p->conn->out.len > p->conn->out_sent)
        send_all(task, p, &head);
    else
        return false;
    return true;
}

int handoff_proxy_read(struct task *task, struct handoff_proxy *p, void *out, size_t len,
                       size_t *got, struct err *err)
{
    int rc = 0;
    p->is_reading = true;
    while (!rc && !p->input.len && !p->is_disconnected)
        if (!send_rest(task, p) &&
            wait_queue_wait(task, &p->changed, TASK_FOREVER) == PARK_CANCELED)
            rc = task_cancel_error(task, err);
    p->is_reading = false;
    if (rc)
        return rc;
    *got = p->input.len - p->input_at < len ? p->input.len - p->input_at : len;
    if (*got)
        memcpy(out, p->input.data + p->input_at, *got);
    p->input_at += *got;
    if (p->input_at == p->input.len) {
        p->input.len = p->input_at = 0;
        if (p->input.cap > FLUSH_BYTES)
            buf_done(&p->input);
        wait_queue_wake_all(&p->changed);
    }
    return 0;
}

void handoff_proxy_count(struct handoff_proxy *p, uint32_t round_trips)
{
    p->round_trips += round_trips;
}

void handoff_proxy_wake(struct handoff_proxy *p)
{
    wait_queue_wake_all(&p->changed);
}

void handoff_skip_report(struct pg_conn *c)
{
    size_t len = c->out.len;
    bool reported_recovery = c->session->reported_recovery;
    session_setting_report(c->session);
    c->session->reported_recovery = reported_recovery;
    c->out.len = len;
}

static uint64_t origin_round_trip_us(const struct handoff_proxy *p)
{
    return store_round_trip_us(p->conn->node->store, activity_pid_node(p->login.pid));
}

/* The origin read its clock up to a round trip ago. Clocks that may agree are taken to agree, or
 * clock_timestamp() could be earlier than in a transaction for which the session has waited. */
static int64_t estimate_clock_offset_us(const struct handoff_proxy *p, uint64_t origin_wall_us)
{
    int64_t least = (int64_t)(origin_wall_us - env_wall_us(p->conn->node->env));
    int64_t most = least + (int64_t)origin_round_trip_us(p);
    return least > 0 ? least : most < 0 ? most : 0;
}

/* Returns false if the session cannot run here. */
static bool take_session(struct task *task, struct handoff_proxy *p)
{
    struct session *s = p->conn->session;
    struct buf_reader in = buf_reader_of(p->move.data, p->move.len);
    const uint8_t *bytes = buf_take(&in, sizeof(struct handoff_move));
    struct handoff_move head;
    struct err ignored;
    if (!bytes || p->conn->stop_by || !atomic_load(&s->node->accepting) ||
        !handoff_state_take(s, &p->shared, &in))
        return false;
    memcpy(&head, bytes, sizeof head);
    buf_done(&p->move);
    s->defaults = s->node->defaults; /* The origin's node provides the defaults. */
    p->forward.clock_offset_us = estimate_clock_offset_us(p, head.wall_us);
    p->hooks.node.loaded_us = head.loaded_us;
    p->hooks.is_present = true;
    s->deadline = 0;
    s->activity = SESSION_IDLE;
    p->ticket.anchor_group = head.anchor_group;
    p->conn->idle_since = env_mono_ns(s->node->env); /* The request may still be on its way. */
    intmap_put(&s->sql_core->by_pid, s->pid, s);     /* The defense of memory looks it up there. */
    handoff_skip_report(p->conn);
    return forward_has_catalog(s->node, head.catalog_version) ||
           !node_catalog_load(task, s->node, &ignored);
}

/* Waits for input. The proxy enforces the idle timeouts, because a block can change them. The round
 * trip to the origin does not count against the client. */
static void await_request(struct task *task, struct handoff_proxy *p)
{
    struct pg_conn *c = p->conn;
    int64_t ms = p->hooks.is_present ? conn_idle_timeout_ms(c) : 0;
    mono_ns until =
        ms > 0 ? c->idle_since + ((uint64_t)ms * 1000000) + (origin_round_trip_us(p) * 1000)
               : TASK_FOREVER;
    task_cancel_clear(task);
    if (wait_queue_wait(task, &p->changed, until) == PARK_TIMEOUT && !p->input.len)
        conn_end_for_idleness(c);
}

/* A node that stops says nothing, so that the origin carries on as after a crash. */
static void close_proxy(struct task *task, struct handoff_proxy *p, const struct err *reason)
{
    struct pg_conn *c = p->conn;
    if (reason && p->hooks.is_present && !c->stop_by && !p->is_disconnected) {
        struct handoff_update head = describe_session(p);
        head.is_last = true;
        message_error(c, reason, "FATAL");
        send_all(task, p, &head);
    }
    c->broken = true;
    c->session->monitor.ending = SESSION_CLOSED;
    forward_slot_retire(c->session->sql_core, p->ticket.slot, task->core->now);
    handoff_result_keep(c->session->sql_core, &p->result);
    handoff_shared_done(&p->shared);
    intmap_remove(&c->session->sql_core->by_pid, p->hooks.own_pid);
    atomic_fetch_add(&c->node->n_sessions, 1);
    p->conn = NULL;
    conn_close(task, c);
    wait_queue_wake_all(&p->changed);
}

static void run_worker(struct task *task, void *arg)
{
    struct handoff_proxy *p = arg;
    struct pg_conn *c = p->conn;
    struct err err;
    bool is_over = false;
    int rc = 0;
    while (!rc && !is_over && !c->ending) {
        if (p->move.len) {
            is_over = !take_session(task, p);
        } else if (p->input.len) {
            rc = conn_serve_input(task, c, &is_over, &err);
            c->idle_since = env_mono_ns(c->node->env);
        } else if (notify_is_waiting(c->session) && p->outbox_bytes <= HANDOFF_OUTPUT_BYTES) {
            message_notifications(c);
            (void)send_rest(task, p);
        } else if (!send_rest(task, p)) {
            await_request(task, p);
        }
    }
    close_proxy(task, p, rc ? &err : is_over ? NULL : &c->end_error);
}

/* ---- the stream ---- */

/* Returns false if the message violates the protocol. */
static bool take_message(struct handoff_proxy *p, const struct rpc_in *in)
{
    uint8_t kind = in->msg_len ? in->msg[0] : 0;
    if (kind == HANDOFF_MESSAGE_MOVE && !p->hooks.is_present && !p->move.len) {
        buf_put(&p->move, in->msg + 1, in->msg_len - 1);
    } else if (kind == HANDOFF_MESSAGE_INPUT || kind == HANDOFF_MESSAGE_LAST_INPUT) {
        p->result.txn.number = 0; /* The origin has the last answer. */
        p->was_canceled = false;
        buf_put(&p->input, in->payload, in->payload_len);
        p->owes_answer |= kind == HANDOFF_MESSAGE_LAST_INPUT;
    } else if (kind == HANDOFF_MESSAGE_CONFIRM) {
        p->origin_has_ticket = true;
    } else if (kind != HANDOFF_MESSAGE_CANCEL) {
        return false;
    } else if (p->conn && (p->owes_answer || p->conn->session->activity == SESSION_ACTIVE)) {
        p->was_canceled = true;
        task_cancel(p->worker, ERR_QUERY_CANCELED, "canceling statement due to user request");
    }
    wait_queue_wake_all(&p->changed);
    return true;
}

static void receive_messages(struct task *task, struct handoff_proxy *p)
{
    for (bool goes_on = true; goes_on && !p->is_disconnected;) {
        enum rpc_recv_result got;
        struct rpc_in in;
        if (p->input.len > INPUT_BYTES_MAX)
            goes_on = wait_queue_wait(task, &p->changed, TASK_FOREVER) != PARK_CANCELED;
        else
            goes_on = !rpc_stream_recv(task, p->stream, &got, &in, NULL) && got == RPC_GOT &&
                      take_message(p, &in);
        task->tag.recent_ns = 0; /* The receiver serves many requests, and is always quick. */
    }
    disconnect(p);
    task_cancel(p->sender, ERR_ADMIN_SHUTDOWN, "the node of the session has disconnected");
}

static int open_session(struct task *task, struct handoff_proxy *p, struct err *err)
{
    struct pg_conn *c = p->conn;
    struct handoff_login *login = &p->login;
    uint64_t number;
    struct catalog *catalog = node_catalog_get(c->node->catalog, &number);
    const struct cat_object *role = catalog_find(catalog, login->role_oid);
    const struct cat_object *db = catalog_find(catalog, login->db_oid);
    struct session_start start = {.client = &c->client,
                                  .user = role ? role->name : "",
                                  .database = db ? db->name : "",
                                  .client_address = ""}; /* It is not counted as a new client. */
    int rc = session_create(task, c->node, &start, &c->session, err);
    catalog_unref(catalog);
    if (rc)
        return rc;
    struct session *s = c->session;
    if (s->db_oid != login->db_oid || s->who.login_role_oid != login->role_oid)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the role or the database was replaced");
    p->ticket.slot = forward_slot_take(s->sql_core, task->core->now);
    if (!p->ticket.slot)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "this node accepts no more proxy sessions");
    /* A proxy is not a connection, so it does not count toward max_connections. */
    atomic_fetch_sub(&c->node->n_sessions, 1);
    p->hooks.own_pid = s->pid;
    memcpy(s->client_address, login->client_address, sizeof s->client_address);
    s->pid = s->kv_client.process = login->pid;
    s->connected_us = login->connected_us;
    login->facts.method = login->method;
    login->facts.tls.version = login->tls_version;
    login->facts.tls.cipher = login->tls_cipher;
    s->login = login->has_facts ? &login->facts : NULL;
    s->forward = &p->forward;
    conn_drop_output(c);
    return 0;
}

static void run_proxy(struct task *task, struct handoff_proxy *p)
{
    struct task_tag tag = p->conn->session->share->tag;
    p->forward.handoff = &p->hooks;
    p->hooks.node = p->login.node;
    p->hooks.begin = guard_transaction;
    p->hooks.announce = announce_effect;
    p->guard.confirm = confirm_commit;
    p->receiver = task;
    p->conn->proxy = p;
    handoff_shared_init(&p->shared);
    list_init(&p->outbox);
    wait_queue_init(&p->changed);
    p->worker = p->conn->task =
        task_spawn_tagged(task->core, TASK_TXN, "proxy", run_worker, p, tag);
    p->worker->joinable = true;
    p->worker->caller = task->caller;
    p->sender = task_spawn_joinable(task->core, TASK_TXN, "proxy sender", run_sender, p);
    receive_messages(task, p);
    task_join(task, p->worker);
    task_join(task, p->sender);
    buf_done(&p->move);
    buf_done(&p->input);
}

static int serve_stream(struct task *task, void *ctx, const struct rpc_in *in,
                        struct rpc_stream *stream, struct err *err)
{
    struct sql_node *node = ctx;
    if (in->msg_len != sizeof(struct handoff_login))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a proxy session");
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "this node accepts no more proxy sessions");
    uint32_t *count = handoff_proxy_count_of(sql_core_of(task->core));
    if (*count >= PROXIES_MAX / node->runtime->core_count)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "this node accepts no more proxy sessions");
    struct handoff_proxy *p = mem_zalloc(1, sizeof *p);
    memcpy(&p->login, in->msg, sizeof p->login);
    p->stream = stream;
    p->conn = conn_create(task->core, node, NULL);
    p->conn->phase = CONN_READY;
    p->conn->task = task;
    int rc = open_session(task, p, err);
    if (rc) {
        conn_close(task, p->conn);
    } else {
        ++*count;
        run_proxy(task, p);
        --*count;
    }
    free(p);
    return rc;
}

/* A call reaches the same core as the stream of the caller's core did. */
static int serve_result(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct sql_core *core = sql_core_of(task->core);
    struct kv_txn_id txn = {0};
    if (in->msg_len == sizeof txn)
        memcpy(&txn, in->msg, sizeof txn);
    const struct handoff_result *result = handoff_result_find(core, &txn);
    list_each(struct pg_conn, c, &core->connections, link)
    {
        if (c->proxy && memcmp(&c->proxy->result.txn, &txn, sizeof txn) == 0)
            result = result ? result : &c->proxy->result;
    }
    if (!result || !txn.number || !out)
        return err_set(err, ERR_NO_DATA, "the result of the transaction is no longer available");
    buf_put(&out->msg, result->message.data, result->message.len);
    return 0;
}

void pgwire_serve_handoffs(struct sql_node *node)
{
    rpc_handle(node->rpc, HANDOFF_METHOD_RESULT, "handoff_result", serve_result, NULL);
    rpc_handle_stream(node->rpc, HANDOFF_METHOD, "handoff", serve_stream, node);
}
