/* kv_clock.c: asks the clock service, the nodes or the Raft groups for their clocks. */
#include "storage/txn/route/kv_clock.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_availability.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/group/clock_service.h"
#include "storage/txn/route/nearest_replica.h"
#include "storage/txn/route/txn_route.h"

/* A commit asks the service in advance if the last response is older than this. */
#define GRANT_FRESH_NS (20 * TXN_MS)
/* A wait for the service checks this often whether it is still necessary. */
#define RECHECK_NS (10 * TXN_MS)
/* A lead also covers the drift that a gateway assumes between two renewals, and some clock skew. */
enum { LEAD_MARGIN_US = 20000 };

struct round {
    struct kv_core *core;
    uint64_t number, deadline_ns;
    bool is_for_snapshot, asks_service;
    uint32_t membership_version; /* That of the record whose nodes are asked. */
    hlc_time clock;              /* The largest clock that was reported. */
    uint32_t answer_count;
    struct node_set others; /* The nodes to ask. */
    node_id last_asked;
};

/* Returns the time after which every wall clock has passed the present value of every clock. */
static uint64_t offset_deadline_ns(const struct kv *kv)
{
    return env_mono_ns(kv->env) + clock_with_drift(kv->offset_us * 1000);
}

static bool is_service_required(const struct kv_core *core)
{
    return clock_service_is_used(core->kv) ||
           env_mono_ns(core->kv->env) < core->clock.required_until_ns;
}

bool kv_clock_is_far(const struct kv *kv)
{
    return txn_group_is_far(kv, PLACE_SYSTEM_GROUP) && clock_service_is_used(kv) &&
           OPTIMIZATION(distant_clock_service);
}

/* Returns what to add to the wall clock, so that the promise has not fallen behind it when the
 * response arrives. The promise leads the real time by at most a fifth of max_clock_offset, which
 * is what remains beside the skew at which a node fences itself (hlc.h). */
static uint64_t choose_lead_us(const struct kv *kv)
{
    struct store_route route;
    if (!kv_clock_is_far(kv) || !store_route(kv->store, PLACE_SYSTEM_GROUP, &route))
        return 0;

    uint64_t one_way_us = store_round_trip_us(kv->store, route.leader_node) / 2;
    uint64_t lead_us = one_way_us + LEAD_MARGIN_US, lead_us_max = kv->offset_us / 5;
    return one_way_us + (lead_us < lead_us_max ? lead_us : lead_us_max);
}

/* ---- the sources of a timestamp ---- */

static void note_clock(struct round *round, hlc_time clock)
{
    round->clock = clock > round->clock ? clock : round->clock;
    round->answer_count++;
}

static struct txn_call make_call(const struct round *round, uint8_t op, uint32_t group)
{
    const struct kv *kv = round->core->kv;
    return (struct txn_call){.op = op,
                             .group = group,
                             .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                             .deadline_ns = round->deadline_ns};
}

/* Returns whether snapshots may use the service's clock. Commits may use any response (R14). */
static bool ask_service(struct task *task, struct round *round)
{
    struct kv *kv = round->core->kv;
    struct clock_rounds *rounds = &round->core->clock;
    struct txn_call call = make_call(round, TXN_OP_CLOCK, PLACE_SYSTEM_GROUP);
    struct txn_result result = {0};
    struct err ignored;
    uint8_t body[9] = {0};

    bool is_for_commits = !round->is_for_snapshot && store_has_regions(kv->store);
    uint64_t expires_ns = env_boot_ns(kv->env) + CLOCK_GRANT_NS;
    store_le64(body, hlc_wall_us(kv->hlc) + choose_lead_us(kv));
    call.body = body;
    call.body_len = sizeof(uint64_t) + is_for_commits;

    bool is_answered = !txn_send(task, kv, &call, true, &result, &ignored) &&
                       result.status == TXN_OK && result.body.len == CLOCK_RESPONSE_BYTES;
    bool is_ready = is_answered && result.body.data[8] && !is_for_commits;
    if (is_answered) {
        note_clock(round, result.clock);
        if (result.clock > rounds->covered_ts)
            rounds->covered_ts = result.clock;
        rounds->grant =
            (struct clock_grant){load_le64(result.body.data), env_mono_ns(kv->env), expires_ns};
    }
    buf_done(&result.body);
    return is_ready;
}

/* Runs `ask` for `count` nodes or groups in parallel, and returns whether all have answered. */
static bool ask_all(struct task *task, struct round *round, fan_out_fn *ask, uint32_t count)
{
    struct err ignored;
    round->answer_count = 0;
    (void)!fan_out(task, "kv_clock_ask", count, ask, round, &ignored);
    return round->answer_count == count;
}

/* A node that has just restarted has forgotten the commits that it acknowledged before (R13). */
static bool is_own_clock_complete(const struct kv *kv)
{
    return env_mono_ns(kv->env) - kv->started_ns >= clock_with_drift(kv->offset_us * 1000);
}

static int serve_clock(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct kv *kv = ctx;
    if (!out || in->msg_len != 12)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a node's clock is malformed");
    /* A sender with an older membership record may not know all nodes. */
    if (!atomic_load(&kv->ready) || !is_own_clock_complete(kv) ||
        load_le32(in->msg + 8) < store_roster_version(kv->store))
        return 0;
    (void)!hlc_merge(kv->hlc, load_le64(in->msg));
    buf_put_le64(&out->msg, hlc_now(kv->hlc));
    return 0;
}

void kv_clock_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_CLOCK, "txn_clock", serve_clock, kv);
}

static int ask_node(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct round *round = arg;
    struct kv *kv = round->core->kv;
    uint64_t now_ns = env_mono_ns(kv->env);
    uint8_t request[12];
    struct rpc_reply reply;
    struct err ignored;

    round->last_asked = node_set_next(round->others, round->last_asked);
    store_le64(request, hlc_now(kv->hlc));
    store_le32(request + 8, round->membership_version);
    struct rpc_call call = {.to = round->last_asked,
                            .method = TXN_METHOD_CLOCK,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = round->deadline_ns - now_ns};
    if (now_ns >= round->deadline_ns || rpc_call(task, kv->rpc, &call, &reply, &ignored))
        return 0;

    if (reply.msg_len == 8)
        note_clock(round, load_le64(reply.msg));
    rpc_reply_done(&reply);
    return 0;
}

static bool ask_nodes(struct task *task, struct round *round)
{
    struct kv *kv = round->core->kv;
    round->membership_version = store_roster_version(kv->store);
    round->others = node_set_without(store_nodes(kv->store), kv->self);
    for (uint32_t node = 0; (node = node_set_next(round->others, node));)
        if (!store_node_alive(kv->store, node))
            return false;

    /* A node that has joined meanwhile was not asked. */
    return is_own_clock_complete(kv) &&
           ask_all(task, round, ask_node, node_set_count(round->others)) &&
           round->membership_version == store_roster_version(kv->store);
}

static int ask_group(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct round *round = arg;
    struct txn_call call = make_call(round, TXN_OP_OPEN, PLACE_SYSTEM_GROUP + index);
    struct txn_result result = {0};
    struct err ignored;
    if (!txn_send(task, round->core->kv, &call, true, &result, &ignored) && result.status == TXN_OK)
        note_clock(round, result.clock);
    buf_done(&result.body);
    return 0;
}

static bool ask_groups(struct task *task, struct round *round)
{
    struct kv *kv = round->core->kv;
    uint32_t n = store_group_count(kv->store);
    for (uint32_t i = 0; i < n; i++)
        if (!kv_group_has_quorum(kv, PLACE_SYSTEM_GROUP + i))
            return false;
    return ask_all(task, round, ask_group, n);
}

/* ---- rounds ---- */

static void run_round(struct task *task, void *arg)
{
    struct round *round = arg;
    struct kv *kv = round->core->kv;
    struct clock_rounds *rounds = &round->core->clock;

    /* Each source stands in for the one before it. */
    bool is_bound = round->asks_service && ask_service(task, round);
    if (!is_bound && round->is_for_snapshot && env_mono_ns(kv->env) < round->deadline_ns)
        is_bound = ask_nodes(task, round) || ask_groups(task, round);

    if (is_bound && round->number > rounds->bound_round) {
        rounds->bound_round = round->number;
        rounds->bound = round->clock;
    }

    rounds->running--;
    wait_queue_wake_all(&rounds->finished);
    free(round);
    txn_background_done(kv);
}

/* Does nothing if too many rounds are running. The caller tries again when one has finished. */
static void start_round(struct kv_core *core, bool is_for_snapshot)
{
    struct kv *kv = core->kv;
    struct clock_rounds *rounds = &core->clock;
    if (rounds->running >= OPTIMIZATION(clock_rounds_running) || atomic_load(&kv->stopping))
        return;

    struct round *round = mem_alloc(sizeof *round);
    *round = (struct round){.core = core,
                            .number = ++rounds->started,
                            .deadline_ns = offset_deadline_ns(kv),
                            .is_for_snapshot = is_for_snapshot,
                            .asks_service = !is_for_snapshot || clock_service_is_used(kv)};
    if (is_for_snapshot)
        rounds->last_for_snapshot = round->number;
    if (round->asks_service)
        rounds->sent_clock = hlc_last(kv->hlc);
    rounds->running++;
    txn_background(kv, core->core, "kv_clock", run_round, round);
}

/* ---- snapshots ---- */

struct kv_clock_request kv_clock_request_start(struct kv_core *core)
{
    struct kv *kv = core->kv;
    struct kv_clock_request request = {.first_round = core->clock.started + 1};
    request.fallback_ts = hlc_now(kv->hlc) + hlc_make(kv->offset_us, 0);
    request.deadline_ns = offset_deadline_ns(kv);
    start_round(core, true);
    return request;
}

bool kv_clock_request_is_over(const struct kv_core *core, const struct kv_clock_request *request)
{
    return core->clock.bound_round >= request->first_round ||
           env_mono_ns(core->kv->env) >= request->deadline_ns;
}

int kv_clock_request_wait(struct task *task, struct kv_txn *txn,
                          const struct kv_clock_request *request, hlc_time *ts, struct err *err)
{
    struct kv *kv = txn->kv;
    struct clock_rounds *rounds = &txn->core->clock;
    uint64_t timeout_ns = txn->options.deadline_ns ? txn->options.deadline_ns : TASK_FOREVER;
    uint64_t until_ns = request->deadline_ns < timeout_ns ? request->deadline_ns : timeout_ns;

    while (rounds->bound_round < request->first_round) {
        uint64_t now_ns = env_mono_ns(kv->env);
        if (now_ns >= request->deadline_ns) {
            hlc_merge_trusted(kv->hlc, request->fallback_ts);
            *ts = request->fallback_ts;
            return 0;
        }
        if (now_ns >= timeout_ns)
            return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");

        /* A round that began before the request may have missed a commit. */
        if (rounds->last_for_snapshot < request->first_round)
            start_round(txn->core, true);
        if (wait_queue_wait(task, &rounds->finished, until_ns) == PARK_CANCELED)
            return task_cancel_error(task, err);
    }

    (void)!hlc_merge(kv->hlc, rounds->bound);
    *ts = rounds->bound;
    return 0;
}

/* ---- commits ---- */

/* Returns the monotonic time at which the service's clock will certainly have reached `ts`, or
 * TASK_FOREVER if this core cannot tell. */
static uint64_t covered_at_ns(const struct kv_core *core, hlc_time ts)
{
    const struct clock_grant *grant = &core->clock.grant;
    if (ts <= core->clock.covered_ts)
        return 0;
    if (env_boot_ns(core->kv->env) >= grant->expires_ns)
        return TASK_FOREVER;

    /* One microsecond covers the logical counter, and one the rounding of the service's times. */
    uint64_t needed_us = hlc_micros(ts) + 2;
    uint64_t missing_us = needed_us > grant->base_us ? needed_us - grant->base_us : 0;
    return grant->received_ns + clock_with_drift(missing_us * 1000);
}

void kv_clock_expect_commit(struct kv_core *core)
{
    if (!core->clock.running && is_service_required(core) &&
        env_mono_ns(core->kv->env) - core->clock.grant.received_ns > GRANT_FRESH_NS)
        start_round(core, false);
}

void kv_clock_maintain(struct kv_core *core)
{
    /* The first core also asks a service that seems near, and so learns when it has moved. */
    if (kv_clock_is_far(core->kv) || (!core->index && store_has_regions(core->kv->store)))
        kv_clock_expect_commit(core);
}

/* Returns whether snapshots cover `ts` without the help of the service. Only a node with the
 * support of a majority knows that the cluster has not begun to use the service (R15). */
static bool is_covered_without_service(const struct kv_core *core, hlc_time ts)
{
    const struct kv *kv = core->kv;
    bool is_membership_current = store_has_quorum(kv->store);
    return (is_membership_current && !is_service_required(core)) ||
           hlc_wall_us(kv->hlc) > hlc_micros(ts) + kv->offset_us;
}

static void await_coverage(struct task *task, struct kv_core *core, hlc_time ts)
{
    struct kv *kv = core->kv;
    uint64_t deadline_ns = offset_deadline_ns(kv);
    task_mask(task);
    do {
        /* The time is read first, so that a pause cannot extend the grant. */
        uint64_t now_ns = env_mono_ns(kv->env), until_ns = covered_at_ns(core, ts);
        until_ns = until_ns < deadline_ns ? until_ns : deadline_ns;
        if (now_ns >= until_ns)
            break;

        if (core->clock.sent_clock < ts && is_service_required(core))
            start_round(core, false);
        wait_queue_wait(task, &core->clock.finished,
                        until_ns < now_ns + RECHECK_NS ? until_ns : now_ns + RECHECK_NS);
    } while (!is_covered_without_service(core, ts));
    task_unmask(task);
}

void kv_clock_cover_commit(struct task *task, struct kv_core *core, hlc_time commit_ts)
{
    if (commit_ts <= core->clock.covered_ts || core->kv->faults & TXN_FAULT_COMMIT_UNCOVERED)
        return;
    if (!is_covered_without_service(core, commit_ts))
        await_coverage(task, core, commit_ts);
    if (commit_ts > core->clock.covered_ts)
        core->clock.covered_ts = commit_ts;
}

void kv_clock_cover_read(struct task *task, const struct txn_group *g, hlc_time read_ts)
{
    /* The service runs at the leader of the system group, so it has seen that group's commits. */
    if (group_id(g->group) == PLACE_SYSTEM_GROUP || g->kv->faults & TXN_FAULT_READ_UNCOVERED)
        return;
    hlc_time newest_ts = g->newest_ts > g->start_clock ? g->newest_ts : g->start_clock;
    kv_clock_cover_commit(task, kv_core_of(g->kv, task), read_ts < newest_ts ? read_ts : newest_ts);
}
