/* last_round.c: suspends the commits of a stopping cluster, and waits for the archive.
 *
 *     request    0  u8 whether to suspend commits    1  u64 the timestamp that is due, or 0
 *     response   0  u8 whether the node stays        1  u64 the timestamp of its drain, or 0
 *
 * A suspension ends unless the request is repeated.
 */
#include "server/backup/last_round.h"

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "planner/catalog/cluster_role.h"
#include "server/status/backup_status.h"
#include "storage/kv_counter.h"
#include "storage/kv_fence.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

#define MS_NS UINT64_C(1000000)

enum { METHOD_LAST_ROUND = 228, MESSAGE_BYTES = 9 };
enum { POLL_MS = 100, CALL_MS = 2000, SUSPENSION_MS = 5000, RUNNER_POLLS = 10 };

struct exchange {
    struct last_round *round;
    bool suspends, stays;
    hlc_time due_ts, drained_ts;
};

struct poll {
    struct last_round *round;
    bool suspends;
    bool is_drained; /* Every live node has finished its commits. */
    hlc_time due_ts;
    struct node_set staying;
};

/* ---- every node ---- */

bool last_round_is_awaited(const struct last_round *round)
{
    return env_boot_ns(round->node->env) < round->suspended_until_ns;
}

static void suspend(struct last_round *round, uint64_t until_ns)
{
    if (!last_round_is_awaited(round))
        round->drained_ts = 0;
    if (until_ns > round->suspended_until_ns)
        round->suspended_until_ns = until_ns;
    kv_fence_suspend(round->node->kv, round->suspended_until_ns);
}

static void answer(struct task *task, void *exchange)
{
    struct exchange *e = exchange;
    struct last_round *round = e->round;
    struct sql_node *node = round->node;
    e->stays = !round->is_stopping;
    if (!e->suspends)
        return;

    suspend(round, env_boot_ns(task->env) + SUSPENSION_MS * MS_NS);
    bool has_served = round->is_stopping || atomic_load(&node->accepting);
    if (!has_served)
        return;

    /* All stopping nodes get the same timestamp, so one round satisfies them all. */
    hlc_time drained_ts;
    struct err canceled;
    if (!round->drained_ts && !kv_fence_drain(task, node->kv, &drained_ts, &canceled) &&
        !round->drained_ts)
        round->drained_ts = drained_ts;
    e->drained_ts = round->drained_ts;
    if (e->due_ts > atomic_load(&node->backups->due_ts))
        atomic_store(&node->backups->due_ts, e->due_ts);
}

static int serve_request(struct task *task, void *round, const struct rpc_in *in,
                         struct rpc_out *out, struct err *err)
{
    if (!out || in->msg_len != MESSAGE_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a last round is malformed");

    const uint8_t *request = in->msg;
    struct exchange e = {.round = round, .suspends = *request, .due_ts = load_le64(request + 1)};
    core_call(task, e.round->node->runtime->cores[0], TASK_TXN, answer, &e);
    buf_put_u8(&out->msg, e.stays);
    buf_put_le64(&out->msg, e.drained_ts);
    return 0;
}

void last_round_serve(struct last_round *round)
{
    rpc_handle(round->node->rpc, METHOD_LAST_ROUND, "last_round", serve_request, round);
}

/* ---- the stopping node ---- */

/* Leaves the results in *e at 0 if the node does not answer. */
static void ask_remote_node(struct task *task, uint32_t to, struct exchange *e)
{
    uint8_t request[MESSAGE_BYTES] = {e->suspends};
    store_le64(request + 1, e->due_ts);
    struct rpc_call call = {.to = to,
                            .method = METHOD_LAST_ROUND,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = CALL_MS * MS_NS};
    struct rpc_reply reply;
    struct err ignored;
    if (rpc_call(task, e->round->node->rpc, &call, &reply, &ignored))
        return;

    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    e->stays = buf_take_u8(&in);
    e->drained_ts = buf_take_le64(&in);
    rpc_reply_done(&reply);
}

static int ask_node(struct task *task, void *poll, uint32_t to, struct err *err)
{
    struct poll *p = poll;
    const struct store *store = p->round->node->store;
    struct exchange e = {.round = p->round, .suspends = p->suspends, .due_ts = p->due_ts};
    if (to == store_node_id(store))
        answer(task, &e);
    else if (store_node_alive(store, to))
        ask_remote_node(task, to, &e);
    else
        return 0;

    if (e.stays)
        node_set_add(&p->staying, to);
    p->is_drained &= e.drained_ts != 0;
    p->due_ts = e.drained_ts > p->due_ts ? e.drained_ts : p->due_ts;
    return 0;
}

static int ask_nodes(struct task *task, struct poll *p, struct err *err)
{
    p->is_drained = true;
    return node_fan_out(task, "last_round", store_nodes(p->round->node->store), ask_node, p, err);
}

/* The archiving node asks for a while. If the others are told to stop a moment later, they need not
 * wait for its lock on the archive to expire. */
static bool leaves_majority(struct task *task, struct last_round *round)
{
    const struct store *store = round->node->store;
    bool is_runner = backup_status_runner(round->node) == store_node_id(store);
    struct err canceled;
    for (int polls_left = is_runner ? RUNNER_POLLS : 0;; polls_left--) {
        struct poll p = {.round = round};
        if (ask_nodes(task, &p, &canceled) ||
            !node_set_is_majority(p.staying, store_nodes_counted(store)) ||
            !node_set_is_majority(p.staying, store_group_holders(store, PLACE_SYSTEM_GROUP)))
            return false;
        if (!polls_left || task_sleep(task, POLL_MS * MS_NS, &canceled))
            return true;
    }
}

static bool has_archived(const struct backup_status *s, hlc_time ts)
{
    const struct backup_event *taken = &s->events.last[BACKUP_EVENT_TAKEN];
    const char *destination = s->schedule.values[SCHEDULE_TO];
    bool is_scheduled = strncmp(taken->text, destination, strlen(destination)) == 0;
    return is_scheduled && taken->time_us > hlc_micros(ts);
}

/* Returns NULL once the archive has all commits, and otherwise the reason why it may not. */
static const char *await_round(struct task *task, struct last_round *round)
{
    const struct backup_status *s = round->node->backups;
    const struct backup_event *failure = &s->events.last[BACKUP_EVENT_FAILED];
    uint64_t earlier_failure = failure->order;
    mono_ns until_ns = env_mono_ns(task->env) + (uint64_t)OPTIMIZATION(last_round_wait_ms) * MS_NS;
    struct poll p = {.round = round, .suspends = true};
    struct err canceled;

    /* A node that has drained may leave before this one has heard of the round. */
    for (bool is_drained = false; !is_drained || !has_archived(s, p.due_ts);) {
        if (!store_has_quorum(round->node->store))
            return "the cluster has no majority";
        if (failure->order != earlier_failure)
            return failure->text;
        if (env_mono_ns(task->env) >= until_ns || ask_nodes(task, &p, &canceled) ||
            task_sleep(task, POLL_MS * MS_NS, &canceled))
            return "the archive did not finish a round in time";
        is_drained |= p.is_drained;
    }
    return NULL;
}

void last_round_run(struct task *task, struct last_round *round)
{
    struct sql_node *node = round->node;
    const struct backup_status *s = backup_status_get(node);
    round->is_stopping = true;
    bool has_archive = s->schedule.has_indexes && backup_status_event(s, BACKUP_EVENT_SUCCEEDED);
    bool may_commit = atomic_load(&node->role) != CLUSTER_STANDBY && store_has_quorum(node->store);
    if (!has_archive || !may_commit || leaves_majority(task, round))
        return;

    kv_counters_write_back(task, node->kv); /* It needs a commit (sequences.md, S27). */
    suspend(round, UINT64_MAX);
    const char *reason = await_round(task, round);

    /* The round of a node that stopped earlier may have covered this node's commits. */
    bool is_covered = round->drained_ts && has_archived(s, round->drained_ts);
    if (reason && !is_covered)
        log_event(node->log, LOG_WARN, "backup_last_round_failed", LOG_TEXT("reason", reason));
}
