/* kv_delegate.c: sends the requests to a sequence's delegate. */
#include "storage/txn/entry/txn_delegate_call.h"
#include "storage/txn/gateway/kv_txn.h"

/* Every request may be repeated. If the answer to a TAKE is lost, its values are skipped.
 *
 * A FILL carries the clock of the commit that borrowed its values, and each answer carries the
 * leader's clock. No backup therefore contains a value without a row that covers it. */
int kv_delegate_send(struct task *task, struct kv *kv, uint32_t group,
                     const struct kv_delegate_request *request, uint64_t deadline_ns,
                     struct kv_delegate_answer *answer, struct err *err)
{
    uint8_t body[TXN_DELEGATE_REQUEST_BYTES];
    struct txn_result result = {0};
    struct txn_call call = {.op = TXN_OP_DELEGATE,
                            .class_ = TASK_TXN,
                            .group = group,
                            .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                            .deadline_ns = deadline_ns,
                            .body = body,
                            .body_len = sizeof body};
    txn_delegate_request_encode(request, body);
    int code = txn_send(task, kv, &call, true, &result, err);
    if (!code && !txn_delegate_answer_decode(result.body.data, result.body.len, answer))
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer about borrowed values is malformed");
    if (!code && hlc_last(kv->hlc) < result.clock) {
        err_set(err, ERR_SYSTEM_ERROR, "clock of the leader of group %u is too far ahead", group);
        code = err_hint(err, "Synchronize the clocks of the machines (NTP).");
    }
    buf_done(&result.body);
    return code;
}

void kv_delegate_spawn(struct task *task, struct kv *kv, void (*run)(struct task *, void *),
                       void *arg)
{
    txn_background(kv, task_core(task), "sequence_borrow", run, arg);
}

void kv_delegate_fiber_done(struct kv *kv)
{
    txn_background_done(kv);
}
