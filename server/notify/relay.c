/* relay.c: sends and handles the messages that carry notifications between nodes. */
#include "server/notify/relay.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/periodic.h"
#include "server/catalog/catalog_lease.h"
#include "server/notify/pending.h"
#include "storage/tablet/store_link.h"

enum { METHOD_LISTENS = 180, METHOD_INTENT, METHOD_OUTCOME, METHOD_IS_OPEN, METHOD_EARLY_INTENT };
enum intent_answer { INTENT_NOBODY, INTENT_HELD, INTENT_NO_ROOM };

#define MS UINT64_C(1000000)
#define WATCH_NS (250 * MS)
#define ASK_NS (1000 * MS)
#define TELL_NS (10000 * MS)

struct notify_node {
    struct sql_node *node;
    struct held held;
    _Atomic uint32_t n_listeners;
    struct task *watch;
    struct lock lock; /* Protects the fields below. */
    /* This node's committing transactions in order of their numbers, linked by relay_txn.link. */
    struct list open;
    uint64_t last_number;
    struct node_set no_listeners; /* The nodes that are known to have no listeners. */
    /* `no_listeners` is valid only if this node has held its catalog lease continuously since this
     * time, because it may otherwise have missed a message. */
    uint64_t no_listeners_since_us;
    /* Incremented whenever a node announces a listener (a LISTENS message) and whenever
     * `no_listeners` is reset. */
    uint64_t n_listens;
};

/* ---- incoming messages ---- */

static bool is_open(struct notify_node *n, uint64_t from, uint64_t to)
{
    bool open = false;
    lock_take(&n->lock);
    list_each(struct relay_txn, t, &n->open, link) open |=
        t->id.number >= from && t->id.number <= to;
    lock_give(&n->lock);
    return open;
}

static int note_listener(struct task *task, struct notify_node *n, node_id at, struct err *err)
{
    lock_take(&n->lock);
    uint64_t last = n->last_number;
    node_set_remove(&n->no_listeners, at);
    n->n_listens++;
    lock_give(&n->lock);
    int rc = 0;
    while (!rc && is_open(n, 0, last))
        rc = task_sleep(task, MS, err);
    return rc;
}

static int take_intent(struct notify_node *n, const uint8_t *notes, size_t len, bool is_early,
                       uint8_t *answer, hlc_time *position, struct err *err)
{
    *answer = atomic_load(&n->n_listeners) ? INTENT_HELD : INTENT_NOBODY;
    mono_ns now = env_mono_ns(n->node->env);
    int rc = *answer ? notify_pending_add(&n->held, notes, len, is_early, now, position, err) : 0;
    if (rc != ERR_PROGRAM_LIMIT_EXCEEDED)
        return rc;
    *answer = INTENT_NO_ROOM;
    return 0;
}

static int refuse_message(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed message about notifications");
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct notify_node *n = ctx;
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    struct kv_txn_id id = notify_codec_take_id(&msg);
    uint8_t answer = 0, outcome = in->method == METHOD_OUTCOME ? buf_take_u8(&msg) : 0;
    if (msg.bad || !out || !node_id_is_valid(id.gateway) || outcome > NOTIFY_UNKNOWN)
        return refuse_message(err);

    int rc = 0;
    hlc_time position = 0;
    if (in->method == METHOD_OUTCOME && buf_reader_left(&msg))
        notify_pending_place(task, &n->held, &id, buf_take_le64(&msg));
    if (in->method == METHOD_LISTENS)
        rc = note_listener(task, n, id.gateway, err);
    else if (in->method == METHOD_INTENT || in->method == METHOD_EARLY_INTENT)
        rc = take_intent(n, in->msg, in->msg_len, in->method == METHOD_EARLY_INTENT, &answer,
                         &position, err);
    else if (in->method == METHOD_OUTCOME)
        notify_pending_end(task, &n->held, &id, (enum notify_outcome)outcome);
    /* This is an IS_OPEN request, which asks whether a transaction is still committing. The boot
     * epoch is read from the store only after the transaction number has matched, because the store
     * may not be open yet. Such a node has no committing transactions. */
    else
        answer =
            is_open(n, id.number, id.number) && id.boot_epoch == store_boot_epoch(n->node->store);
    buf_put_u8(&out->msg, answer);
    if (position)
        buf_put_le64(&out->msg, position);
    return rc;
}

/* ---- listeners ---- */

int relay_listen(struct task *task, struct session *s, struct subscriber **out, struct err *err)
{
    struct sql_node *node = s->node;
    struct notify_node *n = node->notify;
    struct kv_txn_id self = {.gateway = store_node_id(node->store)};
    struct subscriber *l = subscriber_create(&n->held.cores[s->core->index].subscribers, s,
                                             store_clock_us(node->store));
    struct buf msg = {0};
    atomic_fetch_add(&n->n_listeners, 1);
    notify_codec_put_id(&msg, &self);
    int rc = catalog_lease_tell_all(task, node, METHOD_LISTENS, &msg, err);
    buf_done(&msg);
    if (!rc)
        rc = note_listener(task, n, self.gateway, err);
    if (rc)
        relay_unlisten(l);
    else
        *out = l;
    return rc;
}

void relay_unlisten(struct subscriber *take_subscriber)
{
    atomic_fetch_sub(&take_subscriber->session->node->notify->n_listeners, 1);
    subscriber_destroy(take_subscriber);
}

/* ---- a transaction of this node ---- */

struct broadcast {
    struct sql_node *node;
    uint16_t method;
    const struct buf *msg;
    struct node_set left; /* The nodes that no fiber has started to contact yet. */
    /* `nobody` has the nodes with no listeners or an expired catalog lease. `no_room` has those
     * whose notification queue is full. */
    struct node_set nobody, no_room;
    struct node_set unreached;
    hlc_time position; /* The highest proposal. */
};

static void send_to_one(struct task *task, void *arg)
{
    struct broadcast *t = arg;
    struct buf answer = {0};
    struct catalog_call call = {
        .to = node_set_next(t->left, 0), .method = t->method, .msg = t->msg, .answer = &answer};
    struct node_set to = node_set_of(call.to);
    struct err err;
    bool answered, granted;
    t->left = node_set_minus(t->left, to);
    task_deadline_set(task, env_mono_ns(task->env) + TELL_NS, ERR_CANNOT_CONNECT_NOW, "");
    if (catalog_lease_call(task, t->node, &call, &answered, &granted, &err))
        t->unreached = node_set_union(t->unreached, to);
    else if (!answered || !granted)
        t->nobody = node_set_union(t->nobody, to);
    else if (answer.len && answer.data[0] == INTENT_NO_ROOM)
        t->no_room = node_set_union(t->no_room, to);
    else if (answer.len > sizeof t->position && load_le64(answer.data + 1) > t->position)
        t->position = load_le64(answer.data + 1);
    buf_done(&answer);
}

static int send_to_all(struct task *task, struct broadcast *t, struct err *err)
{
    struct task_group group;
    struct node_set all = t->left;
    if (node_set_is_empty(all))
        return 0;
    task_group_init(&group, task_core(task));
    for (node_id id = 0; (id = node_set_next(all, id));)
        task_group_spawn(&group, TASK_TXN, "notify", send_to_one, t);
    return task_group_wait(task, &group, err);
}

struct relay_txn *relay_begin(struct sql_node *node)
{
    struct notify_node *n = node->notify;
    struct relay_txn *t = mem_alloc(sizeof *t);
    *t = (struct relay_txn){.node = node,
                            .id = {store_node_id(node->store), store_boot_epoch(node->store)}};
    if (store_level(node->store) >= NOTIFY_ORDER_LEVEL)
        t->clock = hlc_now(store_hlc(node->store));

    lock_take(&n->lock);
    t->id.number = ++n->last_number;
    list_push_back(&n->open, &t->link);
    lock_give(&n->lock);
    return t;
}

/* Returns the other nodes that may have listeners. Sets *n_listens to n->n_listens, with which the
 * caller can detect a listener that is announced later. */
static struct node_set find_listening_nodes(struct notify_node *n, uint64_t *n_listens)
{
    struct store *store = n->node->store;
    lock_take(&n->lock);
    if (!store_has_quorum_since(store, n->no_listeners_since_us)) {
        n->no_listeners = NODE_SET_EMPTY;
        n->no_listeners_since_us = store_clock_us(store);
        n->n_listens++;
    }
    struct node_set listening =
        node_set_without(node_set_minus(store_nodes(store), n->no_listeners), store_node_id(store));
    *n_listens = n->n_listens;
    lock_give(&n->lock);
    return listening;
}

/* An early answer makes listeners wait, which pays only if it saves a long round trip. */
static bool should_answer_early(const struct store *store, struct node_set listening)
{
    bool is_any_distant = false;
    for (node_id id = 0; (id = node_set_next(listening, id));)
        is_any_distant |= store_node_is_distant(store, id);
    return !node_set_is_empty(listening) &&
           OPTIMIZATION_CHOOSES(notify_outcome_in_background, is_any_distant);
}

int relay_intend(struct task *task, struct sql_node *node, struct relay_txn *t,
                 const struct buf *notes, struct err *err)
{
    struct notify_node *n = node->notify;
    uint64_t n_listens;
    uint8_t here;
    int rc = catalog_lease_hold(task, node, err);
    if (rc)
        return rc;
    struct node_set listening = find_listening_nodes(n, &n_listens);
    t->is_early = should_answer_early(node->store, listening);
    if (take_intent(n, notes->data, notes->len, t->is_early, &here, &t->position, err))
        return err->code;
    struct broadcast all = {node, t->is_early ? METHOD_EARLY_INTENT : METHOD_INTENT, notes,
                            .left = listening, .position = t->position};
    t->told = all.left;
    rc = send_to_all(task, &all, err);
    t->told = node_set_minus(t->told, all.nobody);
    t->position = t->clock ? all.position : 0;
    notify_pending_place(task, &n->held, &t->id, t->position);
    if (!rc && hlc_merge(store_hlc(node->store), t->position) != HLC_OK)
        rc = err_set(err, ERR_CANNOT_CONNECT_NOW, "the clock of a node with listeners is ahead");

    lock_take(&n->lock);
    /* Trust the replies that reported no listeners only if no node has announced a listener since,
     * because they could predate the announcement. */
    if (n->n_listens == n_listens)
        n->no_listeners = node_set_union(n->no_listeners, all.nobody);
    lock_give(&n->lock);
    if (!rc && (here == INTENT_NO_ROOM || !node_set_is_empty(all.no_room)))
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "too many notifications in the NOTIFY queue");
    if (!rc && !node_set_is_empty(all.unreached))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "could not deliver notifications to node %u",
                       node_set_next(all.unreached, 0));
    return rc;
}

static void send_outcome(struct task *task, void *take_txn)
{
    struct relay_txn *t = take_txn;
    struct sql_node *node = t->node;
    struct notify_node *n = node->notify;
    struct buf msg = {0};
    struct broadcast all = {node, METHOD_OUTCOME, &msg, .left = t->told};
    struct err err;
    notify_codec_put_id(&msg, &t->id);
    buf_put_u8(&msg, (uint8_t)t->outcome);
    buf_put_le64(&msg, t->position);
    task_mask(task);
    /* A node that was not reached will ask whether the transaction is still committing (IS_OPEN),
     * and then treat its outcome as unknown. */
    if (send_to_all(task, &all, &err) || !node_set_is_empty(all.unreached))
        log_event(node->log, LOG_WARN, "notify_outcome_untold",
                  LOG_U64("node", node_set_next(all.unreached, 0)));
    task_unmask(task);
    buf_done(&msg);
    lock_take(&n->lock);
    list_remove(&t->link);
    lock_give(&n->lock);
    free(t);
}

void relay_tell_outcome(struct task *task, struct relay_txn *take_txn, enum notify_outcome outcome)
{
    take_txn->outcome = outcome;
    if (take_txn->is_early && !node_set_is_empty(take_txn->told))
        task_spawn(task_core(task), TASK_TXN, "notify_outcome", send_outcome, take_txn);
    else
        send_outcome(task, take_txn);
}

void relay_deliver(struct task *task, struct sql_node *node, const struct kv_txn_id *id,
                   enum notify_outcome outcome)
{
    notify_pending_end(task, &node->notify->held, id, outcome);
}

void relay_catch_up(struct task *task, struct sql_node *node, const struct subscriber *l,
                    const struct kv_txn_id *own)
{
    notify_pending_await(task, &node->notify->held, l, own, store_node_id(node->store));
}

/* ---- when nodes fail ---- */

static bool outcome_will_arrive(struct task *task, struct sql_node *node,
                                const struct kv_txn_id *id)
{
    struct buf msg = {0};
    struct rpc_reply reply;
    struct err err;
    notify_codec_put_id(&msg, id);
    struct rpc_call call = {.to = id->gateway,
                            .method = METHOD_IS_OPEN,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns = ASK_NS};
    int rc = rpc_call(task, node->rpc, &call, &reply, &err);
    buf_done(&msg);
    if (rc)
        return store_node_alive(node->store, id->gateway);
    bool open = reply.msg_len && reply.msg[0];
    rpc_reply_done(&reply);
    return open;
}

static void lose_lapsed(struct task *task, void *arg)
{
    struct notify_node *n = arg;
    list_each(struct subscriber, l, &n->held.cores[task->core->index].subscribers.all,
              link) if (!catalog_lease_held_since(n->node, l->since_us)) subscriber_lose(l);
}

static void watch(struct task *task, void *arg)
{
    struct notify_node *n = arg;
    struct store *store = n->node->store;
    struct runtime *runtime = n->node->runtime;
    uint64_t leased_us = store_clock_us(store);
    struct err err;
    while (!periodic_sleep(task, WATCH_NS, &err)) {
        struct kv_txn_id id;
        mono_ns since;
        /* A session of this node records its outcome itself, perhaps after IS_OPEN denies it. */
        while (notify_pending_first(&n->held, &id, &since) && id.gateway != store_node_id(store) &&
               env_mono_ns(task->env) > since + ASK_NS && !outcome_will_arrive(task, n->node, &id))
            notify_pending_end(task, &n->held, &id, NOTIFY_UNKNOWN);
        if (store_has_quorum_since(store, leased_us))
            continue;
        leased_us = store_clock_us(store);
        for (uint32_t i = 0; i < runtime->core_count; i++)
            core_call(task, runtime->cores[i], TASK_TXN, lose_lapsed, n);
    }
}

/* ---- node startup and shutdown ---- */

void notify_open(struct sql_node *node)
{
    struct notify_node *n = node->notify = mem_zalloc(1, sizeof *n);
    n->node = node;
    notify_pending_init(&n->held, node->runtime);
    lock_init(&n->lock);
    list_init(&n->open);
    rpc_handle(node->rpc, METHOD_LISTENS, "notify_listens", serve, n);
    rpc_handle(node->rpc, METHOD_INTENT, "notify_intent", serve, n);
    rpc_handle(node->rpc, METHOD_EARLY_INTENT, "notify_early_intent", serve, n);
    rpc_handle(node->rpc, METHOD_OUTCOME, "notify_outcome", serve, n);
    rpc_handle(node->rpc, METHOD_IS_OPEN, "notify_is_open", serve, n);
}

void notify_start(struct sql_node *node)
{
    node->notify->watch =
        task_spawn_joinable(node->runtime->cores[0], TASK_TXN, "notify_watch", watch, node->notify);
}

static void await_outcomes(struct task *task, struct notify_node *n, mono_ns until)
{
    task_mask(task);
    while (is_open(n, 0, UINT64_MAX) && env_mono_ns(task->env) < until)
        (void)task_park(task, env_mono_ns(task->env) + MS);
    task_unmask(task);
}

void notify_flush(struct task *task, struct sql_node *node)
{
    if (node->notify)
        await_outcomes(task, node->notify, env_mono_ns(task->env) + ASK_NS);
}

void notify_stop(struct task *task, struct sql_node *node)
{
    if (!node->notify || !node->notify->watch)
        return;
    await_outcomes(task, node->notify, TASK_FOREVER);
    task_cancel(node->notify->watch, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    task_join(task, node->notify->watch);
}

void notify_close(struct sql_node *node)
{
    if (!node->notify)
        return;
    notify_pending_done(&node->notify->held);
    lock_done(&node->notify->lock);
    free(node->notify);
    node->notify = NULL;
}

double notify_queue_usage(struct sql_node *node)
{
    return notify_pending_usage(&node->notify->held);
}
