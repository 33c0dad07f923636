/* txn_serve.c: the entry point for transaction requests from this node and others. It also detects
 * duplicate requests. */
#include <assert.h>

#include "base/mem_tag.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/range_gossip.h"
#include "storage/txn/leader/serve/txn_first_scan.h"
#include "storage/txn/leader/serve/txn_replica_serve.h"
#include "storage/txn/leader/serve/txn_scan_list.h"
#include "storage/txn/leader/txn_combined.h"
#include "storage/txn/leader/txn_key_check.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_permit.h"
#include "storage/txn/leader/txn_scan.h"
#include "storage/txn/leader/txn_shared_read.h"
#include "storage/txn/route/kv_clock.h"
#include "storage/txn/route/txn_route.h"

enum { LEASE_WAIT_MS = 1000, DUPLICATE_WAIT_MS = 1000 };

/* Waits for a limited time if the original of a duplicate is still being served. The gateway would
 * otherwise send the request again and again for as long as the original waits for a lock. Returns
 * false if the transaction has ended meanwhile, so that the duplicate must not be executed. */
static bool await_original(struct task *task, struct txn_group *g, const struct txn_call *call)
{
    struct lock_txn *txn = call->request ? lock_table_txn(&g->locks, &call->txn) : NULL;
    if (!txn || txn->running != call->request)
        return true;

    struct txn_sleeper sleeper = {task};
    struct lock_watch watch = {.is_brief = true, .owner = &sleeper};
    mono_ns until = env_mono_ns(g->kv->env) + DUPLICATE_WAIT_MS * TXN_MS;
    lock_watch_add(&watch, txn);
    while (!watch.ended && txn->running == call->request && task_park(task, until) == PARK_WOKEN)
        continue;

    if (!watch.ended)
        lock_watch_remove(&watch);
    return !watch.ended;
}

/* The transaction's other watchers find that it has not ended, and go back to sleep. */
static void wake_duplicates(struct txn_group *g, struct lock_txn *txn)
{
    list_each(struct lock_watch, watch, &txn->watchers, link)
    {
        g->locks.watch_woken(watch);
    }
}

/* Returns true if the request is a duplicate. In that case `result` holds the saved response of the
 * original, or the status TXN_BUSY if that is not available. */
static bool answer_duplicate(struct txn_group *g, const struct txn_call *call,
                             struct txn_result *result, int *code, struct err *err)
{
    struct lock_txn *txn = call->request ? lock_table_txn(&g->locks, &call->txn) : NULL;
    if (!txn || (call->incarnation && !txn_is_named(g, txn, call->lock_epoch, call->incarnation)))
        return false;

    /* No sender waits for a request that a later one has overtaken. */
    bool is_overtaken = call->request < txn->request || call->request < txn->running;
    if (is_overtaken || call->request == txn->running) {
        result->status = TXN_BUSY;
        return true;
    }

    bool is_answered = call->request == txn->request;
    if (is_answered)
        *code = txn_result_decode(txn->reply.data, txn->reply.len, result, err);
    return is_answered;
}

static void save_response(struct task *task, struct txn_group *g, const struct txn_call *call,
                          const struct txn_result *result, const struct err *err)
{
    if (!call->request)
        return;

    /* Encoding a long response yields, so it is done before the transaction is looked up. */
    struct buf reply = {.task = task};
    if (result->body.len > BUF_LONG)
        txn_result_encode(result, err, &reply);
    reply.task = NULL;
    mem_tag_buf(BUDGET_LOCKS, &reply);

    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    if (!txn || txn->running != call->request) {
        buf_done(&reply);
        return;
    }

    txn->running = 0;
    wake_duplicates(g, txn);
    assert(call->request >= txn->request); /* Requests complete in the order of their numbers. */

    /* A request that was turned away must be executed when it comes again. */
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

/* If the request failed on an unreadable file, tries to transfer leadership to another replica and
 * redirects the request there. Otherwise returns `code` unchanged. */
static int redirect_if_unreadable(struct task *task, struct txn_group *g, struct txn_result *result,
                                  int code)
{
    if (!lsm_is_unreadable(code) || !group_pass_on(task, g->group))
        return code;
    buf_reset(&result->body);
    txn_result_elsewhere(g, result);
    return 0;
}

/* Applies the buffered writes at the start of the request, and then serves the rest of it. */
static int serve_with_writes(struct task *task, struct txn_group *g, const struct txn_call *call,
                             struct txn_result *result, struct err *err)
{
    struct txn_call rest = *call;
    int code = txn_apply_buffered_writes(task, g, &rest, result, err);
    if (code || result->status != TXN_OK)
        return redirect_if_unreadable(task, g, result, code);

    raft_term term = g->term;
    code = txn_serve(task, g, &rest, result, err);
    if (!result->lock_epoch) /* The gateway must know which leader has the writes. */
        result->lock_epoch = term;
    return code;
}

static int serve_scans(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    return call->flags & TXN_CALL_SCAN_LIST ? txn_scan_list_serve(task, g, call, result, err)
                                            : txn_scan_serve(task, g, call, result, err);
}

/* Serves a request that only reads on a core other than the group's (R24). The status TXN_BUSY
 * means that nothing was done, and that the group's core must serve it. */
static int serve_on_other_core(struct task *task, struct txn_group *g, const struct txn_call *call,
                               struct txn_result *result, struct err *err)
{
    result->status = TXN_BUSY;
    bool only_reads = !call->request && !(call->flags & ~TXN_CALL_SCAN_LIST);
    if (!g->locks.summary || !only_reads)
        return 0;

    int code = 0;
    if (call->op == TXN_OP_OPEN)
        txn_shared_open(g, call, result);
    else if (call->op == TXN_OP_SCAN)
        code = serve_scans(task, g, call, result, err);
    else if (call->op == TXN_OP_FIRST_SCAN)
        code = txn_first_scan_serve(task, g, call, result, err);
    if (!lsm_is_unreadable(code))
        return code;

    if (err)
        err_clear(err);
    result->status = TXN_BUSY; /* That core can pass the leadership to a healthy replica. */
    return 0;
}

/* The group may have become quiescent while a long request was in transit. A refusal would have the
 * gateway send it again, with the same result. */
static void await_lease(struct task *task, const struct txn_group *g)
{
    struct err canceled;
    for (int ms = 0; ms < LEASE_WAIT_MS && g->leading && !group_lease_ok(g->group); ms++)
        if (task_sleep(task, TXN_MS, &canceled))
            return;
}

static int eval_if_admitted(struct task *task, struct txn_group *g, const struct txn_call *call,
                            struct txn_result *result, struct err *err)
{
    bool has_keys = call->op == TXN_OP_WRITE || call->op == TXN_OP_LOCK || call->op == TXN_OP_BATCH;
    if (!has_keys || !g->leading)
        return txn_eval(task, g, call, result, err);

    struct txn_admission admission = {.call = call};
    if (!txn_key_check_admit(g, &admission))
        return txn_key_check_refuse(task, g, call, result, err);

    int code = txn_eval(task, g, call, result, err);
    txn_key_check_finish(g, &admission, result);
    return code;
}

/* Executes the request, unless it is a duplicate. */
static int serve_once(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    int code = 0;
    txn_key_check_await(task, g, call);
    if (!await_original(task, g, call)) {
        result->status = TXN_BUSY;
        return 0;
    }
    if (answer_duplicate(g, call, result, &code, err))
        return code;

    /* This request calls txn_serve again for its lock step, which saves the response. */
    if (call->op == TXN_OP_FIRST_SCAN)
        return redirect_if_unreadable(task, g, result,
                                      txn_first_scan_serve(task, g, call, result, err));

    code = redirect_if_unreadable(task, g, result, eval_if_admitted(task, g, call, result, err));
    save_response(task, g, call, result, err);
    return code;
}

/* W14. Buffered inserts must arrive before the lock is requested, or they would queue behind it. */
static int serve_table_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                            struct txn_result *result, struct err *err)
{
    struct txn_call lock = *call;
    bool is_recalled;
    int code = txn_permit_suspend(task, g, &lock, &is_recalled, err);
    if (is_recalled)
        code = serve_once(task, g, &lock, result, err);
    else
        *result = (struct txn_result){.status = code ? TXN_FAILED : TXN_BUSY, .body = result->body};
    txn_permit_resume(g);
    return code;
}

int txn_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err)
{
    buf_reset(&result->body);
    result->status = TXN_OK;
    if (!txn_group_is_here(g))
        return serve_on_other_core(task, g, call, result, err);

    if (call->body_len > BUF_LONG)
        await_lease(task, g);
    if (call->flags & TXN_CALL_WITH_WRITES)
        return serve_with_writes(task, g, call, result, err);
    if (call->op == TXN_OP_SCAN)
        return redirect_if_unreadable(task, g, result, serve_scans(task, g, call, result, err));

    /* Merging the clock may wait, and a duplicate may be served in the meantime. The check for
     * duplicates must therefore come afterwards. */
    int code = call->clock ? txn_merge_clock(task, g, call->txn.gateway, call->clock, err) : 0;
    if (code) {
        *result = (struct txn_result){.status = TXN_FAILED, .body = result->body};
        return code;
    }

    return call->op == TXN_OP_GATE ? serve_table_lock(task, g, call, result, err)
                                   : serve_once(task, g, call, result, err);
}

/* Returns whether the response can depend on the newest committed rows. Scans wait by themselves
 * for the rows at their snapshot, but a first scan can also lock rows (L10). After a DRAIN, an
 * index build must see the rows of the writers that it has waited for. */
static bool reads_newest_rows(const struct txn_call *call)
{
    return call->op == TXN_OP_WRITE || call->op == TXN_OP_LOCK || call->op == TXN_OP_CHANGE ||
           call->op == TXN_OP_BATCH || call->op == TXN_OP_FIRST_SCAN ||
           call->op == TXN_OP_READ_INDEX || call->op == TXN_OP_DRAIN || call->op == TXN_OP_JOURNAL;
}

/* Returns whether a change of leader during the request would end its transaction (G6). */
static bool needs_stable_leader(const struct txn_group *g, const struct txn_call *call)
{
    if (call->flags & TXN_CALL_UNLOGGED)
        return true;

    bool commits = g->lull && (call->op == TXN_OP_COMMIT || call->op == TXN_OP_PREPARE);
    const struct lock_txn *txn = commits ? lock_table_txn(&g->locks, &call->txn) : NULL;
    return txn && txn->is_unlogged && txn->spill;
}

/* Serves such a request, unless a transfer of the leadership is about to begin. */
static int serve_unlogged(struct task *task, struct txn_group *g, const struct txn_call *call,
                          struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    uint64_t incarnation = txn ? txn->incarnation : 0;
    if (txn && g->lull && handover_preserves(g, txn)) {
        result->status = TXN_BUSY;
        return 0;
    }

    /* While the request runs, the transaction cannot be handed over to another leader. */
    if (txn)
        txn->unlogged_requests++;
    int code = txn_serve(task, g, call, result, err);
    txn = lock_table_txn(&g->locks, &call->txn);
    if (txn && txn->incarnation == incarnation)
        txn->unlogged_requests--;

    bool has_succeeded = !code && result->status == TXN_OK;
    if (txn && has_succeeded && call->flags & TXN_CALL_UNLOGGED)
        txn->is_unlogged = true;
    return code;
}

static int serve_on_own_core(struct task *task, struct txn_group *g, const struct txn_call *call,
                             struct txn_result *result, struct err *err)
{
    raft_term term = g->term;
    bool was_leading = g->leading;
    int code = needs_stable_leader(g, call) ? serve_unlogged(task, g, call, result, err)
                                            : txn_serve(task, g, call, result, err);
    if (txn_group_is_leading(g, term))
        return code;

    /* The clock tells the gateway that the request has spent its time at a leader. */
    if (was_leading && !result->clock)
        result->clock = hlc_last(g->kv->hlc);

    bool has_lost_locks = code == ERR_SERIALIZATION_FAILURE && result->retry == KV_RETRY_TXN;
    if (!has_lost_locks)
        return code;

    /* The successor may restore the locks, so the transaction need not fail yet. */
    if (err)
        err_clear(err);
    result->retry = KV_RETRY_NONE;
    txn_result_elsewhere(g, result);
    return 0;
}

int txn_serve_covered(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    if (call->flags & TXN_CALL_AT_REPLICA)
        return txn_replica_serve(task, g, call, result, err);

    int code = txn_group_is_here(g) ? serve_on_own_core(task, g, call, result, err)
                                    : txn_serve(task, g, call, result, err);
    if (reads_newest_rows(call) && (code || result->status == TXN_OK))
        kv_clock_cover_read(task, g, UINT64_MAX);
    return code;
}

/* Serves a decoded request of another node. `out` is NULL if the sender expects no response. */
static void answer_call(struct task *task, struct kv *kv, node_id sender, struct txn_call *call,
                        uint64_t known_ranges, struct rpc_out *out)
{
    struct txn_result result = {0};
    struct err failed;
    err_clear(&failed);

    struct txn_group *g = txn_local_group(kv, call->group);
    if (!g)
        result.status = TXN_ELSEWHERE;
    else if (txn_ask_local(task, kv, g, call, &result, &failed))
        result.status = TXN_FAILED;
    if (result.status == TXN_FAILED && !failed.code)
        err_set(&failed, ERR_INTERNAL_ERROR, "transaction request %u failed without a reason",
                call->op);

    if (out && result.body.len > BUF_LONG) {
        out->payload = result.body;
        result.body = (struct buf){0};
    }
    if (out && g)
        range_gossip_put_response(kv, known_ranges, &out->msg);
    if (out)
        txn_result_encode(&result, &failed, &out->msg);
    buf_done(&result.body);
}

static int serve_call(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct kv *kv = ctx;
    task->cls = TASK_TXN; /* Some requests arrive on the connections of other classes. */

    struct arena arena;
    struct txn_call call;
    arena_init(&arena, NULL);
    struct buf_reader message = buf_reader_of(in->msg, in->msg_len);
    uint64_t known_ranges = range_gossip_take_request(&message);
    int code = txn_call_decode(message.at, buf_reader_left(&message), env_mono_ns(kv->env), &arena,
                               &call, err);
    if (in->payload_len) {
        call.body = in->payload;
        call.body_len = in->payload_len;
    }

    /* A numbered request cannot be executed twice, so a broken connection must either keep it from
     * starting or let it finish. The gateway then fetches the response with a duplicate (L6). */
    if (!code && call.request && out) {
        out->outlives_connection = true;
        code = task_check(task, err);
    }

    /* A gateway repeats a bulk request only if the response is lost (L6), so no copy is early. */
    if (!code && !(in->is_early_copy && call.op == TXN_OP_BULK))
        answer_call(task, kv, in->from, &call, known_ranges, out);
    arena_done(&arena);
    return code;
}

void txn_serve_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_CALL, "txn_call", serve_call, kv);
}
