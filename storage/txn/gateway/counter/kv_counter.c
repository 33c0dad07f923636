/* kv_counter.c: sends the requests for sequence counters to the leader of the system group. */
#include "storage/txn/entry/txn_counter_call.h"
#include "storage/txn/gateway/counter/kv_counter_writer.h"
#include "storage/txn/gateway/kv_groups.h"

/* How long kv_counters_write_back waits. Another node may have stopped already, and if it has not,
 * it finishes the work without this node. */
#define LOCAL_WRITE_BACK_NS (3000 * TXN_MS)
#define REMOTE_WRITE_BACK_NS (500 * TXN_MS)

bool kv_counters_are_local(struct task *task, struct kv *kv)
{
    return !kv_group_is_remote(kv, PLACE_SYSTEM_GROUP) &&
           store_group_core(kv->store, PLACE_SYSTEM_GROUP) == task_core(task);
}

/* Every request may be repeated. If the answer to a draw is lost, its values are skipped.
 *
 * The answer carries the leader's clock. A transaction that stores a value therefore commits later
 * than the ceiling that covers the value, and no backup contains the one without the other. */
static int send_request(struct task *task, struct kv *kv, struct txn_call call,
                        enum txn_counter_kind kind, const struct kv_counter_request *request,
                        struct kv_counter_answer *answer, struct err *err)
{
    uint8_t body[TXN_COUNTER_REQUEST_BYTES_MAX];
    struct txn_result result = {0};
    call.body = body;
    call.body_len = txn_counter_request_encode(kind, request, body);
    int code = txn_send(task, kv, &call, true, &result, err);
    if (!code && !txn_counter_answer_decode(result.body.data, result.body.len, answer))
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer about a sequence counter is malformed");
    if (!code && hlc_last(kv->hlc) < result.clock) {
        err_set(err, ERR_SYSTEM_ERROR, "clock of the leader of group %u is too far ahead",
                call.group);
        code = err_hint(err, "Synchronize the clocks of the machines (NTP).");
    }
    buf_done(&result.body);
    return code;
}

static struct txn_call call_without_txn(const struct kv *kv, uint64_t deadline_ns)
{
    return (struct txn_call){.op = TXN_OP_COUNTER,
                             .class_ = TASK_TXN,
                             .group = PLACE_SYSTEM_GROUP,
                             .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                             .deadline_ns = deadline_ns};
}

static struct txn_call call_of_txn(struct kv_txn *txn)
{
    struct txn_call call;
    kv_txn_call_init(txn, kv_txn_part(txn, PLACE_SYSTEM_GROUP), TXN_OP_COUNTER, PLACE_SYSTEM_GROUP,
                     &call);
    return call;
}

int kv_counter_lock_row(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                        const struct kv_counter_request *request, enum kv_lock_mode mode,
                        enum kv_wait wait, uint8_t *result, struct err *err)
{
    struct bytes_view key = view_of(request->key, request->key_len);
    struct kv_read latest = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request lock = {
        .schema = schema, .read = &latest, .mode = mode, .wait = wait, .n_rows = 1, .keys = &key};
    struct batch *changed;
    int code = kv_lock(task, txn, &lock, result, &changed, err);
    if (!code)
        batch_destroy(changed);
    return code;
}

/* Waits for the row in the lock table, where deadlock detection sees the wait. All such waiters get
 * their shared locks at once, and the counter serves them while these keep other sessions from
 * locking the row. They do not conflict with an extension. */
static int draw_behind_holder(struct task *task, struct kv *kv, const struct kv_schema *schema,
                              const struct kv_counter_request *request,
                              const struct kv_txn_options *options,
                              struct kv_counter_answer *answer, struct err *err)
{
    struct kv_txn *txn = kv_txn_begin(kv, options);
    uint8_t result;
    int code =
        kv_counter_lock_row(task, txn, schema, request, KV_LOCK_KEY_SHARE, KV_WAIT, &result, err);
    if (!code) {
        code = send_request(task, kv, call_of_txn(txn), TXN_COUNTER_DRAW, request, answer, err);
    } else if (code != ERR_DEADLOCK_DETECTED && kv_txn_retry(txn) != KV_RETRY_NONE) {
        answer->outcome = KV_COUNTER_NONE; /* The caller's own attempt handles the cause. */
        code = 0;
    }
    kv_abort(task, txn);
    return code;
}

int kv_counter_draw(struct task *task, struct kv *kv, const struct kv_schema *schema,
                    const struct kv_counter_request *request, const struct kv_txn_options *options,
                    struct kv_counter_answer *answer, struct err *err)
{
    for (;;) {
        int code = send_request(task, kv, call_without_txn(kv, options->deadline_ns),
                                TXN_COUNTER_DRAW, request, answer, err);
        if (!code && answer->outcome == KV_COUNTER_BLOCKED)
            code = draw_behind_holder(task, kv, schema, request, options, answer, err);
        if (code || answer->outcome != KV_COUNTER_BLOCKED)
            return code;
    }
}

int kv_counter_read(struct task *task, struct kv *kv, const struct kv_counter_request *request,
                    uint64_t deadline_ns, struct kv_counter_answer *answer, struct err *err)
{
    return send_request(task, kv, call_without_txn(kv, deadline_ns), TXN_COUNTER_READ, request,
                        answer, err);
}

int kv_counter_reserve(struct task *task, struct kv_txn *txn,
                       const struct kv_counter_request *request, struct kv_counter_answer *answer,
                       struct err *err)
{
    return send_request(task, txn->kv, call_of_txn(txn), TXN_COUNTER_RESERVE, request, answer, err);
}

int kv_counter_move_ceiling(struct task *task, struct kv_txn *txn, enum txn_counter_kind kind,
                            const struct kv_counter_request *request,
                            struct kv_counter_answer *answer, struct err *err)
{
    return send_request(task, txn->kv, call_of_txn(txn), kind, request, answer, err);
}

void kv_counters_write_back(struct task *task, struct kv *kv)
{
    struct kv_counter_answer answer;
    struct err ignored;
    if (!store_has_quorum(kv->store))
        return;
    uint64_t wait_ns =
        kv_group_is_remote(kv, PLACE_SYSTEM_GROUP) ? REMOTE_WRITE_BACK_NS : LOCAL_WRITE_BACK_NS;
    (void)!send_request(task, kv, call_without_txn(kv, env_mono_ns(kv->env) + wait_ns),
                        TXN_COUNTER_WRITE_BACK, &(struct kv_counter_request){0}, &answer, &ignored);
}
