/* forward_proxy.c: runs the statements of other nodes' sessions.
 *
 * A proxy is a session without a connection, and an ordinary gateway of its transactions. The
 * fiber of its RPC stream only receives, and each statement runs in a worker fiber, which only
 * sends. The statement's output is kept until it is complete, so the origin can always run the
 * statement again after a rollback.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/err_text.h"
#include "base/mem.h"
#include "server/builtin/host.h"
#include "server/catalog/node_catalog.h"
#include "server/sequence/sequence.h"
#include "server/session/activity.h"
#include "server/session/session_admission.h"
#include "server/statement/forward_int.h"
#include "server/statement/statement_int.h"
#include "storage/kv_savepoint.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"
#include "types/type/collator.h"

enum { PROXIES_MAX = 256, CLOSED_PROXIES_MAX = 64, RETIRED_SLOTS_MAX = 4096 };
/* A ticket expires long before the record of its abort does (transactions.md, X5). */
#define TICKET_LIFE_NS (120 * FORWARD_SECOND)
/* The slot of a closed proxy is not reused while its origin may still look up an outcome. */
#define SLOT_REST_NS (120 * FORWARD_SECOND)
#define LOAD_SAMPLE_NS (FORWARD_SECOND / 4)

struct retired_slot {
    uint64_t slot;
    mono_ns since;
};

struct proxy {
    struct session_client client;
    struct session_forward state;
    struct kv_commit_guard guard;
    struct list_node link;
    struct sql_node *node;
    struct forward_core *core;
    struct session *s;
    struct rpc_stream *stream;
    struct task *receiver, *worker;
    bool is_running; /* The worker has not finished its statement yet. */
    bool is_closing;
    mono_ns idle_since;

    struct kv_commit_ticket ticket;
    mono_ns ticket_issued_ns;
    bool origin_has_ticket;

    /* The current statement. */
    struct buf request, output;
    struct forward_result result;
    struct buf result_message;
    struct kv_txn_id committing; /* The transaction that result_message belongs to, or zeros. */
    bool is_returned;            /* It fails with FORWARD_RETURNED. */
    bool has_sent_result;
    struct err error;
};

static struct proxy *proxy_of(struct session_client *client)
{
    return container_of(client, struct proxy, client);
}

/* ---- the proxy's client ---- */

static size_t output_limit(void)
{
    return (size_t)OPTIMIZATION(run_at_leader_bytes);
}

static int check_output(struct task *task, struct session_client *client, struct err *err)
{
    struct proxy *p = proxy_of(client);
    return p->output.len > output_limit() ? session_require_origin(p->s, err) : 0;
}

static void keep_description(struct session_client *client, const struct result_shape *shape)
{
    forward_put_description(&proxy_of(client)->output, shape);
}

static int keep_rows(struct task *task, struct session_client *client, const struct type_env *env,
                     const struct result_shape *shape, struct batch *batch, struct err *err)
{
    if (forward_put_rows(&proxy_of(client)->output, output_limit(), env, shape, batch, err))
        return err->code;
    task_tick(task, (batch_count(batch) * (shape->n + 1) / 4) + 1);
    return check_output(task, client, err);
}

static void keep_message(struct session_client *client, const struct err *err, const char *severity)
{
    struct proxy *p = proxy_of(client);
    if (strcmp(severity, "ERROR") == 0)
        p->error = *err;
    else if (p->s && !check_output(p->worker, client, NULL))
        forward_put_notice(&p->output, err, severity);
}

/* The last tag is needed before the commit, so it comes from forward_proxy_set_tag instead. */
static void keep_tag(struct session_client *client, const char *tag)
{
    struct proxy *p = proxy_of(client);
    if (p->s->txn.has_next_statement)
        forward_put_tag(&p->output, tag);
}

static void ignore_parameter(struct session_client *client, const char *name, const char *value)
{
}

static void refuse_empty(struct session_client *client)
{
    (void)session_require_origin(proxy_of(client)->s, NULL);
}

static uint64_t mark_output(struct session_client *client)
{
    return proxy_of(client)->output.len;
}

static bool rewind_output(struct session_client *client, uint64_t mark)
{
    struct proxy *p = proxy_of(client);
    if (mark < p->output.len)
        p->output.len = mark;
    p->has_sent_result = false;
    p->committing = (struct kv_txn_id){0};
    return !session_must_return(p->s);
}

static void close_after_statement(struct session_client *client)
{
    proxy_of(client)->is_closing = true;
}

static const struct session_client_ops proxy_ops = {.describe = keep_description,
                                                    .rows = keep_rows,
                                                    .complete = keep_tag,
                                                    .empty = refuse_empty,
                                                    .error = keep_message,
                                                    .parameter = ignore_parameter,
                                                    .mark = mark_output,
                                                    .rewind = rewind_output,
                                                    .drain = check_output,
                                                    .terminate = close_after_statement};

/* ---- the commit ---- */

static int send_result(struct task *task, struct proxy *p, struct err *err)
{
    struct buf *msg = &p->result_message;
    p->result.usage = p->state.usage;
    p->result.uuid_ticks = *host_uuid_ticks(p->s);

    buf_reset(msg);
    buf_put_u8(msg, FORWARD_RESULT);
    buf_put(msg, &p->result, sizeof p->result);
    sequence_currvals_put(p->s, msg);
    int rc =
        rpc_stream_send(task, p->stream, msg->data, msg->len, p->output.data, p->output.len, err);
    p->has_sent_result = !rc;
    return rc;
}

static void issue_ticket(struct proxy *p, struct kv_txn_id txn)
{
    p->ticket.txn = txn;
    p->ticket.slot = kv_slot_renew(p->node->kv, p->ticket.slot);
    p->ticket_issued_ns = env_mono_ns(p->node->env);
    p->origin_has_ticket = false;
}

static bool is_ticket_valid(const struct proxy *p, const struct kv_commit_ticket *wanted)
{
    static const struct kv_commit_ticket none;
    bool is_fresh = env_mono_ns(p->node->env) - p->ticket_issued_ns < TICKET_LIFE_NS;
    return kv_ticket_covers(p->node->kv, p->origin_has_ticket && is_fresh ? &p->ticket : &none,
                            wanted);
}

/* Lets a commit start once the origin is able to look up its outcome (transactions.md, X3). */
static int confirm_commit(struct task *task, struct kv_commit_guard *guard,
                          struct kv_commit_ticket *wanted, struct err *err)
{
    struct proxy *p = container_of(guard, struct proxy, guard);
    if (send_result(task, p, err))
        return err->code;

    while (!is_ticket_valid(p, wanted)) {
        uint8_t msg[1 + sizeof p->ticket] = {FORWARD_TICKET};
        issue_ticket(p, wanted->txn);
        p->ticket.anchor_group = wanted->anchor_group;
        memcpy(msg + 1, &p->ticket, sizeof p->ticket);
        if (rpc_stream_send(task, p->stream, msg, sizeof msg, NULL, 0, err))
            return err->code;
        while (!p->origin_has_ticket)
            if (task_park(task, TASK_FOREVER) == PARK_CANCELED)
                return task_cancel_error(task, err);
    }

    wanted->slot = p->ticket.slot;
    p->committing = wanted->txn;
    return task_check(task, err);
}

void forward_proxy_set_tag(struct session *s, const char *tag)
{
    struct proxy *p = proxy_of(s->client);
    (void)snprintf(p->result.tag, sizeof p->result.tag, "%s", tag);
}

int forward_proxy_before_commit(struct task *task, struct session *s, struct err *err)
{
    struct proxy *p = proxy_of(s->client);
    if (session_must_return(s) || check_output(task, s->client, NULL))
        return session_require_origin(s, err);
    if (!s->txn.kv)
        return 0;

    /* A forced return must not skip sequence values or repeat a wait for a lock. */
    if (OPTIMIZATION(run_at_leader_returned) && !sequence_call_count(s) &&
        !kv_txn_has_waited(s->txn.kv)) {
        p->is_returned = true;
        return err_set(err, ERR_QUERY_CANCELED, "a return of the statement was forced");
    }

    kv_txn_set_guard(s->txn.kv, &p->guard);
    return 0;
}

/* ---- one statement ---- */

static bool is_saturated(struct proxy *p, const struct core *core)
{
    struct forward_core *fc = p->core;
    uint64_t elapsed_ns = core->now - fc->sampled_ns;
    if (elapsed_ns >= LOAD_SAMPLE_NS) {
        uint64_t busy_ns = core->stats.busy_ns - fc->sampled_busy_ns;
        fc->is_saturated =
            busy_ns > elapsed_ns / 100 * (uint64_t)OPTIMIZATION(run_at_leader_busy_percent);
        fc->sampled_ns = core->now;
        fc->sampled_busy_ns = core->stats.busy_ns;
    }
    return fc->is_saturated && !OPTIMIZATION_IS_FORCED(run_at_leader);
}

static bool has_catalog(struct sql_node *node, hlc_time version)
{
    uint64_t number;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    bool has = catalog_version(catalog) >= version;
    catalog_unref(catalog);
    return has;
}

/* A distant origin read its clock up to a round trip ago. Clocks that may agree are taken to agree,
 * or clock_timestamp() could be earlier than in a transaction for which the proxy has waited. */
static int64_t estimate_clock_offset_us(const struct proxy *p, const struct forward_request *head)
{
    int64_t least = (int64_t)(head->wall_us - env_wall_us(p->node->env));
    if (least > 0 || !head->is_distant)
        return least;

    int64_t most =
        least + (int64_t)store_round_trip_us(p->node->store, activity_pid_node(head->pid));
    return most < 0 ? most : 0;
}

/* Gives the proxy the state of the origin's session. Returns false if that fails. */
static bool assume_session(struct proxy *p, const struct forward_request *head,
                           struct buf_reader *in)
{
    struct session *s = p->s;
    if (in->bad || (head->has_settings && !session_settings_adopt(s, in)))
        return false;
    if (head->has_settings)
        prepared_drop(s, "");        /* Its constants were read with the old settings. */
    s->defaults = p->node->defaults; /* The origin's node provides the defaults. */

    s->pid = s->kv_client.process = head->pid;
    sequence_discard(s);
    sequence_currvals_take(s, in);
    *host_uuid_ticks(s) = head->uuid_ticks;

    (void)!hlc_merge(store_hlc(p->node->store), head->clock);
    p->state.clock_offset_us = estimate_clock_offset_us(p, head);
    p->state.is_distant = head->is_distant;
    p->ticket.anchor_group = head->anchor_group;
    return !in->bad;
}

static bool is_prepared(const struct prepared *pr, const char *text, size_t len,
                        const struct forward_binding *b)
{
    return pr && pr->whole_len == len && memcmp(pr->whole, text, len) == 0 &&
           pr->n_types == b->n_params &&
           (!b->n_params || memcmp(pr->types, b->types, b->n_params * sizeof *b->types) == 0);
}

/* Makes the unnamed portal a copy of the origin's. */
static int bind_portal(struct task *task, struct proxy *p, const char *text, size_t len,
                       const struct forward_binding *b, struct arena *arena)
{
    struct session *s = p->s;
    struct session_bind nulls = {.portal = "", .statement = "", .n_values = b->n_params};
    nulls.values = arena_array(arena, struct bind_value, b->n_params + 1);
    if ((!is_prepared(s->unnamed, text, len, b) &&
         session_parse(task, s, "", text, len, b->types, b->n_params, &p->error)) ||
        session_bind(task, s, &nulls, &p->error))
        return p->error.code;

    struct portal *portal = portal_find(s, "");
    if (!result_shape_same(&portal->shape, &b->shape))
        return session_unsupported(&p->error, "a change of the result type");
    for (uint32_t i = 0; i < b->shape.n; i++)
        portal->shape.columns[i].format = b->shape.columns[i].format;

    /* The origin may have read the values with another version of their types. */
    portal->view_number = 0;
    return portal_set_params(s, portal, b->values, b->n_params);
}

static void run_portal(struct task *task, struct proxy *p, const char *text, size_t len,
                       struct buf_reader *in, struct arena *arena)
{
    struct session *s = p->s;
    struct forward_binding binding;
    forward_take_binding(in, arena, &binding);
    int rc = bug_if(in->bad, &p->error) ? p->error.code
                                        : bind_portal(task, p, text, len, &binding, arena);
    /* The origin has already bound the statement, so such an error concerns only the proxy. */
    p->is_returned = rc && rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED;

    if (!rc)
        rc = session_execute(task, s, "", 0, true, &p->error);
    if (rc) {
        session_fail(task, s);
        prepared_drop(s, "");
    } else {
        p->error.code = 0;
    }
    session_message_end(s, true);
}

static uint8_t status_of(const struct proxy *p)
{
    int code = p->error.code;
    if (code == ERR_STATEMENT_COMPLETION_UNKNOWN)
        return FORWARD_UNKNOWN;
    if (!code)
        return FORWARD_COMMITTED;
    if (p->is_closing)
        return FORWARD_DECLINED;
    if (session_must_return(p->s))
        return FORWARD_NEEDS_ORIGIN;

    /* The origin's node may not have this node's trouble. */
    bool is_unavailable =
        code == ERR_ADMIN_SHUTDOWN || code == ERR_CANNOT_CONNECT_NOW || code == ERR_SYSTEM_ERROR;
    bool lacks_resource = code == ERR_OUT_OF_MEMORY || collator_lacks_library(&p->error);
    if (is_unavailable || lacks_resource)
        return FORWARD_DECLINED;
    return p->is_returned ? FORWARD_RETURNED : FORWARD_FAILED;
}

static uint8_t run_request(struct task *task, struct proxy *p)
{
    struct session *s = p->s;
    struct buf_reader in = buf_reader_of(p->request.data, p->request.len);
    struct forward_request head;
    struct arena arena;
    size_t len = 0;
    forward_take(&in, &head, sizeof head);
    p->is_closing |= !assume_session(p, &head, &in) || !atomic_load(&p->node->accepting);
    const uint8_t *bytes = buf_take_sized(&in, &len);
    if (p->is_closing || in.bad)
        return FORWARD_DECLINED;

    /* A distant origin would hold its locks for many round trips, which helps no busy leader. */
    if (is_saturated(p, task->core) && !head.is_distant)
        return FORWARD_DECLINED;
    if (!has_catalog(p->node, head.catalog_version))
        return FORWARD_RETURNED;

    arena_init(&arena, &s->account);
    const char *text = arena_strndup(&arena, (const char *)bytes, len);
    txn_enter(s, false);
    s->txn.start_us = head.transaction_start_us;
    kv_txn_adopt_id(session_kv(s), &p->ticket.txn);

    if (head.has_portal)
        run_portal(task, p, text, len, &in, &arena);
    else
        session_query(task, s, text, len);
    arena_done(&arena);
    arena_reset(&s->message_arena);
    return status_of(p);
}

static void reset_statement(struct proxy *p)
{
    buf_reset(&p->output);
    memset(&p->result, 0, sizeof p->result);
    p->state = (struct session_forward){.is_proxy = true};
    p->is_returned = p->has_sent_result = false;
    p->committing = (struct kv_txn_id){0};
    p->error.code = 0;
}

static void run_worker(struct task *task, void *arg)
{
    struct proxy *p = arg;
    struct forward_done done;
    struct buf msg = {0};
    struct err err;

    uint32_t own_pid = p->s->pid;
    reset_statement(p);
    memset(&done, 0, sizeof done);
    done.status = run_request(task, p);
    p->s->pid = own_pid;
    done.has_late_notice = forward_has_late_notice(p->s, 0);
    done.round_trips = task->round_trips;
    done.clock = hlc_last(store_hlc(p->node->store));

    p->is_closing |= done.status == FORWARD_UNKNOWN;
    issue_ticket(p, kv_txn_reserve_id(p->node->kv));
    p->origin_has_ticket = true; /* It has by the time that it sends another request. */
    if (!p->is_closing)
        done.next = p->ticket;

    buf_put_u8(&msg, FORWARD_DONE);
    buf_put(&msg, &done, sizeof done);
    if (done.status == FORWARD_FAILED) {
        forward_put_error(&msg, &p->error);
        err_text_release(&p->error);
    }

    bool needs_result = forward_is_final(done.status) && !p->has_sent_result;
    p->is_running = false;
    p->idle_since = task->core->now;
    if ((needs_result && send_result(task, p, &err)) ||
        rpc_stream_send(task, p->stream, msg.data, msg.len, NULL, 0, &err) || p->is_closing)
        task_cancel(p->receiver, ERR_ADMIN_SHUTDOWN, "the proxy session has ended");
    buf_done(&msg);
}

/* ---- the stream ---- */

static void cancel_statement(struct proxy *p)
{
    if (p->is_running)
        task_cancel(p->worker, ERR_QUERY_CANCELED, "canceling statement due to user request");
}

bool forward_proxies_stop(struct forward_core *core)
{
    bool is_idle = true;
    list_each(struct proxy, p, &core->proxies, link)
    {
        p->is_closing = true;
        is_idle &= !p->is_running;
        atomic_store(&p->state.needs_origin, true); /* No EXCEPTION clause may catch the cancel. */
        cancel_statement(p);
    }
    return is_idle;
}

/* Returns false if the message violates the protocol. */
static bool take_message(struct task *task, struct proxy *p, const struct rpc_in *in)
{
    uint8_t kind = in->msg_len ? in->msg[0] : 0;
    if (kind == FORWARD_CANCEL) {
        cancel_statement(p);
    } else if (kind == FORWARD_CONFIRM && p->is_running) {
        p->origin_has_ticket = true;
        task_wake(p->worker);
    } else if (kind == FORWARD_REQUEST && !p->is_running) {
        if (p->worker)
            task_join(task, p->worker);
        buf_reset(&p->request);
        buf_put(&p->request, in->msg + 1, in->msg_len - 1);
        p->is_running = true;
        p->worker =
            task_spawn_tagged(task->core, TASK_TXN, "proxy", run_worker, p, p->s->share->tag);
        p->worker->joinable = true;
        p->worker->caller = task->caller;
        task->tag.recent_ns = 0; /* The receiver serves many statements, and is always quick. */
    } else if (kind != FORWARD_CONFIRM) { /* A CONFIRM is late if the commit was canceled. */
        return false;
    }
    return true;
}

static void receive_messages(struct task *task, struct proxy *p)
{
    for (bool goes_on = true; goes_on;) {
        enum rpc_recv_result got;
        struct rpc_in in;
        mono_ns until = (p->is_running ? task->core->now : p->idle_since) + FORWARD_PROXY_IDLE_NS;
        task_deadline_set(task, until, ERR_QUERY_CANCELED, "the proxy session was idle");
        if (!rpc_stream_recv(task, p->stream, &got, &in, NULL)) {
            goes_on = got == RPC_GOT && take_message(task, p, &in);
            continue;
        }
        mono_ns now = env_mono_ns(task->env);
        goes_on = !task_is_cancelled(task) && now >= until &&
                  (p->is_running || now < p->idle_since + FORWARD_PROXY_IDLE_NS);
    }

    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    cancel_statement(p);
    if (p->worker)
        task_join(task, p->worker);
}

static uint64_t take_slot(struct proxy *p, mono_ns now)
{
    struct buf *retired = &p->core->retired_slots;
    struct retired_slot oldest = {.since = now};
    if (retired->len)
        memcpy(&oldest, retired->data, sizeof oldest);
    if (now - oldest.since < SLOT_REST_NS)
        return kv_slot_reserve(p->node->kv);
    buf_consume(retired, sizeof oldest);
    return oldest.slot;
}

static bool has_room(const struct forward_core *core, mono_ns now)
{
    struct retired_slot oldest;
    if (core->n_proxies >= PROXIES_MAX)
        return false;
    if (core->retired_slots.len < RETIRED_SLOTS_MAX * sizeof oldest)
        return true;
    memcpy(&oldest, core->retired_slots.data, sizeof oldest);
    return now - oldest.since >= SLOT_REST_NS;
}

static int open_session(struct task *task, struct proxy *p, const struct forward_login *login,
                        struct err *err)
{
    uint64_t number;
    struct catalog *catalog = node_catalog_get(p->node->catalog, &number);
    const struct cat_object *role = catalog_find(catalog, login->role_oid);
    const struct cat_object *db = catalog_find(catalog, login->db_oid);
    struct session_start start = {.client = &p->client,
                                  .user = role ? role->name : "",
                                  .database = db ? db->name : "",
                                  .client_address = ""};
    int rc = session_create(task, p->node, &start, &p->s, err);
    catalog_unref(catalog);
    if (rc)
        return rc;

    p->s->forward = &p->state;
    /* A proxy is not a connection, so it does not count toward max_connections. */
    atomic_fetch_sub(&p->node->n_sessions, 1);
    p->is_closing = p->s->db_oid != login->db_oid || p->s->who.login_role_oid != login->role_oid ||
                    strncmp(p->s->database, login->database, sizeof login->database) != 0;
    return 0;
}

static void run_proxy(struct task *task, struct proxy *p)
{
    p->ticket.slot = take_slot(p, task->core->now);
    issue_ticket(p, kv_txn_reserve_id(p->node->kv));
    list_push_back(&p->core->proxies, &p->link);
    p->core->n_proxies++;
    receive_messages(task, p);
    p->core->n_proxies--;
    struct retired_slot retired = {p->ticket.slot, task->core->now};
    buf_put(&p->core->retired_slots, &retired, sizeof retired);
    atomic_fetch_add(&p->node->n_sessions, 1);
    session_destroy(task, p->s);
    list_remove(&p->link);
}

static void free_proxy(struct proxy *p)
{
    buf_done(&p->result_message);
    buf_done(&p->output);
    free(p);
}

void forward_proxies_trim(struct forward_core *core, uint32_t count)
{
    for (; core->n_closed_proxies > count; core->n_closed_proxies--)
        free_proxy(container_of(list_pop_front(&core->closed_proxies), struct proxy, link));
}

static int serve_stream(struct task *task, void *ctx, const struct rpc_in *in,
                        struct rpc_stream *stream, struct err *err)
{
    struct sql_node *node = ctx;
    struct forward_core *core = sql_core_of(task->core)->forward;
    struct forward_login login;
    if (in->msg_len != sizeof login)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a proxy session");
    if (!atomic_load(&node->accepting) || !has_room(core, task->core->now))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "this node accepts no more proxy sessions");

    memcpy(&login, in->msg, sizeof login);
    struct proxy *p = mem_zalloc(1, sizeof *p);
    p->client.ops = &proxy_ops;
    p->state.is_proxy = true;
    p->guard.confirm = confirm_commit;
    p->node = node;
    p->core = core;
    p->stream = stream;
    p->receiver = task;
    p->idle_since = task->core->now;

    int rc = open_session(task, p, &login, err);
    if (!rc)
        run_proxy(task, p);
    buf_done(&p->request);
    if (!p->committing.number) {
        free_proxy(p);
        return rc;
    }

    /* The origin may have missed the result, and ask for it again. */
    forward_proxies_trim(core, CLOSED_PROXIES_MAX - 1);
    list_push_back(&core->closed_proxies, &p->link);
    core->n_closed_proxies++;
    return rc;
}

static const struct proxy *find_committer(struct list *proxies, const struct rpc_in *in)
{
    list_each(struct proxy, p, proxies, link)
    {
        if (in->msg_len == sizeof p->committing &&
            memcmp(in->msg, &p->committing, in->msg_len) == 0)
            return p;
    }
    return NULL;
}

/* A call reaches the same core as the stream of the caller's core did. */
static int serve_result(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct forward_core *core = sql_core_of(task->core)->forward;
    const struct proxy *p = find_committer(&core->proxies, in);
    p = p ? p : find_committer(&core->closed_proxies, in);
    if (!p || !out)
        return err_set(err, ERR_NO_DATA, "the result of the statement is no longer available");
    buf_put(&out->msg, p->result_message.data, p->result_message.len);
    buf_put(&out->payload, p->output.data, p->output.len);
    return 0;
}

void forward_serve(struct sql_node *node)
{
    rpc_handle_stream(node->rpc, FORWARD_METHOD, "forward", serve_stream, node);
    rpc_handle(node->rpc, FORWARD_METHOD_RESULT, "forward_result", serve_result, NULL);
}
