/* Requests that come in, from this node or another. A repeat is answered from the first. */
#include <assert.h>

#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_scan.h"
#include "storage/txn/route/txn_route.h"

/* A repeat of a request is answered from the first. */
static bool answer_repeat(struct txn_group *g, const struct txn_call *call,
                          struct txn_result *result, int *code, struct err *err)
{
    struct lock_txn *txn = call->request ? lock_table_txn(&g->locks, &call->txn) : NULL;
    if (!txn || (call->incarnation && call->incarnation != txn->incarnation))
        return false;
    if (txn->running == call->request || call->request < txn->request ||
        call->request < txn->running) {
        result->status = TXN_BUSY; /* being served; or a copy so late that nobody waits for it */
        return true;
    }
    if (txn->request != call->request)
        return false;
    *code = txn_result_decode(txn->reply.data, txn->reply.len, result, err);
    return true;
}

static void keep_answer(struct task *task, struct txn_group *g, const struct txn_call *call,
                        const struct txn_result *result, const struct err *err)
{
    struct buf reply = {.task = task};
    if (call->request && result->body.len > BUF_LONG)
        txn_result_encode(result, err, &reply); /* others run meanwhile */
    reply.task = NULL;
    struct lock_txn *txn = call->request ? lock_table_txn(&g->locks, &call->txn) : NULL;
    if (!txn || txn->running != call->request) {
        buf_done(&reply);
        return;
    }
    txn->running = 0;
    assert(call->request >= txn->request); /* an older one was answered before */
    if (result->status != TXN_OK && result->status != TXN_FAILED) {
        buf_done(&reply);
        return;
    }
    txn->request = call->request;
    if (reply.len) {
        buf_done(&txn->reply);
        txn->reply = reply;
        return;
    }
    buf_reset(&txn->reply);
    txn_result_encode(result, err, &txn->reply);
}

/* The fiber that serves a remote request was ended, not the statement: its connection broke. Nobody
 * hears of it unless the gateway is alive and asks again; then the rows done so far are unknown to
 * it, and the statement has to start over. */
static int explain_broken(const struct task *task, const struct txn_call *call,
                          struct txn_result *result, int code, struct err *err)
{
    if (!call->request || !task_is_cancelled(task))
        return code;
    result->retry = KV_RETRY_STATEMENT;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access: the node of the session was not heard of");
}

/* What cannot be read here is asked of the next leader, if somebody can take over. */
static int look_elsewhere(struct task *task, struct txn_group *g, struct txn_result *result,
                          int code)
{
    if (!lsm_is_unreadable(code) || !group_pass_on(task, g->group))
        return code;
    buf_reset(&result->body);
    txn_result_elsewhere(g, result);
    return 0;
}

int txn_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err)
{
    int code = 0;
    buf_reset(&result->body);
    result->status = TXN_OK;
    if (call->op == TXN_OP_SCAN)
        return look_elsewhere(task, g, result, txn_scan_serve(task, g, call, result, err));
    /* It may wait, and another copy be served meanwhile: only then is this one known to be new. */
    if (call->clock && (code = txn_merge_clock(task, g, call->txn.gateway, call->clock, err))) {
        *result = (struct txn_result){.status = TXN_FAILED, .body = result->body};
        return explain_broken(task, call, result, code, err);
    }
    if (answer_repeat(g, call, result, &code, err))
        return code;
    code = look_elsewhere(task, g, result, txn_eval(task, g, call, result, err));
    if (code)
        code = explain_broken(task, call, result, code, err);
    keep_answer(task, g, call, result, err);
    return code;
}

static int serve_call(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct kv *kv = ctx;
    struct arena arena;
    struct txn_call call;
    struct txn_result result = {0};
    struct err failed;
    arena_init(&arena, NULL);
    err_clear(&failed);
    int code = txn_call_decode(in->msg, in->msg_len, env_mono_ns(kv->env), &arena, &call, err);
    if (!code) {
        if (in->payload_len) {
            call.body = in->payload;
            call.body_len = in->payload_len;
        }
        struct txn_group *g = txn_local_group(kv, call.group);
        if (!g)
            result.status = TXN_ELSEWHERE;
        else if (txn_ask_local(task, kv, g, &call, &result, &failed))
            result.status = TXN_FAILED;
        if (result.status == TXN_FAILED && !failed.code)
            err_set(&failed, ERR_INTERNAL_ERROR, "transaction request %u failed without a reason",
                    call.op);
        if (out && txn_goes_aside(kv, in->from, result.body.len)) {
            out->payload = result.body;
            result.body = (struct buf){0};
        }
        if (out)
            txn_result_encode(&result, &failed, &out->msg);
    }
    buf_done(&result.body);
    arena_done(&arena);
    return code;
}

void txn_serve_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_CALL, "txn_call", serve_call, kv);
}
