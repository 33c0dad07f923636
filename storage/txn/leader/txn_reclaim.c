/* txn_reclaim.c: collects the reports of all gateways, and fences those that do not answer. */
#include "storage/txn/leader/txn_reclaim.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/metric.h"
#include "base/runtime/fan_out.h"
#include "storage/tablet/store_link.h"
#include "storage/txn/group/gateway_fence.h"
#include "storage/txn/group/leader_handover.h"

/* How long the leader waits for a gateway that seems alive. */
#define PATIENCE_NS (UINT64_C(2500) * TXN_MS)
/* How long it waits for a node that it has not heard of since its own start. */
#define STRANGER_PATIENCE_NS (UINT64_C(200) * TXN_MS)
/* After this time, it restores only small transactions, because all writers are waiting. */
#define BUDGET_NS (UINT64_C(4000) * TXN_MS)
#define RETRY_NS (UINT64_C(10) * TXN_MS)
enum { PATIENCE_ROUND_TRIPS = 8 };

struct gateway {
    node_id node;
    struct buf postponed; /* The reports that need the predecessor's handover. */
    struct buf lost;      /* The numbers of the transactions that were not restored. */
};

struct reclaim {
    struct txn_group *g;
    raft_term term;
    uint64_t deadline_ns;
    struct buf handover;
    bool has_predicates;
    struct node_set to_fence;
    uint64_t restored_count, lost_count;
    uint32_t gateway_count;
    struct gateway gateways[];
};

static bool is_running(const struct reclaim *r)
{
    return txn_group_is_leading(r->g, r->term) && !atomic_load(&r->g->kv->stopping);
}

static uint64_t choose_deadline(const struct kv *kv, uint64_t patience_ns)
{
    return env_mono_ns(kv->env) + patience_ns + store_patience_any_us(kv->store) * 1000 +
           PATIENCE_ROUND_TRIPS * store_round_trip_us_max(kv->store) * 1000;
}

static bool seems_alive(const struct kv *kv, node_id node)
{
    /* A pong that arrives between the two tests must not make both false. */
    return store_node_is_appearing(kv->store, node) || store_node_alive(kv->store, node);
}

/* Sends a request that ends with `tail` for as long as the node seems alive. */
static bool ask(struct task *task, const struct reclaim *r, node_id node, const struct buf *tail,
                struct rpc_reply *reply)
{
    struct buf request = {0};
    buf_put_varint(&request, group_id(r->g->group));
    buf_put_varint(&request, r->term);
    buf_put(&request, tail->data, tail->len);

    /* A node that has never been heard of gets one short attempt. */
    struct kv *kv = r->g->kv;
    bool is_stranger = !store_node_alive(kv->store, node) && !store_node_epoch(kv->store, node);
    uint64_t deadline_ns = choose_deadline(kv, PATIENCE_NS);
    bool is_answered = false;
    while (is_running(r) && (is_stranger || seems_alive(kv, node))) {
        uint64_t now = env_mono_ns(kv->env);
        if (now >= deadline_ns)
            break;

        uint64_t until_ns = is_stranger ? choose_deadline(kv, STRANGER_PATIENCE_NS) : deadline_ns;
        struct rpc_call call = {.to = node,
                                .method = TXN_METHOD_RECLAIM,
                                .cls = RPC_STATEMENT,
                                .msg = request.data,
                                .msg_len = request.len,
                                .timeout_ns = until_ns - now};
        struct err ignored; /* The node is fenced, whatever the cause is. */
        is_answered = !rpc_call(task, kv->rpc, &call, reply, &ignored);
        if (is_answered || task_sleep(task, RETRY_NS, &ignored))
            break;
        is_stranger = false;
    }

    buf_done(&request);
    return is_answered;
}

static void restore(struct task *task, struct reclaim *r, struct gateway *gateway,
                    const struct txn_lock_report *report)
{
    bool lacks_predicates = report->isolation == KV_SERIALIZABLE && !r->has_predicates;
    enum txn_restored outcome = lacks_predicates
                                    ? TXN_IS_LOST
                                    : txn_restore(task, r->g, report, &r->handover, r->deadline_ns);
    r->restored_count += outcome == TXN_IS_RESTORED;
    r->lost_count += outcome == TXN_IS_LOST;

    /* A commit that is in the log is found there by later leaders too. */
    if (outcome == TXN_IS_LOST || (outcome == TXN_IS_IN_LOG && !report->slot))
        buf_put_varint(&gateway->lost, report->txn.number);
}

/* Returns false if the page is malformed. */
static bool take_page(struct task *task, struct reclaim *r, struct gateway *gateway,
                      struct buf_reader in)
{
    struct buf_reader handover = txn_take_nested(&in);
    struct txn_lock_report report;
    buf_put(&r->handover, handover.at, buf_reader_left(&handover));

    while (is_running(r) && txn_lock_report_take(&in, &report)) {
        if (report.isolation == KV_SERIALIZABLE || report.flags & TXN_REPORT_UNLOGGED)
            txn_lock_report_put(&gateway->postponed, &report);
        else
            restore(task, r, gateway, &report);
    }
    return !in.bad;
}

static int collect(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct reclaim *r = arg;
    struct gateway *gateway = &r->gateways[index];
    uint64_t core = 0, after = 0;
    bool is_answered;
    do {
        struct buf cursor = {0};
        struct rpc_reply reply;
        buf_put_varint(&cursor, core);
        buf_put_varint(&cursor, after);
        is_answered = ask(task, r, gateway->node, &cursor, &reply);
        buf_done(&cursor);
        if (!is_answered)
            break;

        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        core = buf_take_varint(&in);
        after = buf_take_varint(&in);
        is_answered = take_page(task, r, gateway, in);
        rpc_reply_done(&reply);
    } while (is_answered && after);

    if (!is_answered)
        node_set_add(&r->to_fence, gateway->node);
    return 0;
}

/* Restores the postponed transactions, and makes sure that no later leader restores a lost one. */
static int conclude(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct reclaim *r = arg;
    struct gateway *gateway = &r->gateways[index];
    struct buf_reader in = buf_reader_of(gateway->postponed.data, gateway->postponed.len);
    for (struct txn_lock_report report; is_running(r) && txn_lock_report_take(&in, &report);)
        restore(task, r, gateway, &report);
    if (!gateway->lost.len || node_set_has(r->to_fence, gateway->node))
        return 0;

    struct buf tail = {0};
    struct rpc_reply reply;
    buf_put_varint(&tail, 0);
    buf_put_varint(&tail, 0);
    buf_put(&tail, gateway->lost.data, gateway->lost.len);
    if (ask(task, r, gateway->node, &tail, &reply))
        rpc_reply_done(&reply);
    else
        node_set_add(&r->to_fence, gateway->node);
    buf_done(&tail);
    return 0;
}

static void end_grace_period(struct task *task, const struct reclaim *r, uint64_t began_ns)
{
    struct txn_group *g = r->g;
    g->grace = GRACE_OVER;
    handover_discard(g);

    metric_add(task_core(task)->metrics, METRIC_txn_failovers_survived, r->restored_count);
    metric_add(task_core(task)->metrics, METRIC_txn_failovers_lost, r->lost_count);
    if (r->restored_count || r->lost_count)
        log_event(g->kv->env->log, LOG_INFO, "locks_reclaimed",
                  LOG_U64("group", group_id(g->group)), LOG_U64("restored", r->restored_count),
                  LOG_U64("lost", r->lost_count),
                  LOG_U64("ms", (env_mono_ns(g->kv->env) - began_ns) / TXN_MS));
}

static void run_reclaim(struct task *task, void *arg)
{
    struct reclaim *r = arg;
    struct kv *kv = r->g->kv;
    struct err ignored; /* The steps do not fail. */
    uint64_t began_ns = env_mono_ns(kv->env);
    task_mask(task);
    r->deadline_ns = choose_deadline(kv, BUDGET_NS);

    /* The previous leader's handover arrives with its reports, so the transactions that need it are
     * restored in a second pass. */
    (void)!fan_out(task, "kv_reclaim", r->gateway_count, collect, r, &ignored);
    r->has_predicates = is_running(r) && handover_restore_predicates(r->g, &r->handover);
    (void)!fan_out(task, "kv_reclaim", r->gateway_count, conclude, r, &ignored);

    /* The fences must be in the log before any lock is granted. Otherwise a later leader could
     * restore the locks of a silent gateway on rows that have changed since. */
    while (is_running(r) && !gateway_fence_raise(task, r->g, r->to_fence))
        (void)!task_sleep(task, RETRY_NS, &ignored);
    if (is_running(r))
        end_grace_period(task, r, began_ns);

    task_unmask(task);
    for (uint32_t i = 0; i < r->gateway_count; i++) {
        buf_done(&r->gateways[i].postponed);
        buf_done(&r->gateways[i].lost);
    }
    buf_done(&r->handover);
    free(r);
    txn_background_done(kv);
}

void txn_reclaim_start(struct txn_group *g)
{
    struct kv *kv = g->kv;
    if (g->grace != GRACE_DUE || !atomic_load(&kv->ready) || atomic_load(&kv->stopping))
        return;

    struct node_set nodes = txn_fence_nodes(g->group), missing = gateway_fence_missing(g);
    g->grace = node_set_is_empty(nodes) && node_set_is_empty(missing) ? GRACE_OVER : GRACE_RUNNING;
    if (g->grace == GRACE_OVER)
        return;

    struct reclaim *r = mem_zalloc(1, sizeof *r + node_set_count(nodes) * sizeof *r->gateways);
    r->g = g;
    r->term = g->term;
    r->to_fence = missing;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));)
        r->gateways[r->gateway_count++].node = node;
    txn_background(kv, store_group_core(kv->store, group_id(g->group)), "kv_reclaim", run_reclaim,
                   r);
}

bool txn_reclaim_delays(const struct txn_group *g, const struct txn_call *call)
{
    if (g->grace == GRACE_OVER)
        return false;
    bool ignores_locks = call->op == TXN_OP_PROPOSE || call->op == TXN_OP_LOOK ||
                         call->op == TXN_OP_CLOCK || call->op == TXN_OP_OPEN ||
                         call->op == TXN_OP_KEPT;
    return call->incarnation || !ignores_locks;
}
