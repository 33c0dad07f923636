/* forward_channel.c: sends a statement to a proxy session and determines what became of it.
 *
 * A channel is an RPC stream to one proxy. The sessions of a core that have the same database and
 * login role share its idle channels.
 *
 * Invariant: the proxy can commit only under channel.ticket, so the statement may run again if that
 * ticket is unset or its lookup reports an abort (transactions.md, X3 and X4).
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/rpc/rpc_replaced.h"
#include "server/builtin/host.h"
#include "server/catalog/node_catalog.h"
#include "server/sequence/sequence.h"
#include "server/statement/forward_int.h"
#include "storage/kv_fence.h"
#include "storage/tablet/store.h"

/* After a cancel, the origin waits this long for the proxy before it looks up the outcome. */
#define CANCEL_WAIT_NS FORWARD_SECOND
#define SWEEP_NS (5 * FORWARD_SECOND)

struct channel {
    struct list_node link;
    struct rpc_stream *stream;
    node_id node;
    struct forward_login login;
    struct session_settings *settings; /* A counted reference to those that the proxy has. */
    struct kv_commit_ticket ticket;
    mono_ns idle_since;
};

/* One statement on a channel. */
struct exchange {
    struct task *task;
    struct session *s;
    struct channel *channel;
    struct kv_send_time sent_at;
    bool has_result, is_done;
    struct forward_result result;
    struct buf sequences, output;
    struct forward_done done;
    struct err *err;
    /* Once the statement is canceled, the task's cancellation is suspended and saved here. */
    bool is_canceled;
    int cancel_code;
    const char *cancel_message;
};

/* ---- channels ---- */

static void close_channel(struct task *task, struct channel *c)
{
    list_remove(&c->link);
    rpc_stream_close(task, c->stream);
    session_settings_unref(c->settings);
    free(c);
}

static void close_idle_channels(struct task *task, struct forward_core *core, uint64_t idle_ns)
{
    for (struct list_node *last; (last = list_last(&core->channels));) {
        struct channel *c = container_of(last, struct channel, link);
        if (task->core->now - c->idle_since < idle_ns)
            return;
        close_channel(task, c);
    }
}

/* An open channel keeps its connection in use, and the tunnels of that connection too. */
static void sweep_channels(struct core *core, struct core_timer *timer)
{
    struct forward_core *forward = container_of(timer, struct forward_core, sweep_timer);
    list_each_safe(struct channel, c, &forward->channels, link)
    {
        if (core->now - c->idle_since >= FORWARD_CHANNEL_IDLE_NS ||
            rpc_stream_is_outdated(c->stream))
            close_channel(NULL, c);
    }
    if (!list_is_empty(&forward->channels))
        core_timer_start(core, timer, core->now + SWEEP_NS);
}

void forward_channels_init(struct forward_core *core)
{
    list_init(&core->channels);
    core_timer_init(&core->sweep_timer, sweep_channels);
}

void forward_channels_close(struct task *task, struct forward_core *core)
{
    core_timer_stop(task->core, &core->sweep_timer);
    close_idle_channels(task, core, 0);
}

/* Returns an idle or new channel, or NULL if the node cannot be reached. */
static struct channel *take_channel(struct task *task, struct session *s, node_id node)
{
    struct forward_core *core = s->sql_core->forward;
    struct forward_login login = {s->db_oid, s->who.login_role_oid};
    memcpy(login.database, s->database, strlen(s->database));

    close_idle_channels(task, core, FORWARD_CHANNEL_IDLE_NS);
    list_each(struct channel, c, &core->channels, link)
    {
        if (c->node == node && memcmp(&c->login, &login, sizeof login) == 0) {
            list_remove(&c->link);
            task->round_trips++; /* rpc_stream_open counts the first one. */
            return c;
        }
    }

    struct rpc_call call = {.to = node,
                            .method = FORWARD_METHOD,
                            .cls = RPC_STATEMENT,
                            .msg = &login,
                            .msg_len = sizeof login};
    struct rpc_stream *stream;
    struct err ignored;
    if (rpc_stream_open(task, s->node->rpc, &call, &stream, &ignored))
        return NULL;

    struct channel *c = mem_zalloc(1, sizeof *c);
    *c = (struct channel){.stream = stream, .node = node, .login = login};
    list_node_init(&c->link);
    return c;
}

static void release_channel(struct exchange *x)
{
    struct channel *c = x->channel;
    struct forward_core *core = x->s->sql_core->forward;
    bool has_next_ticket = x->is_done && x->done.next.slot;
    if (!has_next_ticket || atomic_load(&x->s->node->stopping) ||
        rpc_stream_is_outdated(c->stream)) {
        close_channel(x->task, c);
        return;
    }

    c->ticket = x->done.next;
    c->idle_since = x->task->core->now;
    list_push_front(&core->channels, &c->link);
    if (!core_timer_is_armed(&core->sweep_timer))
        core_timer_start(x->task->core, &core->sweep_timer, c->idle_since + SWEEP_NS);
}

/* ---- the request ---- */

/* Returns the commit timestamp of the last DDL that this node was told of, or 0 if it has read the
 * whole catalog since then. */
static hlc_time last_announced_change(struct node_catalog *nc)
{
    lock_take(&nc->lock);
    hlc_time version = catalog_version(nc->current);
    version = version > nc->read_ts ? version : 0;
    lock_give(&nc->lock);
    return version;
}

static int send_request(struct exchange *x, const struct forward_run *run,
                        const struct forward_target *target)
{
    struct session *s = x->s;
    struct channel *c = x->channel;

    struct forward_request head;
    memset(&head, 0, sizeof head);
    head.clock = hlc_now(store_hlc(s->node->store));
    head.catalog_version = last_announced_change(s->node->catalog);
    head.wall_us = env_wall_us(s->node->env);
    head.transaction_start_us = s->txn.start_us;
    head.pid = s->pid;
    head.anchor_group = c->ticket.anchor_group = target->group;
    head.is_distant = target->is_distant;
    head.uuid_ticks = *host_uuid_ticks(s);
    head.has_settings = !c->settings || !session_settings_equal(c->settings, s->settings);
    head.has_portal = run->portal != NULL;

    struct buf msg = {0};
    buf_put_u8(&msg, FORWARD_REQUEST);
    buf_put(&msg, &head, sizeof head);
    if (head.has_settings)
        session_settings_encode(s->settings, &msg);
    session_settings_unref(c->settings);
    c->settings = session_settings_ref(s->settings);
    sequence_currvals_put(s, &msg);
    buf_put_sized(&msg, run->text, run->len);
    if (run->portal)
        forward_put_binding(&msg, run->portal);

    int rc = rpc_stream_send(x->task, c->stream, msg.data, msg.len, NULL, 0, x->err);
    buf_done(&msg);
    return rc;
}

/* ---- the answer ---- */

static bool send_signal(struct exchange *x, uint8_t kind)
{
    struct err ignored;
    return !rpc_stream_send(x->task, x->channel->stream, &kind, 1, NULL, 0, &ignored);
}

static bool take_result(struct exchange *x, struct buf_reader *in, const uint8_t *output,
                        size_t output_len)
{
    forward_take(in, &x->result, sizeof x->result);
    x->result.tag[sizeof x->result.tag - 1] = 0;
    x->has_result = !in->bad && x->result.usage.n_groups <= KV_USAGE_GROUPS_MAX;
    buf_reset(&x->sequences);
    buf_put(&x->sequences, in->at, buf_reader_left(in));
    buf_reset(&x->output);
    buf_put(&x->output, output, output_len);
    return x->has_result;
}

/* Returns false if the message is malformed or cannot be answered. */
static bool take_message(struct exchange *x, const struct rpc_in *message)
{
    struct buf_reader in = buf_reader_of(message->msg, message->msg_len);
    struct kv_commit_ticket ticket;
    switch (buf_take_u8(&in)) {
    case FORWARD_RESULT:
        return take_result(x, &in, message->payload, message->payload_len);
    case FORWARD_TICKET:
        forward_take(&in, &ticket, sizeof ticket);
        if (in.bad || x->is_canceled)
            return !in.bad;
        x->channel->ticket = ticket;
        x->task->round_trips++;
        return send_signal(x, FORWARD_CONFIRM);
    case FORWARD_DONE:
        forward_take(&in, &x->done, sizeof x->done);
        if (x->done.status == FORWARD_FAILED)
            forward_take_error(&in, x->err);
        x->is_done = !in.bad && x->done.status < FORWARD_UNKNOWN;
        return x->is_done;
    default:
        return false;
    }
}

/* Passes a cancel or a timeout on to the proxy. The wait continues, because the statement may have
 * committed already. Returns false if the task was not canceled, or not for the first time. */
static bool pass_on_cancel(struct exchange *x)
{
    struct task *task = x->task;
    if (x->is_canceled || !task_check(task, NULL))
        return false;

    x->is_canceled = true;
    x->cancel_code = task->cancel_code ? task->cancel_code : task->deadline_code;
    x->cancel_message = task->cancel_code ? task->cancel_message : task->deadline_message;
    task_cancel_clear(task);
    task_deadline_set(task, env_mono_ns(task->env) + CANCEL_WAIT_NS, ERR_QUERY_CANCELED, "");
    return send_signal(x, FORWARD_CANCEL);
}

static void await_answer(struct exchange *x)
{
    for (bool goes_on = true; goes_on && !x->is_done;) {
        enum rpc_recv_result got;
        struct rpc_in message;
        if (rpc_stream_recv(x->task, x->channel->stream, &got, &message, NULL))
            goes_on = pass_on_cancel(x);
        else
            goes_on = got == RPC_GOT && take_message(x, &message);
    }

    if (x->is_canceled) {
        task_deadline_set(x->task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
        task_cancel(x->task, (enum err_code)x->cancel_code, x->cancel_message);
    }
}

/* Asks the proxy's node for the result of a committed transaction, for about a second. */
static void fetch_result(struct exchange *x, const struct kv_txn_id *txn, node_id leader)
{
    enum { ATTEMPTS = 10 };
    struct rpc_call call = {.to = leader,
                            .method = FORWARD_METHOD_RESULT,
                            .cls = RPC_STATEMENT,
                            .msg = txn,
                            .msg_len = sizeof *txn,
                            .timeout_ns = FORWARD_SECOND / 2};
    struct rpc_reply reply;
    struct err err;

    task_mask(x->task);
    int rc = rpc_call(x->task, x->s->node->rpc, &call, &reply, &err);
    for (int i = 1; rc && rc != ERR_NO_DATA && i < ATTEMPTS; i++)
        if (!task_sleep(x->task, FORWARD_SECOND / 10, &err))
            rc = rpc_call(x->task, x->s->node->rpc, &call, &reply, &err);
    task_unmask(x->task);
    if (rc)
        return;

    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    if (buf_take_u8(&in) == FORWARD_RESULT)
        take_result(x, &in, reply.payload, reply.payload_len);
    rpc_reply_done(&reply);
}

/* Determines the status of a statement whose answer was lost. The channel is closed already. */
static uint8_t recover_status(struct exchange *x, const struct kv_commit_ticket *ticket,
                              node_id leader)
{
    /* The lookup aborts a transaction that has not committed. Without a ticket, none can have. */
    enum kv_ticket_outcome outcome =
        ticket->slot ? kv_ticket_resolve(x->task, x->s->node->kv, ticket, x->sent_at)
                     : KV_TICKET_ABORTED;

    if (outcome == KV_TICKET_COMMITTED && !x->has_result)
        fetch_result(x, &ticket->txn, leader);
    if (outcome == KV_TICKET_COMMITTED && x->has_result) {
        x->has_result = !kv_fence_confirm(x->task, x->s->node->kv, x->err);
        return x->has_result ? FORWARD_COMMITTED : FORWARD_FAILED;
    }

    /* A result that was sent ahead is void. After an abort, the origin runs the statement. */
    x->has_result = false;
    if (outcome == KV_TICKET_ABORTED)
        return FORWARD_DECLINED;

    err_set(x->err, ERR_STATEMENT_COMPLETION_UNKNOWN,
            "lost the connection to node %u, which was running the statement", leader);
    err_detail(x->err, outcome == KV_TICKET_COMMITTED
                           ? "The statement was committed, but its result was lost."
                           : "The statement may or may not have been committed.");
    return FORWARD_FAILED;
}

/* Gives the client what the proxy has produced. */
static void deliver(struct exchange *x)
{
    struct session *s = x->s;
    struct err trouble;
    if (x->done.status == FORWARD_COMMITTED)
        err_clear(x->err);

    /* The proxy knows only that the origin has canceled the statement, and not why. */
    if (x->is_canceled && x->err->code == ERR_QUERY_CANCELED) {
        memcpy(trouble.where, x->err->where, sizeof trouble.where);
        task_cancel_error(x->task, x->err);
        memcpy(x->err->where, trouble.where, sizeof trouble.where);
    }
    if (!x->has_result)
        return;

    struct buf_reader sequences = buf_reader_of(x->sequences.data, x->sequences.len);
    sequence_currvals_take(s, &sequences);
    *host_uuid_ticks(s) = x->result.uuid_ticks;

    /* A cancel must not turn a commit into an error. Only a broken connection can fail this. */
    task_mask(x->task);
    if (forward_send_output(x->task, s, &x->output, &trouble))
        *x->err = trouble;
    task_unmask(x->task);
    if (!x->err->code)
        s->client->ops->complete(s->client, x->result.tag);
}

void forward_channel_run(struct task *task, struct session *s, const struct forward_run *run,
                         const struct forward_target *target, struct forward_answer *answer,
                         struct err *err)
{
    struct exchange x = {.task = task, .s = s, .err = err};
    *answer = (struct forward_answer){.done.status = FORWARD_RETURNED};
    x.channel = take_channel(task, s, target->node);
    if (!x.channel)
        return;

    x.sent_at = kv_send_time_now(s->node->kv);
    int rc = send_request(&x, run, target);
    /* A send fails either because the stream was already broken, or halfway by a cancel. */
    bool is_sent = !rc || task_check(task, NULL);
    if (!rc)
        await_answer(&x);

    struct kv_commit_ticket ticket = x.channel->ticket;
    release_channel(&x);
    if (x.is_done) {
        (void)!hlc_merge(store_hlc(s->node->store), x.done.clock);
        task->round_trips += x.done.round_trips;
    } else {
        x.done = (struct forward_done){0};
        x.done.status = is_sent ? recover_status(&x, &ticket, target->node) : FORWARD_RETURNED;
    }

    if (forward_is_final(x.done.status)) {
        deliver(&x);
        answer->usage = x.has_result ? x.result.usage : answer->usage;
    } else if (task_check(task, err)) {
        x.done.status = FORWARD_FAILED;
    }

    answer->done = x.done;
    buf_done(&x.sequences);
    buf_done(&x.output);
}
