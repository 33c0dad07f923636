#include "storage/txn/route/txn_route.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "base/rpc/rpc_crash.h"
#include "storage/kv_availability.h"
#include "storage/kv_commit_lease.h"
#include "storage/kv_commit_ticket.h"
#include "storage/kv_lock_lease.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"
#include "storage/tablet/store_requests.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/group/range_gossip.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/route/lock_log.h"
#include "storage/txn/route/nearest_replica.h"
#include "storage/txn/route/txn_buffer.h"

enum { ROWS_BODY_BYTES = 32 << 10, NEAR_ROUND_TRIP_US = 5000 };

struct core_eval {
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    struct err err;
    int code;
};

static void run_core_eval(struct task *task, void *arg)
{
    struct core_eval *e = arg;
    e->code = e->g->kv->serve(task, e->g, e->call, e->result, &e->err);
}

int txn_ask_local(struct task *task, struct kv *kv, struct txn_group *g,
                  const struct txn_call *call, struct txn_result *result, struct err *err)
{
    struct core *core = store_group_core(kv->store, call->group);
    assert(group_id(g->group) == call->group);
    int code = kv->serve(task, g, call, result, err);
    if (code || result->status != TXN_BUSY || core == task_core(task))
        return code;
    struct core_eval e = {.g = g, .call = call, .result = result};
    err_clear(&e.err);
    core_call_cancelable(task, core, task->cls, run_core_eval, &e);
    assert(!e.code || e.err.code);
    if (e.code && err)
        *err = e.err;
    return e.code;
}

/* ---- sending -------------------------------------------------------------------------------- */

/* On a slow link, requests must not queue behind long ones, and renewals of locks behind any.
 * Shorter rows avoid the low CPU priority of the bulk connection if the node is near. */
static enum rpc_class choose_class(const struct kv *kv, node_id to, const struct txn_call *call)
{
    if (call->op == TXN_OP_KEPT)
        return RPC_CONSENSUS;
    if (call->body_len > ROWS_BODY_BYTES && store_round_trip_us(kv->store, to) > NEAR_ROUND_TRIP_US)
        return RPC_BULK;
    return call->body_len > BUF_LONG ? RPC_BULK : RPC_STATEMENT;
}

/* One try at one node. *maybe: it may have been executed though no answer came. */
static int send_once(struct task *task, struct kv *kv, node_id to, const struct txn_call *call,
                     uint64_t timeout_ns, struct txn_result *result, bool *maybe, struct err *err)
{
    struct buf message = {0};
    struct rpc_reply reply;
    struct err lost;
    struct txn_call head = *call;
    bool aside = call->body_len > BUF_LONG;
    *maybe = false;
    if (aside)
        head.body_len = 0;
    range_gossip_put_request(kv, to, &message);
    txn_call_encode(&head, env_mono_ns(kv->env), &message);
    mem_tag_buf(BUDGET_RPC, &message);
    struct rpc_call rpc = {
        .to = to,
        .method = TXN_METHOD_CALL,
        .cls = choose_class(kv, to, call),
        .msg = message.data,
        .msg_len = message.len,
        .payload = aside ? call->body : NULL,
        .payload_len = aside ? call->body_len : 0,
        .timeout_ns = timeout_ns,
    };
    int code = rpc_call(task, kv->rpc, &rpc, &reply, &lost);
    buf_done(&message);
    if (code == ERR_PROGRAM_LIMIT_EXCEEDED) /* no other node would take it */
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "%s", lost.message);
    if (code) {
        *maybe = code != ERR_CONNECTION_DOES_NOT_EXIST;
        result->status = *maybe ? TXN_UNSURE : TXN_ELSEWHERE;
        return 0;
    }
    result->body.task = task;
    struct buf_reader response = buf_reader_of(reply.msg, reply.msg_len);
    range_gossip_take_response(kv, to, &response);
    code = txn_result_decode(response.at, buf_reader_left(&response), result, err);
    if (reply.payload_len)
        buf_put(&result->body, reply.payload, reply.payload_len);
    if (call->op == TXN_OP_LOCK)
        mem_tag_buf(BUDGET_RPC, &result->body);
    result->body.task = NULL;
    rpc_reply_done(&reply);
    return code;
}

/* Whom to ask next: the hinted leader, else the replicas in turn. 0: nobody. */
static node_id choose_node(struct kv *kv, uint32_t group, uint32_t attempt, node_id hint)
{
    struct store_route route;
    if (!store_route(kv->store, group, &route))
        return 0;
    if (hint && !store_is_fenced(kv->store, group, hint))
        return hint;
    if (route.leader_node)
        return route.leader_node;
    for (uint32_t i = 0; !attempt && i < route.n_replicas; i++)
        if (!txn_node_is_far(kv, route.nodes[i]))
            return route.nodes[i];
    return route.n_replicas ? route.nodes[attempt % route.n_replicas] : 0;
}

static int fail_no_leader(struct kv *kv, const struct txn_call *call, uint64_t now_ns,
                          uint8_t status, struct err *err)
{
    if (call->deadline_ns && now_ns >= call->deadline_ns)
        return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
    /* A leader that has lost its majority also answers that it is busy, until it resigns. */
    if (status == TXN_BUSY && !kv_group_is_lost(kv, call->group))
        return err_set(err, ERR_SYSTEM_ERROR, "group %u was too busy to accept the request in time",
                       call->group);
    return kv_fail_lost_group(call->group, err);
}

/* Megabytes are sent to who can take them now: a leader that is busy or gone is waited for without
 * them. False: it is not the one, *result says why. */
static bool is_ready(struct task *task, struct kv *kv, node_id to, const struct txn_call *call,
                     struct txn_result *result)
{
    struct txn_call look = *call;
    struct err ignored;
    bool maybe;
    look.op = TXN_OP_LOOK;
    look.request = 0;
    look.n_void = 0;
    look.body_len = 0;
    bool failed = send_once(task, kv, to, &look, TXN_CALL_NS / 2, result, &maybe, &ignored);
    if (failed || maybe)
        result->status = TXN_ELSEWHERE;
    return result->status == TXN_OK;
}

/* Makes one attempt at the local replica `g`, or at node `to` if `g` is NULL. */
static int send_plain(struct task *task, struct kv *kv, struct txn_group *g, node_id to,
                      const struct txn_call *call, uint64_t left_ns, struct txn_result *result,
                      bool *maybe, struct err *err)
{
    if (g) {
        struct txn_call direct = *call;
        direct.request = 0; /* an answer cannot get lost on the way */
        return txn_ask_local(task, kv, g, &direct, result, err);
    }
    int code = send_once(task, kv, to, call, left_ns, result, maybe, err);
    if (!code && result->status == TXN_OK && call->request && OPTIMIZATION(request_repeated))
        code = send_once(task, kv, to, call, left_ns, result, maybe, err);
    return code;
}

/* Makes one attempt with the transaction's buffered writes in front of the body. */
static int send_with_writes(struct task *task, struct kv *kv, struct txn_group *g, node_id to,
                            const struct txn_call *call, uint64_t left_ns,
                            struct txn_result *result, bool *maybe, struct err *err)
{
    struct txn_call carrier = *call;
    struct buf body = {0};
    bool is_long = call->body_len > BUF_LONG;
    if (is_long) { /* An empty request goes ahead, which avoids a copy of the body. */
        carrier.op = TXN_OP_BATCH;
        carrier.flags = 0;
        carrier.request = carrier.body_len = 0;
    }
    uint64_t last = txn_buffer_attach(kv, &carrier, &body);
    int code = send_plain(task, kv, g, to, &carrier, left_ns, result, maybe, err);
    buf_done(&body);
    if (code || result->status != TXN_OK)
        return code;
    txn_buffer_acknowledge(kv, &carrier, last, result->lock_epoch);
    if (is_long && lock_log_is_stale(kv, call, result->lock_epoch)) {
        result->status = TXN_BUSY;
        return 0;
    }
    return is_long ? send_plain(task, kv, g, to, call, left_ns, result, maybe, err) : 0;
}

static int send_to(struct task *task, struct kv *kv, node_id to, const struct txn_call *call,
                   uint64_t left_ns, struct txn_result *result, bool *maybe, struct err *err)
{
    struct txn_group *g = to == kv->self || !to ? txn_local_group(kv, call->group) : NULL;
    *maybe = false;
    result->lock_epoch = result->incarnation = 0;
    if (!g && (!to || to == kv->self)) {
        result->status = TXN_ELSEWHERE;
        result->hint = 0;
        return 0;
    }
    if (!g && call->body_len > BUF_LONG && !is_ready(task, kv, to, call, result))
        return 0;
    /* Without buffered writes, a local snapshot request may need no message (R24). */
    if (!(g && call->op == TXN_OP_OPEN) && txn_buffer_precedes(kv, call))
        return send_with_writes(task, kv, g, to, call, left_ns, result, maybe, err);
    return send_plain(task, kv, g, to, call, left_ns, result, maybe, err);
}

/* Turns the response of a deposed leader into a reason to repeat the request (failover.md, G3). */
static bool discard_if_stale(struct kv *kv, const struct txn_call *call, struct txn_result *result,
                             struct err *err)
{
    if (!txn_op_changes_locks(call->op) || !lock_log_is_stale(kv, call, result->lock_epoch))
        return false;
    if (err && result->status == TXN_FAILED)
        err_clear(err);
    *result =
        (struct txn_result){.status = TXN_ELSEWHERE, .clock = result->clock, .body = result->body};
    return true;
}

/* May wait for another transaction at the leader, for as long as it takes. */
static bool may_wait(uint8_t op)
{
    return op == TXN_OP_WRITE || op == TXN_OP_LOCK || op == TXN_OP_CHANGE || op == TXN_OP_SCAN ||
           op == TXN_OP_GATE || op == TXN_OP_GATE_WAIT || op == TXN_OP_DRAIN ||
           op == TXN_OP_HISTORY || op == TXN_OP_CERTIFY || op == TXN_OP_FIRST_SCAN ||
           op == TXN_OP_BATCH || op == TXN_OP_COPY_READ || op == TXN_OP_HISTORY_WITHOUT ||
           op == TXN_OP_HISTORY_HELD || op == TXN_OP_HISTORY_MARKED || op == TXN_OP_HISTORY_PART;
}

/* Learns from an answer that settled nothing; returns whom to ask next, 0 = look again after a
 * pause. */
static node_id learn_route(struct kv *kv, const struct txn_call *call, node_id asked,
                           const struct txn_result *result)
{
    if (result->status == TXN_BUSY)
        return 0;
    node_id hint = result->status == TXN_ELSEWHERE && result->hint != asked ? result->hint : 0;
    store_leader_hint(kv->store, call->group, hint);
    return hint;
}

/* The clock by which a request gives up. It stands still while this node is paused. */
static int64_t running_ns(const struct kv *kv)
{
    uint64_t now = env_mono_ns(kv->env);
    return (int64_t)now - (int64_t)store_paused_us(kv->store) * 1000;
}

/* Returns true if no leader has answered for too long. `heard_ns` is a value of running_ns. */
static bool is_leader_overdue(struct kv *kv, const struct txn_call *call, int64_t heard_ns)
{
    /* The users of a table wait behind its lock and its change (S36), and statistics can be left
     * out. The loss may show only now, because a resigned leader stays in the route until asked. */
    bool is_impatient =
        call->op == TXN_OP_GATE || call->op == TXN_OP_CHANGE || call->op == TXN_OP_RANGE_STATS;

    /* The LSNs of other databases leave out a lost tablespace (journal.md, J16). */
    is_impatient |= call->op == TXN_OP_JOURNAL && !call->deadline_ns &&
                    store_group_tablespace(kv->store, call->group) != TABLESPACE_DEFAULT;
    if (is_impatient && kv_group_is_lost(kv, call->group))
        return true;

    int64_t gives_up = heard_ns + (int64_t)(TXN_CALL_NS + store_patience_any_us(kv->store) * 1000);
    return running_ns(kv) >= gives_up;
}

/* How long one attempt may take. A leader that dies ends the connection in any case. */
static uint64_t attempt_timeout_ns(const struct kv *kv, const struct txn_call *call, uint64_t now)
{
    uint64_t usual = TXN_CALL_NS / 2 + store_patience_any_us(kv->store) * 1000;
    uint64_t left = call->deadline_ns ? call->deadline_ns - now : RPC_NO_TIMEOUT;
    /* Rows take as long as the links need. A leader that cannot replicate them resigns. */
    bool has_rows =
        call->op == TXN_OP_BULK || call->op == TXN_OP_RANGE || call->body_len > ROWS_BODY_BYTES;
    return may_wait(call->op) || has_rows || left < usual ? left : usual;
}

bool txn_try_node(struct task *task, struct kv *kv, node_id to, const struct txn_call *call,
                  struct txn_result *result)
{
    struct err ignored;
    bool maybe;
    uint64_t now = env_mono_ns(kv->env), left = TXN_CALL_NS / 2;
    if (call->deadline_ns && call->deadline_ns <= now)
        return false;
    if (call->deadline_ns && call->deadline_ns - now < left)
        left = call->deadline_ns - now;
    err_clear(&ignored);
    return !send_once(task, kv, to, call, left, result, &maybe, &ignored) &&
           result->status == TXN_OK;
}

/* Lets the call expire, and sets *may_send if this node has its lease (R20) and the session its
 * locks (L9). The clock is read first, so that a pause after the check cannot extend its life. */
static int check_lease(struct kv *kv, struct txn_call *call, uint32_t attempt,
                       hlc_time leader_clock, bool *may_send, struct err *err)
{
    hlc_time now = hlc_now(kv->hlc);
    call->flags |= TXN_CALL_EXPIRES;
    call->clock = now > leader_clock ? now : leader_clock;
    if (!attempt && OPTIMIZATION(commit_expired))
        call->clock = 0;
    uint64_t asked_us = store_clock_us(kv->store);
    const struct kv_client *holder = call->lock_holder;
    if (holder && holder->has_lost_lock)
        return kv_lock_lease_fail(err);
    *may_send = !holder || !holder->locks_renewed_us ||
                asked_us <= holder->locks_renewed_us + KV_LOCK_FRESH_US;
    if (!*may_send || !call->lease_since_us)
        return 0;
    *may_send = store_is_unrevoked_since(kv->store, call->lease_since_us);
    if (*may_send || !store_has_quorum_since(kv->store, asked_us + 1))
        return 0;
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not commit: this node was cut off from the cluster after the transaction got "
            "its ID");
    return err_hint(err, "The transaction might succeed if retried.");
}

int txn_send(struct task *task, struct kv *kv, struct txn_call *call, bool repeatable,
             struct txn_result *result, struct err *err)
{
    int64_t heard = running_ns(kv); /* when a leader was last there */
    uint64_t until = call->deadline_ns ? call->deadline_ns : TASK_FOREVER;
    uint64_t pause = TXN_MS;
    node_id hint = 0;
    assert(call->group && call->group <= TXN_GROUP_ID_MAX);
    /* The system group follows the users of sequences, and not those of snapshots or of DDL. */
    bool is_workload = call->group != PLACE_SYSTEM_GROUP || call->op == TXN_OP_COUNTER;
    if (is_workload && !(call->txn.number & KV_TXN_FOR_OTHER_NODE))
        store_count_request(kv->store, call->group);
    for (uint32_t attempt = 0;; attempt++) {
        uint64_t now = env_mono_ns(kv->env);
        if (now >= until || (attempt && is_leader_overdue(kv, call, heard)) ||
            atomic_load(&kv->stopping))
            return fail_no_leader(kv, call, now, result->status, err);
        uint64_t left = attempt_timeout_ns(kv, call, now);
        bool maybe = false, may_send = true;
        node_id to = choose_node(kv, call->group, attempt, hint);
        call->clock = hlc_last(kv->hlc);
        if ((call->lease_since_us || call->lock_holder) &&
            check_lease(kv, call, attempt, result->clock, &may_send, err))
            return err->code;
        if (!may_send)
            result->status = TXN_BUSY;
        result->hint = 0;
        result->clock = 0; /* only who leads tells it */
        bool was_alive = to && store_node_alive(kv->store, to);
        int code = may_send ? send_to(task, kv, to, call, left, result, &maybe, err) : 0;
        if (repeatable && may_send && discard_if_stale(kv, call, result, err))
            code = 0;
        if (code)
            return code;
        if (result->clock)
            (void)!hlc_merge(kv->hlc, result->clock);
        /* A guess may have been right, also at this node. Plans have no fragments without it. */
        if (result->status == TXN_OK)
            store_leader_hint(kv->store, call->group, to ? to : kv->self);
        bool unsure = maybe || result->status == TXN_UNSURE; /* it may have been done */
        if ((unsure && !repeatable) || result->status == TXN_OK || result->status == TXN_REFUSED ||
            result->status == TXN_MOVED ||
            (result->status == TXN_UNSURE && !maybe && to == kv->self))
            return 0;
        code = maybe && task->has_crashed_callee ? rpc_crash_fail(err) : task_check(task, err);
        if (code)
            return code;
        /* The time for an election begins when a leader falls silent, not when the wait began. */
        bool has_reached = maybe && (was_alive || store_node_alive(kv->store, to));
        if (may_wait(call->op) &&
            ((may_send && result->status == TXN_BUSY) || result->clock || has_reached))
            heard = running_ns(kv);
        /* A write stall may last for any time. */
        if ((result->status == TXN_BUSY || has_reached) &&
            store_stall_pressure(kv->store, call->group)) {
            heard = running_ns(kv);
            if (call->op == TXN_OP_COMMIT || call->op == TXN_OP_PREPARE || call->op == TXN_OP_PARK)
                until = call->deadline_ns = env_mono_ns(kv->env) + TXN_COMMIT_NS;
        }
        hint = learn_route(kv, call, to, result);
        if (hint && attempt < 3)
            continue;
        code = task_sleep(task, pause, err);
        if (code)
            return code;
        pause = pause < 32 * TXN_MS ? 2 * pause : pause;
    }
}

void txn_post(struct task *task, struct kv *kv, const struct kv_txn *txn,
              const struct kv_part *part, uint8_t op, const void *body, size_t body_len)
{
    struct txn_call call;
    struct txn_group *g = txn_local_group(kv, part->group);
    kv_txn_call_init(txn, part, op, part->group, &call);
    call.body = body;
    call.body_len = body_len;
    call.clock = 0;
    if (g && g->leading && store_group_core(kv->store, part->group) == task_core(task)) {
        struct txn_result result = {0};
        struct err err;
        (void)!kv->serve(task, g, &call, &result, &err);
        buf_done(&result.body);
        return;
    }
    struct buf message = {0};
    node_id to = choose_node(kv, part->group, 0, 0);
    txn_call_encode(&call, env_mono_ns(kv->env), &message);
    struct rpc_call rpc = {
        .to = to ? to : kv->self,
        .method = TXN_METHOD_CALL,
        .cls = RPC_STATEMENT,
        .msg = message.data,
        .msg_len = message.len,
    };
    (void)!rpc_send(task_core(task), kv->rpc, &rpc);
    buf_done(&message);
}

int txn_send_command(struct task *task, struct kv *kv, uint32_t group, const struct buf *command,
                     uint64_t deadline_ns, struct txn_answer *answer, uint8_t *status,
                     struct err *err)
{
    struct txn_command head;
    struct txn_result result = {0};
    if (!txn_command_decode(command->data, command->len, &head))
        return err_set(err, ERR_INTERNAL_ERROR, "transaction command is malformed");
    struct txn_call call = {
        .op = TXN_OP_PROPOSE,
        .group = group,
        .txn = head.txn,
        .session = head.session,
        .deadline_ns = deadline_ns,
        .body = command->data,
        .body_len = command->len,
    };
    int code;
    do {
        code = txn_send(task, kv, &call, true, &result, err);
    } while (!code && result.status == TXN_UNSURE); /* every command may be repeated */
    *status = result.status;
    if (!code && result.status == TXN_OK &&
        !txn_answer_decode(result.body.data, result.body.len, answer))
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a transaction command is malformed");
    buf_done(&result.body);
    return code;
}

bool txn_call_fence(const struct kv_txn *txn, struct txn_call *call)
{
    const struct kv_client *client = txn->options.client;
    call->lease_since_us = txn->commit.lease_since_us;
    if (client && (client->locks_renewed_us || client->has_lost_lock))
        call->lock_holder = client;
    return call->lease_since_us || call->lock_holder;
}

void kv_txn_call_init(const struct kv_txn *txn, const struct kv_part *part, uint8_t op,
                      uint32_t group, struct txn_call *call)
{
    *call = (struct txn_call){
        .op = op,
        .isolation = txn->options.isolation,
        .class_ = txn->options.class_,
        .group = group,
        .anchor_group = txn->anchor_group,
        .seq = txn->seq,
        .txn = txn->id,
        .started = txn->started,
        .read_ts = txn->snapshot.read_ts,
        .deadline_ns = txn->options.deadline_ns,
        .lock_timeout_ns = txn->options.lock_timeout_ns,
        .n_void = txn->undo.n_void,
        .voided = txn->undo.voided,
    };
    if (op == TXN_OP_COMMIT || op == TXN_OP_PREPARE || op == TXN_OP_PARK)
        txn_call_fence(txn, call);
    if (op == TXN_OP_LOCK || op == TXN_OP_KEEP)
        call->session = txn->locks.family;
    if (part) {
        call->lock_epoch = part->lock_epoch;
        call->incarnation = part->incarnation;
    }
}

void kv_txn_require_lease(struct kv_txn *txn, uint64_t since_us)
{
    txn->commit.lease_since_us = since_us;
}
