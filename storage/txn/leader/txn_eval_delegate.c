/* txn_eval_delegate.c: serves the requests to a sequence's delegate (kv_delegate.h). */
#include "storage/txn/entry/txn_delegate_call.h"
#include "storage/txn/group/delegate_table.h"
#include "storage/txn/leader/txn_leader.h"

/* After this time, a waiting request is answered, so that its sender can notice a cancellation. */
#define WAIT_NS (100 * TXN_MS)

static struct kv_delegate_answer serve(struct txn_group *g, const struct txn_call *call,
                                       const struct kv_delegate_request *request)
{
    if (!g->delegates)
        g->delegates = delegate_table_create(g->term);
    node_id borrower = delegate_table_borrower(g->delegates, request->sequence);
    if (borrower && borrower != g->kv->self && borrower != call->txn.gateway &&
        !store_node_alive(g->kv->store, borrower))
        delegate_table_revoke(g->delegates, request->sequence);
    return delegate_table_serve(g->delegates, request, call->txn.gateway, env_mono_ns(g->kv->env));
}

int txn_eval_delegate(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    struct kv_delegate_request request;
    if (!txn_delegate_request_decode(call->body, call->body_len, &request))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for borrowed values is malformed");
    mono_ns until = env_mono_ns(g->kv->env) + WAIT_NS;
    struct kv_delegate_answer answer = serve(g, call, &request);
    while (answer.outcome == KV_DELEGATE_WAIT &&
           wait_queue_wait(task, &g->counter_news, until) == PARK_WOKEN) {
        if (!txn_is_serving(g, result))
            return 0;
        answer = serve(g, call, &request);
    }
    /* These requests can end a ticket. */
    if (answer.outcome != KV_DELEGATE_WAIT && request.kind != KV_DELEGATE_TAKE)
        wait_queue_wake_all(&g->counter_news);
    txn_delegate_answer_encode(&answer, buf_extend(&result->body, TXN_DELEGATE_ANSWER_BYTES));
    return 0;
}
