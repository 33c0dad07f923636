/* object_lock.c: acquires strong locks (SHARE UPDATE EXCLUSIVE or above) on catalog objects. The
 * MARK step records the lock request, called a mark, on every node. CLOSE takes the replicated
 * table lock, and CONFIRM checks that the marks have stayed in place (object_lock.h).
 *
 * The RPC messages are little-endian. X is a transaction ID, which consists of the node that runs
 * the transaction, that node's boot epoch and the transaction number.
 *
 *     MARK     X, oid, mode           -> u8 status, u64 mark number, then by status:
 *                                        0: the object is in use; X of each user
 *                                        1: nothing conflicts
 *                                        2: other requests came first; for each of them
 *                                           X, mode, u8 granted
 *                                        3: as 0, but all users maintain vector indexes
 *                                        The mode OBJECT_COMMITTING gets an empty reply.
 *     CONFIRM  X, oid, mode, number   -> u8, true if that mark has stayed in place
 *     RENEW    n x (X, oid, mode)     no reply
 *     FORGET   X, oid (0: all), mode  -> nothing. It is one-way if it ends no lock request,
 *                                        or follows PUBLISH.
 *
 * A message may have several requests, whose replies are then concatenated.
 */
#include "server/lock/object_lock.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/periodic.h"
#include "planner/catalog/deparse/inherit.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/session_catalog.h"
#include "server/lock/object_mark.h"
#include "server/lock/object_users.h"
#include "server/lock/schema_commit.h"
#include "storage/kv_availability.h"
#include "storage/kv_table_lock.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_MARK = 164, METHOD_CONFIRM = 165, METHOD_RENEW = 166, METHOD_FORGET = 167 };
enum { MARK_BYTES = 21, ID_BYTES = 16, QUEUE_MAX = 16 };
enum { STATUS_USED, STATUS_FREE, STATUS_QUEUED, STATUS_MAINTAINED };

#define MS UINT64_C(1000000)
#define LIFE_NS (1000 * MS)
#define RENEW_NS (300 * MS)
#define LOSS_CHECK_NS (250 * MS)
/* How long after a restart the node reports every object as in use. This covers the lease on the
 * cached catalog that the node held before the restart, plus twice the clock error. */
#define RESTART_GRACE_NS (1600 * MS)

/* ---- messages -------------------------------------------------------------------------------- */

static void put_id(struct buf *out, const struct kv_txn_id *x)
{
    buf_put_le32(out, x->gateway);
    buf_put_le32(out, x->boot_epoch);
    buf_put_le64(out, x->number);
}

static struct kv_txn_id take_id(struct buf_reader *in)
{
    struct kv_txn_id x = {.gateway = buf_take_le32(in)};
    x.boot_epoch = buf_take_le32(in);
    x.number = buf_take_le64(in);
    return x;
}

static void put_mark(struct buf *out, const struct kv_txn_id *x, uint32_t oid, uint8_t mode)
{
    put_id(out, x);
    buf_put_le32(out, oid);
    buf_put_u8(out, mode);
}

static struct object_mark take_mark(struct buf_reader *in)
{
    struct object_mark m = {.owner = take_id(in)};
    m.oid = buf_take_le32(in);
    m.mode = buf_take_u8(in);
    in->bad |= m.mode > KV_ACCESS_EXCLUSIVE;
    return m;
}

/* Returns how long this node keeps another node's lock request `m` without a renewal. The time is
 * extended while the sender or this node is starved of CPU, because a renewal may then be late. */
static mono_ns mark_life_ns(const struct sql_node *node, const struct object_mark *m)
{
    return LIFE_NS + (node->store ? store_patience_us(node->store, m->owner.gateway) * 1000 : 0);
}

/* ---- finding the users of an object ---- */

struct users_call {
    const struct object_mark *mark;
    uint32_t n, maintainer_count;
    /* The IDs of the transactions that use the object. A transaction without an ID is only counted
     * in `n`. */
    struct buf *ids;
};

/* A short step may finish, because frequent locks would otherwise prevent all maintenance. */
static void cancel_slow_maintenance(const struct session *s)
{
    enum { STEP_US_MAX = 1000000 };
    if (store_clock_us(s->node->store) > s->txn.locks->since_us + STEP_US_MAX)
        task_cancel(s->txn.locks->maintainer, ERR_LOCK_NOT_AVAILABLE,
                    "canceling index maintenance because it blocks a lock");
}

static void list_users(struct task *task, void *arg)
{
    enum { WEAK = 1 << KV_ACCESS_SHARE | 1 << KV_ROW_SHARE | 1 << KV_ROW_EXCLUSIVE };
    struct users_call *call = arg;
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        object_give_turn(s, call->mark->oid);
        uint32_t weak = object_modes_held(s->txn.locks, call->mark->oid) & WEAK;
        if (!object_modes_conflict(weak, call->mark->mode))
            continue;
        struct kv_txn_id id = {0};
        if (s->txn.kv)
            id = kv_txn_id_of(s->txn.kv);
        if (object_txn_same(&id, &call->mark->owner))
            continue;
        call->n++;
        if (s->txn.locks->maintainer) {
            call->maintainer_count++;
            cancel_slow_maintenance(s);
        }
        if (id.number)
            put_id(call->ids, &id);
    }
}

/* Handles a MARK message, which records the lock request `m` on this node. The request is recorded
 * before the cores are searched for transactions that use the object, so each such transaction is
 * either found by the search or sees the request. */
static void answer_mark(struct task *task, struct sql_node *node, const struct object_mark *m,
                        struct buf *out)
{
    mono_ns now = env_mono_ns(node->env);
    bool own = m->owner.gateway == kv_self(node->kv);
    uint64_t number = object_marks_put(&node->locks->marks, &m->owner, m->oid, m->mode,
                                       own ? TASK_FOREVER : now + mark_life_ns(node, m), now);
    if (m->mode == OBJECT_COMMITTING) /* It conflicts with no user, and needs no answer. */
        return;

    struct buf ids = {0};
    struct users_call call = {.mark = m, .ids = &ids};
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, list_users, &call);
    struct object_mark made = *m, before[QUEUE_MAX];
    made.number = number;
    uint32_t n = object_marks_before(&node->locks->marks, &made, now, before, QUEUE_MAX);
    bool used = call.n || now < node->locks->ready;
    if (used)
        buf_put_u8(out,
                   call.n && call.n == call.maintainer_count ? STATUS_MAINTAINED : STATUS_USED);
    else
        buf_put_u8(out, n ? STATUS_QUEUED : STATUS_FREE);
    buf_put_le64(out, number);
    for (uint32_t i = 0; i < n && !used; i++) {
        put_id(out, &before[i].owner);
        buf_put_u8(out, before[i].mode);
        buf_put_u8(out, before[i].granted);
    }
    buf_put(out, ids.data, ids.len);
    buf_done(&ids);
}

/* ---- handlers -------------------------------------------------------------------------------- */

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct sql_node *node = ctx;
    struct object_marks *marks = &node->locks->marks;
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    mono_ns now = env_mono_ns(node->env);
    do {
        struct object_mark m = take_mark(&r);
        if (in->method == METHOD_CONFIRM)
            m.number = buf_take_le64(&r);
        if (r.bad)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "object lock message is malformed");
        if (in->method == METHOD_MARK)
            answer_mark(task, node, &m, &out->msg);
        else if (in->method == METHOD_CONFIRM)
            buf_put_u8(&out->msg, object_marks_confirm(marks, &m, now));
        else if (in->method == METHOD_RENEW)
            object_marks_renew(marks, &m, now + mark_life_ns(node, &m), now);
        else
            object_marks_forget(marks, &m, now + LIFE_NS);
    } while (buf_reader_left(&r));
    return 0;
}

void object_locks_open(struct sql_node *node)
{
    struct object_node *n = mem_zalloc(1, sizeof *n);
    uint32_t epoch = node->store ? store_boot_epoch(node->store) : 1;
    object_marks_init(&n->marks, (uint64_t)epoch << 32);
    n->ready = epoch > 1 ? env_mono_ns(node->env) + RESTART_GRACE_NS : 0;
    node->locks = n;
    if (!node->rpc)
        return;
    object_users_open(node);
    rpc_handle(node->rpc, METHOD_MARK, "object_mark", serve, node);
    rpc_handle(node->rpc, METHOD_CONFIRM, "object_confirm", serve, node);
    rpc_handle(node->rpc, METHOD_RENEW, "object_renew", serve, node);
    rpc_handle(node->rpc, METHOD_FORGET, "object_forget", serve, node);
}

void object_locks_close(struct sql_node *node)
{
    if (!node->locks)
        return;
    object_marks_done(&node->locks->marks);
    free(node->locks);
    node->locks = NULL;
}

void object_locks_forget(struct sql_node *node, const struct kv_txn_id *owner)
{
    /* The owner's node renews the requests until all nodes have answered. */
    object_marks_forget(&node->locks->marks, &(struct object_mark){.owner = *owner},
                        env_mono_ns(node->env) + LIFE_NS);
}

void object_locks_note_published(struct session *s, uint64_t sent_ns)
{
    /* A node ignores renewals for only LIFE_NS. If a silent node has delayed the commit, a renewal
     * may have brought the requests back on the others, and FORGET must remove them again. */
    bool was_prompt = env_mono_ns(s->node->env) - sent_ns < LIFE_NS / 2;
    if (s->txn.locks)
        s->txn.locks->is_published = was_prompt;
}

/* Returns the current members of the cluster. A node that has joined since a lock request was sent
 * to all nodes is included, and fails the CONFIRM step because it has no record of the request. */
static struct node_set all_nodes(const struct sql_node *node)
{
    return !node->store || !node->rpc ? node_set_of(kv_self(node->kv)) : store_nodes(node->store);
}

static uint32_t next_node(const struct sql_node *node, uint32_t after)
{
    return node_set_next(all_nodes(node), after);
}

static void send_to_other_nodes(struct task *task, struct sql_node *node, uint16_t method,
                                const struct buf *msg)
{
    struct rpc_call call = {
        .method = method, .cls = RPC_STATEMENT, .msg = msg->data, .msg_len = msg->len};
    /* If the message is lost, the lock request expires on that node by itself. */
    while ((call.to = next_node(node, call.to)))
        if (call.to != kv_self(node->kv))
            (void)rpc_send(task_core(task), node->rpc, &call);
}

void object_locks_renew_loop(struct task *task, struct sql_node *node)
{
    struct err err;
    struct object_marks *marks = &node->locks->marks;
    while (!periodic_sleep(task, RENEW_NS, &err)) {
        if (!object_marks_any(marks))
            continue;
        struct arena arena;
        struct object_mark *own;
        struct buf msg = {0};
        arena_init(&arena, NULL);
        object_marks_drop_old(marks, env_mono_ns(node->env));
        uint32_t n = object_marks_of(marks, kv_self(node->kv), &arena, &own);
        for (uint32_t i = 0; i < n; i++)
            put_mark(&msg, &own[i].owner, own[i].oid, own[i].mode);
        if (n)
            send_to_other_nodes(task, node, METHOD_RENEW, &msg);
        buf_done(&msg);
        arena_done(&arena);
    }
}

/* ---- acquiring a strong lock ---- */

struct asked {
    /* True if the node's lease on its cached catalog has expired, so that its transactions cannot
     * commit. */
    bool gone;
    uint64_t number;
};

struct lock_request {
    struct task *task;
    struct session *s;
    struct kv_txn_id id;
    uint32_t oid;
    uint8_t mode;
    bool nowait, passes;
    /* The IDs of the transactions that use the object in a conflicting mode, and of those whose
     * lock requests are queued ahead of this one. */
    struct buf users, before;
    bool soft; /* True if none of the requests ahead has been granted its lock yet. */
    /* The lowest-numbered node that has answered in this round of MARK messages, and the requests
     * that are ahead there. Nodes may have received two requests in different orders, so that
     * node's queue decides. */
    uint32_t first;
    struct buf queue;
    bool clear;       /* True if no node has reported a user in this round. */
    bool has_clients; /* True if one of those users is not index maintenance. */
    bool confirmed;   /* True if no node has refused a CONFIRM message. */
    struct asked nodes[NODE_SET_MAX + 1];
};

/* Calls `fn` for all nodes in parallel, and then for those that have joined in the meantime. */
static int ask_all(struct lock_request *a, fan_out_fn *fn, struct err *err)
{
    for (struct node_set asked = NODE_SET_EMPTY;;) {
        struct node_set left = node_set_minus(all_nodes(a->s->node), asked);
        if (node_set_is_empty(left))
            return 0;
        int rc = node_fan_out(a->task, "object_lock", left, fn, a, err);
        if (rc)
            return rc;
        asked = node_set_union(asked, left);
    }
}

/* Sends a request to one node, or handles it directly for this node. Sets *answered to false if
 * that node's catalog lease has expired, which means that its transactions can no longer commit. */
static int ask(struct task *task, struct lock_request *a, uint32_t to, uint16_t method,
               const struct buf *msg, struct buf *answer, bool *answered, struct err *err)
{
    struct sql_node *node = a->s->node;
    *answered = true;
    if (to == kv_self(node->kv)) {
        struct rpc_in in = {.method = method, .msg = msg->data, .msg_len = msg->len};
        struct rpc_out out = {0};
        int rc = serve(task, node, &in, &out, err);
        buf_put(answer, out.msg.data, out.msg.len);
        buf_done(&out.msg);
        return rc;
    }
    bool yes;
    struct catalog_call call = {
        .to = to, .method = method, .msg = msg, .locks = true, .answer = answer};
    return catalog_lease_call(task, node, &call, answered, &yes, err);
}

/* Reads the requests that are queued ahead of this one from a MARK reply. As in PostgreSQL's lock
 * queue, a request that is waiting for a lock that this transaction holds is skipped. */
static void take_queue(struct lock_request *a, struct buf_reader *in)
{
    uint32_t held = object_modes_held(a->s->txn.locks, a->oid);
    while (buf_reader_left(in) >= ID_BYTES + 2) {
        struct kv_txn_id x = take_id(in);
        uint8_t mode = buf_take_u8(in);
        bool granted = buf_take_u8(in);
        if (!granted &&
            (a->passes || mode > KV_ACCESS_EXCLUSIVE || object_modes_conflict(held, mode)))
            continue;
        put_id(&a->before, &x);
        a->soft &= !granted;
    }
}

static int mark_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct lock_request *a = arg;
    struct buf msg = {0}, answer = {0};
    struct asked *n = &a->nodes[to];
    bool answered;
    /* Ask again even if no transaction on that node used the object last time, because a waiter
     * there may have been granted its lock since. */
    if (n->gone)
        return 0;
    put_mark(&msg, &a->id, a->oid, a->mode);
    int rc = ask(task, a, to, METHOD_MARK, &msg, &answer, &answered, err);
    struct buf_reader in = buf_reader_of(answer.data, answer.len);
    if (!rc) {
        uint8_t said = answered ? buf_take_u8(&in) : STATUS_FREE;
        bool is_used = said == STATUS_USED || said == STATUS_MAINTAINED;
        n->gone = !answered;
        n->number = answered ? buf_take_le64(&in) : 0;
        a->clear &= !is_used;
        a->has_clients |= said == STATUS_USED;
        if (is_used && !in.bad)
            buf_put(&a->users, in.at, buf_reader_left(&in));
        if (answered && (!a->first || to < a->first)) {
            a->first = to;
            buf_reset(&a->queue);
            if (said == STATUS_QUEUED)
                buf_put(&a->queue, in.at, buf_reader_left(&in));
        }
    }
    buf_done(&msg);
    buf_done(&answer);
    return rc;
}

/* Detects a lock upgrade deadlock early. If another user of the object is already waiting for a
 * lock that this transaction holds, returns KV_WAIT_LIKELY_DEADLOCK, so that this transaction need
 * not wait for the deadlock detector. */
static enum kv_wait_kind hope_for_users(const struct lock_request *a, const struct kv_txn_id *users,
                                        uint32_t n)
{
    uint32_t held = object_modes_held(a->s->txn.locks, a->oid);
    for (uint32_t i = 0; i < n; i++)
        if (object_marks_await(&a->s->node->locks->marks, &users[i], a->oid, held))
            return KV_WAIT_LIKELY_DEADLOCK;
    return KV_WAIT_FOR_HOLDERS;
}

/* Fails if the object is a table of which a part is lost. Its users may be waiting for that part,
 * and those of the other parts must not queue behind this request meanwhile (S36). */
static int check_parts(const struct lock_request *a, struct err *err)
{
    const struct cat_object *table = catalog_view_object(&a->s->view, a->oid), **family;
    if (!table || !table->relation || !table->relation->schema)
        return 0;

    struct arena arena;
    arena_init(&arena, &a->s->account);
    uint32_t count = inherit_family(&a->s->view, table, &arena, &family), lost = 0;
    for (uint32_t i = 0; i < count && !lost; i++)
        if (family[i]->relation->schema)
            lost = kv_table_find_lost_group(a->s->node->kv, family[i]->relation->schema);
    arena_done(&arena);
    return lost ? kv_fail_lost_group(lost, err) : 0;
}

/* Records the lock request on every node. Waits until no transaction uses the object in a
 * conflicting mode and no conflicting request is queued ahead. */
static int wait_for_users(struct lock_request *a, struct object_wait *wait, struct err *err)
{
    const mono_ns until = wait->until;
    mono_ns check_at = env_mono_ns(a->task->env) + LOSS_CHECK_NS;
    for (;;) {
        buf_reset(&a->users);
        buf_reset(&a->before);
        a->soft = a->clear = true;
        a->has_clients = false;
        a->first = 0;
        int rc = ask_all(a, mark_node, err);
        if (rc)
            return rc;
        struct buf_reader queue = buf_reader_of(a->queue.data, a->first ? a->queue.len : 0);
        take_queue(a, &queue);
        bool clear = a->clear;
        if (clear && !a->before.len)
            return 0;
        bool may_fail = a->has_clients || a->before.len;
        if (a->nowait && may_fail)
            return object_refuse_waiting(a->s, a->oid, err);

        mono_ns now = env_mono_ns(a->task->env);
        if (now >= check_at) {
            if (check_parts(a, err))
                return err->code;
            check_at = now + LOSS_CHECK_NS;
        }

        wait->until = may_fail ? until : TASK_FOREVER;
        const struct buf *blockers = clear ? &a->before : &a->users;
        struct kv_txn_id ids[QUEUE_MAX];
        struct buf_reader in = buf_reader_of(blockers->data, blockers->len);
        uint32_t n = 0;
        while (n < QUEUE_MAX && buf_reader_left(&in) >= ID_BYTES)
            ids[n++] = take_id(&in);
        wait->hope = !clear    ? hope_for_users(a, ids, n)
                     : a->soft ? KV_WAIT_IN_QUEUE
                               : KV_WAIT_FOR_HOLDERS;
        rc = object_wait_more(a->task, a->s, wait, ids, n, err);
        if (rc)
            return rc;
        a->passes |= wait->passes;
    }
}

static int confirm_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct lock_request *a = arg;
    struct buf msg = {0}, answer = {0};
    bool answered;
    put_mark(&msg, &a->id, a->oid, a->mode);
    buf_put_le64(&msg, a->nodes[to].number);
    int rc = ask(task, a, to, METHOD_CONFIRM, &msg, &answer, &answered, err);
    a->confirmed &= !rc && (!answered || (answer.len && answer.data[0]));
    buf_done(&msg);
    buf_done(&answer);
    return rc;
}

static int confirm(struct lock_request *a, fan_out_fn *fn, bool *confirmed, struct err *err)
{
    a->confirmed = true;
    int rc = ask_all(a, fn, err);
    *confirmed = !rc && a->confirmed;
    return rc;
}

/* Makes one attempt to acquire a strong lock. It records the request on all nodes, takes the
 * replicated table lock, and confirms that the request has stayed in place everywhere. Sets
 * *confirmed to false if a transaction may have started to use the object before the replicated
 * table lock was taken. */
static int lock_once(struct lock_request *a, const struct kv_schema *table, bool *confirmed,
                     struct err *err)
{
    struct kv_txn *txn = session_kv(a->s);
    uint32_t seq = kv_savepoint(txn);
    /* SHARE UPDATE EXCLUSIVE on a table conflicts with no ordinary read or write, so there is no
     * need to notify the nodes and wait for transactions that use the table. */
    bool marks = !table || a->mode != KV_SHARE_UPDATE_EXCLUSIVE;
    struct object_wait wait;
    int rc = 0;
    memset(a->nodes, 0, sizeof a->nodes);
    if (marks) {
        object_wait_begin(a->s, a->oid, a->mode, &wait);
        rc = wait_for_users(a, &wait, err);
        object_wait_end(a->s);
    }
    if (!rc && table)
        rc = kv_table_lock_acquire(a->task, txn, table, a->mode, a->nowait ? KV_NOWAIT : KV_WAIT,
                                   err);
    *confirmed = true;
    if (!rc && marks)
        rc = confirm(a, confirm_node, confirmed, err);
    if (!rc && !*confirmed) {
        rc = kv_rollback_to(a->task, txn, seq, err);
        if (!rc)
            kv_unlock_since(a->task, txn, seq);
    }
    return rc;
}

static bool is_held(const struct object_locks *l, uint32_t oid, storage_id storage, uint8_t mode)
{
    uint32_t modes = 0;
    for (uint32_t i = 0; l && i < l->n; i++)
        if (l->held[i].oid == oid && l->held[i].storage == storage && !l->held[i].waits)
            modes |= 1u << l->held[i].mode;
    return object_modes_cover(modes, mode);
}

static void remember_marks(const struct lock_request *a, struct object_hold *hold)
{
    for (uint32_t to = 0; (to = next_node(a->s->node, to));)
        hold->n_marks = to + 1;
    hold->marks = arena_array(&a->s->txn.arena, uint64_t, hold->n_marks);
    for (uint32_t to = 0; to < hold->n_marks; to++)
        hold->marks[to] = a->nodes[to].number;
}

int object_lock(struct task *task, struct session *s, uint32_t oid, const struct kv_schema *table,
                uint8_t mode, bool nowait, bool *held, struct err *err)
{
    storage_id storage = table ? table->id : 0;
    struct object_locks *l = object_locks_need(s);
    *held = is_held(l, oid, storage, mode);
    if (*held)
        return 0;
    if (session_catalog_find(s, oid)) { /* No other session can see a private object. */
        object_remember(s, oid, mode)->storage = storage;
        return 0;
    }
    int rc = table ? kv_table_await_groups(task, session_kv(s), table, err) : 0;
    if (rc)
        return rc;
    struct lock_request a = {.task = task,
                             .s = s,
                             .id = kv_txn_id_of(session_kv(s)),
                             .oid = oid,
                             .mode = mode,
                             .nowait = nowait};
    uint32_t at = l->n;
    object_remember(s, oid, mode)->waits = true;
    l->id = a.id;
    object_awaits(s, oid, mode);
    for (bool confirmed = false; !rc && !confirmed;)
        rc = lock_once(&a, table, &confirmed, err);
    object_awaits(s, 0, 0);
    buf_done(&a.users);
    buf_done(&a.before);
    buf_done(&a.queue);
    if (!rc) {
        l->held[at].waits = false;
        l->held[at].storage = storage;
    }
    if (!rc && !table)
        remember_marks(&a, &l->held[at]);
    return rc;
}

/* ---- locking several objects together ---- */

struct joint_request {
    struct lock_request request; /* It comes first, because ask_all passes it on. */
    const uint32_t *oids;
    uint32_t count;
    uint32_t free_count; /* No node has reported a conflict on this many leading objects. */
    struct buf numbers[NODE_SET_MAX + 1]; /* Each node's mark numbers, as u64. */
};

/* Sends one message for the objects from `first` up to, but not including, `end`. */
static int ask_jointly(struct task *task, struct joint_request *j, uint32_t to, uint16_t method,
                       uint32_t first, uint32_t end, struct buf *answer, struct err *err)
{
    struct lock_request *a = &j->request;
    struct buf_reader numbers = buf_reader_of(j->numbers[to].data, j->numbers[to].len);
    struct buf msg = {0};
    bool answered = false;
    for (uint32_t i = first; i < end; i++) {
        put_mark(&msg, &a->id, j->oids[i], a->mode);
        if (method == METHOD_CONFIRM)
            buf_put_le64(&msg, buf_reader_left(&numbers) ? buf_take_le64(&numbers) : 0);
    }
    int rc = ask(task, a, to, method, &msg, answer, &answered, err);
    a->nodes[to].gone = !answered;
    buf_done(&msg);
    return rc;
}

static int mark_jointly(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct joint_request *j = arg;
    struct buf answer = {0};
    uint32_t count = 0;
    int rc = ask_jointly(task, j, to, METHOD_MARK, 0, j->count, &answer, err);
    for (struct buf_reader in = buf_reader_of(answer.data, answer.len);
         buf_reader_left(&in) && buf_take_u8(&in) == STATUS_FREE; count++)
        buf_put_le64(&j->numbers[to], buf_take_le64(&in));
    if (!j->request.nodes[to].gone && count < j->free_count)
        j->free_count = count;
    buf_done(&answer);
    return rc;
}

static int confirm_jointly(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct joint_request *j = arg;
    struct buf answer = {0};
    int rc = ask_jointly(task, j, to, METHOD_CONFIRM, 0, j->free_count, &answer, err);
    j->request.confirmed &=
        j->request.nodes[to].gone ||
        (answer.len && answer.len == j->free_count && !memchr(answer.data, 0, answer.len));
    buf_done(&answer);
    return rc;
}

/* Waits for the answer, so that the next MARK of these objects cannot overtake the message. */
static int forget_jointly(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct joint_request *j = arg;
    struct buf answer = {0};
    int rc = ask_jointly(task, j, to, METHOD_FORGET, j->free_count, j->count, &answer, err);
    buf_done(&answer);
    return rc;
}

/* Takes the replicated locks of the free tables, or clears *is_locked if one is not available. A
 * wait would hold the locks of later tables, and could deadlock where PostgreSQL does not. */
static int try_table_locks(const struct joint_request *j, const struct kv_schema *const *tables,
                           bool *is_locked, struct err *err)
{
    const struct lock_request *a = &j->request;
    const struct kv_schema **stored = mem_alloc(j->free_count * sizeof(struct kv_schema *));
    uint32_t count = 0;
    for (uint32_t i = 0; i < j->free_count; i++)
        if (tables[i])
            stored[count++] = tables[i];
    int rc =
        kv_table_locks_acquire(a->task, session_kv(a->s), stored, count, a->mode, KV_NOWAIT, err);
    free((void *)stored);
    *is_locked = !rc;
    if (rc != ERR_LOCK_NOT_AVAILABLE)
        return rc;
    err_clear(err);
    return task_check(a->task, err);
}

/* Takes each step of lock_once for all free objects before the next step. */
static int lock_jointly(struct joint_request *j, const struct kv_schema *const *tables,
                        struct err *err)
{
    struct lock_request *a = &j->request;
    struct kv_txn *txn = session_kv(a->s);
    uint32_t seq = kv_savepoint(txn);
    bool has_marks = a->mode != KV_SHARE_UPDATE_EXCLUSIVE, is_locked = true;
    if ((has_marks && ask_all(a, mark_jointly, err)) ||
        (j->free_count && try_table_locks(j, tables, &is_locked, err)) ||
        (j->free_count && is_locked && has_marks && confirm(a, confirm_jointly, &is_locked, err)))
        return err->code;
    if (!is_locked) {
        if (kv_rollback_to(a->task, txn, seq, err))
            return err->code;
        kv_unlock_since(a->task, txn, seq);
        j->free_count = 0;
    }
    return has_marks && j->free_count < j->count ? ask_all(a, forget_jointly, err) : 0;
}

static void remember_joint_marks(struct joint_request *j, uint32_t index, struct object_hold *hold)
{
    struct lock_request *a = &j->request;
    size_t at = index * sizeof(uint64_t);
    for (uint32_t to = 0; (to = next_node(a->s->node, to));)
        a->nodes[to].number = at < j->numbers[to].len ? load_le64(j->numbers[to].data + at) : 0;
    remember_marks(a, hold);
}

int object_lock_unused(struct task *task, struct session *s, const uint32_t *oids,
                       const struct kv_schema *const *tables, uint8_t mode, uint32_t *count,
                       struct err *err)
{
    for (uint32_t i = 0; i < *count; i++)
        if (tables[i] && kv_table_await_groups(task, session_kv(s), tables[i], err))
            return err->code;

    struct object_locks *l = object_locks_need(s);
    uint32_t at = l->n;
    l->id = kv_txn_id_of(session_kv(s));
    struct joint_request j = {.request = {.task = task, .s = s, .id = l->id, .mode = mode},
                              .oids = oids,
                              .count = *count,
                              .free_count = *count};
    for (uint32_t i = 0; i < j.count; i++)
        object_remember(s, oids[i], mode)->waits = true;
    int rc = lock_jointly(&j, tables, err);
    for (uint32_t i = 0; !rc && i < j.free_count; i++) {
        l->held[at + i].waits = false;
        if (tables[i])
            l->held[at + i].storage = tables[i]->id;
        else
            remember_joint_marks(&j, i, &l->held[at + i]);
    }
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++)
        buf_done(&j.numbers[node]);
    if (rc)
        return rc;
    l->n = at + j.free_count;
    *count = j.free_count;
    return 0;
}

/* ---- checking the locks before a commit ---- */

static int confirm_held_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct lock_request *a = arg;
    const struct object_locks *l = a->s->txn.locks;
    struct buf msg = {0}, answer = {0};
    bool answered = false;
    for (const struct object_hold *h = l->held; h < l->held + l->n; h++) {
        if (!h->marks)
            continue;
        put_mark(&msg, &l->id, h->oid, h->mode);
        buf_put_le64(&msg, to < h->n_marks ? h->marks[to] : 0);
    }
    int rc = msg.len ? ask(task, a, to, METHOD_CONFIRM, &msg, &answer, &answered, err) : 0;
    a->confirmed &= !answered || (answer.len && !memchr(answer.data, 0, answer.len));
    buf_done(&msg);
    buf_done(&answer);
    return rc;
}

/* Confirms that all nodes still record this transaction's strong locks on objects that have no
 * replicated table lock. Only these in-memory records protect such objects, and they may have
 * expired while this node was cut off from the cluster. */
static int confirm_held(struct task *task, struct session *s, bool *confirmed, struct err *err)
{
    struct lock_request a = {.task = task, .s = s};
    return confirm(&a, confirm_held_node, confirmed, err);
}

int object_locks_check(struct task *task, struct session *s, struct err *err)
{
    const struct object_locks *l = s->txn.locks;
    bool held = false;
    if (!l || catalog_lease_held_since(s->node, l->since_us))
        return 0;
    int rc = catalog_lease_unrevoked_since(task, s->node, l->since_us, &held, err);
    if (!rc && held && l->id.number) {
        rc = confirm_held(task, s, &held, err);
        if (!rc && held) /* Check the catalog lease again, because the confirmation took time. */
            rc = catalog_lease_unrevoked_since(task, s->node, l->since_us, &held, err);
    }
    if (rc || held)
        return rc;
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not commit: this node was cut off from the cluster while the transaction held "
            "object locks");
    return err_hint(err, "The transaction might succeed if retried.");
}

/* ---- releasing locks ---- */

struct release {
    struct sql_node *node;
    const struct buf *msg;
};

/* A node that gives no answer is not asked again, because its marks expire within the timeout. */
static int release_on_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    const struct release *release = arg;
    const struct sql_node *node = release->node;
    struct rpc_call call = {.to = to,
                            .method = METHOD_FORGET,
                            .cls = RPC_STATEMENT,
                            .msg = release->msg->data,
                            .msg_len = release->msg->len,
                            .timeout_ns = LIFE_NS + (store_patience_us(node->store, to) * 1000)};
    struct rpc_reply reply;
    struct err unanswered;
    if (!rpc_call(task, node->rpc, &call, &reply, &unanswered))
        rpc_reply_done(&reply);
    return 0;
}

/* Sends a FORGET message to the other nodes. If it ends a lock request, waits for their answers, so
 * that a client that learns of the release finds the object free on every node (S38). */
static void forget_elsewhere(struct task *task, struct sql_node *node, const struct buf *msg,
                             bool ends_request)
{
    if (!ends_request) {
        send_to_other_nodes(task, node, METHOD_FORGET, msg);
        return;
    }

    struct node_set others = node_set_without(all_nodes(node), kv_self(node->kv));
    struct err impossible; /* No call fails, and the task cannot be canceled. */
    task_mask(task);
    (void)!node_fan_out(task, "object_unlock", others, release_on_node,
                        &(struct release){node, msg}, &impossible);
    task_unmask(task);
}

/* Returns whether the request for this lock may have set marks on the other nodes. */
static bool sets_marks(const struct object_hold *hold)
{
    return hold->mode > KV_SHARE_UPDATE_EXCLUSIVE ||
           (hold->mode == KV_SHARE_UPDATE_EXCLUSIVE && !hold->storage);
}

void object_unlock_to(struct task *task, struct session *s, uint32_t n)
{
    struct object_locks *l = s->txn.locks;
    if (!l || l->n <= n)
        return;

    struct buf msg = {0};
    schema_commit_note_tables(s);
    while (l->n > n) {
        const struct object_hold *h = &l->held[--l->n];
        if (!sets_marks(h) || !l->id.number || session_catalog_find(s, h->oid))
            continue;
        object_marks_drop(&s->node->locks->marks, &l->id, h->oid, h->mode);
        put_mark(&msg, &l->id, h->oid, h->mode);
    }

    if (msg.len)
        forget_elsewhere(task, s->node, &msg, true);
    buf_done(&msg);
}

void object_unlock_all(struct task *task, struct session *s)
{
    const struct object_locks *l = s->txn.locks;
    bool is_known_elsewhere = l && l->id.number;
    if (is_known_elsewhere)
        object_marks_drop(&s->node->locks->marks, &l->id, 0, 0);
    schema_commit_note_tables(s);
    s->view_state.stamp += object_locks_kept(l) != NULL; /* Plans must omit them now. */
    s->txn.locks = NULL;
    if (!is_known_elsewhere)
        return;

    /* After PUBLISH, the message is only for a node that was skipped, and needs no answer. */
    bool ends_request = false;
    for (uint32_t i = 0; !l->is_published && i < l->n; i++)
        ends_request |= sets_marks(&l->held[i]);

    struct buf msg = {0};
    put_mark(&msg, &l->id, 0, 0);
    forget_elsewhere(task, s->node, &msg, ends_request);
    buf_done(&msg);
}

/* ---- marks without a lock ---- */

void object_announce(struct task *task, struct session *s, uint32_t oid, uint8_t mode)
{
    struct object_mark mark = {.owner = kv_txn_id_of(session_kv(s)), .oid = oid, .mode = mode};
    struct buf msg = {0}, answer = {0};
    object_locks_need(s)->id = mark.owner;
    put_mark(&msg, &mark.owner, oid, mode);
    send_to_other_nodes(task, s->node, METHOD_MARK, &msg);
    answer_mark(task, s->node, &mark, &answer);
    buf_done(&msg);
    buf_done(&answer);
}

void object_retract(struct task *task, struct session *s, uint32_t oid, uint8_t mode)
{
    const struct kv_txn_id *id = &s->txn.locks->id;
    struct buf msg = {0};
    object_marks_drop(&s->node->locks->marks, id, oid, mode);
    put_mark(&msg, id, oid, mode);
    forget_elsewhere(task, s->node, &msg, false);
    buf_done(&msg);
}

static bool is_reserved(struct session *s, uint32_t oid, struct kv_txn_id *owner)
{
    struct kv_txn_id self = kv_txn_id_of(session_kv(s));
    return object_marks_find_reservation(&s->node->locks->marks, &self, oid,
                                         env_mono_ns(s->node->env), owner);
}

bool object_is_reserved(struct session *s, uint32_t oid)
{
    struct kv_txn_id owner;
    return !object_modes_held(s->txn.locks, oid) && is_reserved(s, oid, &owner);
}

int object_await_reservation(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                             struct err *err)
{
    struct kv_txn_id owner;
    struct object_wait wait;
    int rc = 0;
    if (!object_is_reserved(s, oid))
        return 0;
    object_awaits(s, oid, mode);
    object_wait_begin(s, oid, mode, &wait);
    wait.hope = KV_WAIT_IN_QUEUE;
    while (!rc && !wait.passes && is_reserved(s, oid, &owner))
        rc = object_wait_more(task, s, &wait, &owner, 1, err);
    object_wait_end(s);
    object_awaits(s, 0, 0);
    return rc;
}

int object_mark_commit(struct task *task, struct session *s, const uint32_t *oids, uint32_t count,
                       struct err *err)
{
    struct kv_txn_id owner = object_locks_need(s)->id = kv_txn_id_of(session_kv(s));
    struct buf msg = {0};
    for (uint32_t i = 0; i < count; i++) {
        put_mark(&msg, &owner, oids[i], OBJECT_COMMITTING);
        object_marks_put(&s->node->locks->marks, &owner, oids[i], OBJECT_COMMITTING, TASK_FOREVER,
                         env_mono_ns(s->node->env));
    }

    int rc = catalog_lease_tell_all(task, s->node, METHOD_MARK, &msg, err);
    buf_done(&msg);
    return rc;
}
