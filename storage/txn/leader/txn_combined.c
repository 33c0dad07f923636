/* txn_combined.c: serves combined requests, and applies the buffered writes of other requests. */
#include "storage/txn/leader/txn_combined.h"

#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/leader/txn_duplicate.h"
#include "storage/txn/leader/txn_key_check.h"
#include "storage/txn/leader/txn_permit.h"
#include "storage/txn/route/txn_buffer.h"

/* The request number under which buffered writes are applied. It is above all others, so every
 * other numbered request of the transaction is answered with TXN_BUSY in the meantime. */
#define BUFFERED_REQUEST UINT64_MAX

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "combined transaction request is malformed");
}

/* Returns the request that executes one operation of `call`. */
static struct txn_call make_call(const struct txn_call *call, const struct txn_operation *operation)
{
    struct txn_call inner = *call;
    inner.op = operation->op;
    inner.flags = operation->flags | (call->flags & TXN_CALL_ONLY_WAIT);
    inner.body = operation->body;
    inner.body_len = operation->body_len;
    if (operation->read_ts) {
        inner.read_ts = operation->read_ts;
        inner.isolation = operation->isolation;
    }
    return inner;
}

/* ---- combined requests ---- */

/* Executes the COMMIT at the end of a combined request. Whatever goes wrong here, the request must
 * not be turned away, because the sender would repeat it and collide with its own rows. */
static void eval_final_commit(struct task *task, struct txn_group *g, const struct txn_call *commit,
                              struct buf *responses)
{
    struct txn_result result = {0};
    struct err ignored; /* The sender repeats the COMMIT alone, and gets the error then. */
    if (!txn_eval(task, g, commit, &result, &ignored) && result.status == TXN_OK)
        buf_put_sized(responses, result.body.data, result.body.len);
    buf_done(&result.body);
}

static int eval_operation(struct task *task, struct txn_group *g, const struct txn_call *call,
                          struct txn_result *result, struct err *err)
{
    int code =
        call->op == TXN_OP_BATCH ? fail_malformed(err) : txn_eval(task, g, call, result, err);
    if (code || result->status != TXN_OK)
        return code;

    bool wants_permit = call->op == TXN_OP_WRITE && call->flags & TXN_WRITE_WANTS_PERMIT;
    if (wants_permit && txn_permit_grant(g, call))
        result->hint = TXN_HINT_PERMIT;

    bool may_retry = call->op == TXN_OP_WRITE && call->flags & TXN_CALL_FINDS_WRITERS;
    bool has_duplicate = may_retry && txn_first_unwritten_row(&result->body) < result->body.len;
    return has_duplicate ? txn_duplicate_retry(task, g, call, result, err) : 0;
}

int txn_eval_combined(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct txn_operation operation;
    struct txn_call outer = *call;
    struct buf responses = {0};
    int code = 0;
    result->lock_epoch = result->incarnation = 0;

    while (txn_operation_take(&in, &operation)) {
        struct txn_call inner = make_call(&outer, &operation);
        if (inner.op == TXN_OP_COMMIT) {
            eval_final_commit(task, g, &inner, &responses);
            break;
        }

        code = eval_operation(task, g, &inner, result, err);
        if (!code && result->status != TXN_OK && responses.len)
            code = txn_forbid_repeat(g, call, result, err);
        if (code || result->status != TXN_OK)
            break;
        buf_put_sized(&responses, result->body.data, result->body.len);

        /* The later operations assume that every row was written. */
        bool has_conflict =
            inner.op == TXN_OP_WRITE && txn_first_unwritten_row(&result->body) < result->body.len;
        if (has_conflict && !(g->kv->faults & TXN_FAULT_BATCH_IGNORES_CONFLICT))
            break;

        /* The later operations fail if the locks of this one are lost in between (L3). */
        if (result->incarnation) {
            outer.lock_epoch = result->lock_epoch;
            outer.incarnation = result->incarnation;
        }
    }

    buf_done(&result->body);
    result->body = responses;
    result->clock = hlc_last(g->kv->hlc);
    return !code && in.bad ? fail_malformed(err) : code;
}

/* ---- buffered writes ---- */

/* The statement that made a buffered write has ended and cannot be repeated. A write that was
 * interrupted is sent again, which only writes the same rows. If it needs a new plan, only
 * the whole transaction can be retried. */
static int translate_failure(struct txn_result *result, int code, struct err *err)
{
    if (result->retry == KV_RETRY_STATEMENT) {
        result->retry = KV_RETRY_NONE;
        result->status = TXN_BUSY;
        return 0;
    }
    if (result->retry != KV_RETRY_SCHEMA && result->retry != KV_RETRY_GATE)
        return code;
    result->retry = KV_RETRY_TXN;
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access due to a concurrent change of the table");
    return err_hint(err, "The transaction might succeed if retried.");
}

static struct lock_txn *find_locks(const struct txn_group *g, const struct txn_call *call)
{
    bool has_locks = txn_has_locks(g, &call->txn, call->lock_epoch, call->incarnation);
    return has_locks ? lock_table_txn(&g->locks, &call->txn) : NULL;
}

/* No lock keeps the keys of a buffered insert in the group. They may have left if the gateway has
 * missed a recall (W14). */
static int eval_insert(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct txn_call keys = *call;
    keys.request = 0; /* A refused write is never sent to another group. */
    struct txn_admission admission = {.call = &keys};
    if (!txn_key_check_admit(g, &admission)) {
        result->status = TXN_BUSY;
        return g->ranges.fence == RANGE_FENCE_OPEN ? txn_fail_locks_lost(result, err) : 0;
    }

    int code = txn_eval(task, g, call, result, err);
    txn_key_check_finish(g, &admission, result);

    bool is_answered = !code && result->status == TXN_OK;
    if (is_answered && txn_first_unwritten_row(&result->body) < result->body.len)
        return err_set(err, ERR_INTERNAL_ERROR, "a hidden row ID was assigned twice");
    return code;
}

/* `carrier` is the request that carries the write, with the identity of the transaction's locks. */
static int apply_write(struct task *task, struct txn_group *g, const struct txn_call *carrier,
                       const struct txn_operation *write, struct txn_result *result,
                       struct err *err)
{
    struct lock_txn *txn = find_locks(g, carrier);
    if (!txn)
        return txn_fail_locks_lost(result, err);
    if (write->number <= txn->buffered_applied)
        return 0;

    /* An old sequence number means that the write was rolled back while this request traveled. If
     * the sender still waits, it repeats the request without the write. */
    if (txn->running || write->seq < txn->seq) {
        result->status = TXN_BUSY;
        return 0;
    }

    struct txn_call call = make_call(carrier, write);
    call.seq = write->seq;
    call.request = BUFFERED_REQUEST;
    int code = txn_rows_are_new(write) ? eval_insert(task, g, &call, result, err)
                                       : txn_eval(task, g, &call, result, err);
    txn = find_locks(g, carrier);
    if (txn && txn->running == BUFFERED_REQUEST)
        txn->running = 0;

    if (code)
        return translate_failure(result, code, err);
    if (result->status != TXN_OK)
        return 0;
    if (!txn)
        return txn_fail_locks_lost(result, err);

    txn->buffered_applied = write->number;
    return 0;
}

int txn_apply_buffered_writes(struct task *task, struct txn_group *g, struct txn_call *call,
                              struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct txn_call carrier = *call;
    struct txn_result inner = {0};
    struct txn_operation write;
    size_t len = 0;

    carrier.lock_epoch = buf_take_varint(&in);
    carrier.incarnation = buf_take_varint(&in);
    const uint8_t *bytes = buf_take_sized(&in, &len);
    struct buf_reader writes = buf_reader_of(bytes, in.bad ? 0 : len);

    call->flags &= (uint16_t)~TXN_CALL_WITH_WRITES;
    call->body = in.at;
    call->body_len = buf_reader_left(&in);

    int code = in.bad ? fail_malformed(err) : 0;
    if (g->grace != GRACE_OVER)
        inner.status = TXN_BUSY;

    /* A repeated commit finds its outcome without the locks, and a first one is refused. */
    bool applies = !code && txn_is_serving(g, &inner) &&
                   (find_locks(g, &carrier) || !txn_op_logs_rows(call->op));
    while (applies && !code && inner.status == TXN_OK && txn_operation_take(&writes, &write))
        code = apply_write(task, g, &carrier, &write, &inner, err);
    if (!code && writes.bad)
        code = fail_malformed(err);

    result->status = code ? TXN_FAILED : inner.status;
    result->retry = inner.retry;
    result->hint = inner.hint;
    buf_done(&inner.body);
    return code;
}
