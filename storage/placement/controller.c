/* controller.c: the fibers and RPC handlers of the placement controller. */
#include "storage/placement/controller.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "base/runtime/log.h"
#include "base/runtime/periodic.h"
#include "storage/placement/admin_msg.h"
#include "storage/placement/balancer.h"
#include "storage/placement/node_stats.h"
#include "storage/placement/placement.h"
#include "storage/placement/replica_survey.h"
#include "storage/tablet/store_regions.h"

enum {
    STEP_INTERVAL_MS = 100,
    BALANCE_MS = 1000,
    /* The time after which all leases granted under the previous membership record have expired,
     * along with the locks of nodes that lost their lease (transactions.md, S13). */
    PROPAGATION_MS = 1700,
    JOINED_LATELY_MS = 600000,
    LOST_LATELY_MS = 1000, /* Nodes that fail together are all found to be down within this time. */
    ANNOUNCE_MS = 15000,   /* Nodes that start together have recorded their regions by then. */
    FIND_MS = 5000,
    FIND_AGAIN_MS = 50,
    /* How often a command is sent to get its sequence number accepted. More than two attempts are
     * needed only when other commands arrive in between. */
    SEQUENCE_TRIES = 8,
};
#define MS UINT64_C(1000000)

struct placement_controller {
    struct rpc *rpc;
    struct placement *placement;
    const struct store_dir *dir;
    /* NULL before the controller is started and after it is stopped. */
    struct store *_Atomic store;
    struct kv *kv; /* It is set before `store`. */
    _Atomic uint64_t patience_ms;
    struct task *fiber, *balancing;
    struct balancer *balancer;
    controller_repair_fn *repair;
    void *repair_arg;
    char zone[STORE_ZONE_MAX];     /* The zone with which this node was started, or empty. */
    char region[REGION_NAME_SIZE]; /* The same for its region. */
    mono_ns started_at;
    /* How long each node has been unresponsive. It is counted in iterations of the controller's
     * loop, so that a pause of this process does not make other nodes look dead. */
    uint64_t silent_ms[STORE_NODES_MAX + 1];
    mono_ns joined_at; /* When this controller last admitted a new node, or 0 if it never has. */
    /* The number of accepted administrative commands. It is the low 32 bits of the sequence number
     * that the next command must carry. */
    uint32_t orders_taken;
    /* The version of the last membership record that was proposed for a command. */
    uint32_t ordered_version;
    uint32_t spread_version;
    /* When a majority of the nodes was first seen to have version `spread_version` of the
     * membership record, or 0 if not yet. */
    mono_ns spread_at;
    /* The last inputs for which no automatic step was due. `rest_level` is 0 if there are none. */
    struct cluster_observation rest_sight;
    uint32_t rest_version, rest_level;
    uint64_t plan_count;
};

/* ---- deciding ---- */

static void observe_nodes(struct placement_controller *s, struct store *store,
                          struct cluster_observation *sight)
{
    uint32_t version = s->dir->identity.roster.version;
    uint64_t patience_ms = atomic_load(&s->patience_ms);
    mono_ns now = env_mono_ns(store_env(store));
    struct node_set current = NODE_SET_EMPTY, known = store_identity_known(&s->dir->identity);
    memset(sight, 0, sizeof *sight);
    balancer_add_wishes(s->balancer, sight);
    sight->joined_lately = s->joined_at && now - s->joined_at < JOINED_LATELY_MS * MS;
    for (uint32_t node = 0; (node = node_set_next(known, node));) {
        struct store_report report = store_report_of(store, node);
        if (!store_node_alive(store, node)) {
            if (patience_ms && s->silent_ms[node] >= patience_ms)
                node_set_add(&sight->dead, node);
            /* Silence is counted only while this node has a lease. */
            sight->lost_lately |= s->silent_ms[node] < LOST_LATELY_MS && store_has_quorum(store);
            continue;
        }
        bool is_current = report.roster_version == version;
        if (is_current)
            node_set_add(&current, node);
        node_set_add(&sight->alive, node);
        if (report.disk_full)
            node_set_add(&sight->full, node);
        if (report.in_place && is_current)
            node_set_add(&sight->in_place, node);
        if (report.leads || !is_current)
            node_set_add(&sight->leading, node);
        if (report.runs_workers)
            node_set_add(&sight->working, node);
        sight->has_older_commits |= is_current && report.has_outdated_pins;
        sight->epochs[node] = store_node_epoch(store, node);
        sight->levels[node] = rpc_version_of(s->rpc, node).level;
    }
    sight->current = current;
    if (s->spread_version != version)
        s->spread_at = 0;
    s->spread_version = version;
    if (!s->spread_at && node_set_is_majority(current, store_identity_counted(&s->dir->identity)))
        s->spread_at = now;
    sight->has_propagated = s->spread_at && now - s->spread_at >= PROPAGATION_MS * MS;

    /* A node that cannot install the record must not hold up the moves for good. */
    bool awaits_reports = !sight->has_propagated && !node_set_equal(current, sight->alive);
    sight->has_older_commits |= awaits_reports && store_has_regions(store);
}

/* The controller of an earlier release would finalize the upgrade to its own version. */
static int check_upgraded(struct placement_controller *s, struct node_set alive, struct err *err)
{
    for (uint32_t node = 0; (node = node_set_next(alive, node));) {
        if (rpc_version_of(s->rpc, node).level >= rpc_own_level(s->rpc))
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the upgrade cannot be finalized while node %u runs an older version of Cairn",
                node);
        return err_hint(err, "Upgrade that node first.");
    }
    return 0;
}

static bool is_recovery(uint8_t verb)
{
    return verb == ADMIN_RECOVER || verb == ADMIN_RECOVER_EMPTY;
}

static int fail_no_leader(struct err *err)
{
    err_set(err, ERR_CANNOT_CONNECT_NOW,
            "cannot change the cluster now: the system group (group 1) has no leader");
    return err_hint(err, "A majority of the group's nodes must be up. Run \"cairnctl status\" to "
                         "see which nodes are down.");
}

static int propose(struct task *task, struct store *store, const struct store_identity *next,
                   const char *reason, struct err *err)
{
    bool taken = false;
    if (store_roster_propose(task, store, next, &taken, err))
        return err->code;
    if (!taken)
        return fail_no_leader(err);
    log_event(task->env->log, LOG_INFO, "roster", LOG_U64("version", next->roster.version),
              LOG_TEXT("reason", reason));
    return 0;
}

static bool is_sequenced(const struct admin_command *order)
{
    return !order->dry_run && order->verb != ADMIN_EXPLAIN;
}

/* Planning copies the membership record and visits every group. Its result depends only on that
 * record and on the observation. Unequal padding would merely cause another plan. */
static bool is_at_rest(const struct placement_controller *s,
                       const struct cluster_observation *sight)
{
    const struct store_identity *id = &s->dir->identity;
    return s->rest_version == id->roster.version && s->rest_level == id->level &&
           !memcmp((const char *)&s->rest_sight, (const char *)sight, sizeof *sight);
}

static void plan_step(struct placement_controller *s, struct store_identity *next,
                      const struct cluster_observation *sight, struct admin_result *out)
{
    s->plan_count++;
    membership_next_step(next, sight, out);
    if (out->changed)
        return;

    memcpy(&s->rest_sight, sight, sizeof *sight);
    s->rest_version = s->dir->identity.roster.version;
    s->rest_level = s->dir->identity.level;
}

uint64_t controller_plan_count(const struct placement_controller *placement_controller)
{
    return placement_controller->plan_count;
}

/* Executes the administrative command `order`, or takes the next automatic membership step if
 * `order` is NULL. Proposes the resulting membership record if there is a change. */
static int decide(struct task *task, struct placement_controller *s, struct store *store,
                  const struct admin_command *order, struct admin_result *out, struct err *err)
{
    struct cluster_observation sight;
    observe_nodes(s, store, &sight);
    if (!order && is_at_rest(s, &sight))
        return 0;

    struct store_identity *next = mem_alloc(sizeof *next);
    *next = s->dir->identity;
    bool finalizes = order && order->verb == ADMIN_FINALIZE;
    int rc = finalizes ? check_upgraded(s, sight.alive, err) : 0;
    if (finalizes && store_bugs(store) & STORE_BUG_FINALIZE_UNASKED)
        for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));) {
            node_set_add(&sight.alive, node);
            sight.levels[node] = rpc_own_level(s->rpc);
        }
    if (!rc && order)
        rc = membership_apply_command(next, &sight, order, out, err);
    else if (!rc)
        plan_step(s, next, &sight, out);
    bool proposes = !rc && out->changed && !(order && order->dry_run);
    /* The membership record of an earlier command may still be uncommitted in the Raft log. Even a
     * command that changes nothing therefore proposes a record with the same version, so that the
     * earlier one cannot take effect after it. */
    if (!rc && order && is_sequenced(order) && !out->changed &&
        s->ordered_version > next->roster.version) {
        next->roster.version++;
        proposes = true;
    }
    if (proposes && order)
        s->ordered_version = next->roster.version;
    if (proposes)
        rc = propose(task, store, next, out->text, err);
    free(next);
    return rc;
}

static void run_controller(struct task *task, void *arg)
{
    struct placement_controller *s = arg;
    struct store *store = atomic_load(&s->store);
    struct admin_result outcome;
    struct err err;
    while (!periodic_sleep(task, STEP_INTERVAL_MS * MS, &err)) {
        bool leads = store_leads_roster(store) && store_has_quorum(store);
        for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));) {
            bool silent = leads && !store_node_alive(store, node);
            s->silent_ms[node] = silent ? s->silent_ms[node] + STEP_INTERVAL_MS : 0;
        }
        if (store_leads_roster(store) && decide(task, s, store, NULL, &outcome, &err))
            log_event(task->env->log, LOG_DEBUG, "roster_waits", LOG_ERR(&err));
    }
}

/* ---- recovering lost groups ---- */

static int recover_groups(struct task *task, struct placement_controller *s, struct store *store,
                          const struct admin_command *order, struct admin_result *out,
                          struct buf *report, struct err *err)
{
    struct cluster_observation sight;
    struct replica_survey *survey = mem_zalloc(1, sizeof *survey);
    struct store_identity *next = mem_alloc(sizeof *next);
    /* If another record is committed during the survey, this one is rejected (M1). */
    *next = s->dir->identity;
    observe_nodes(s, store, &sight);
    int rc = replica_survey_run(task, store, s->rpc, survey, err);
    if (!rc)
        rc = recovery_plan_apply(next, &sight, survey, order, out, report, err);
    if (!rc && out->changed && !order->dry_run) {
        s->ordered_version = next->roster.version;
        rc = propose(task, store, next, out->text, err);
    }
    free(next);
    free(survey);
    return rc;
}

static bool is_recovering(const struct placement_controller *s)
{
    const struct store_identity *id = &s->dir->identity;
    return recovery_record_is_busy(&id->roster.recovery, 1 + id->n_data_groups);
}

/* Repairs the groups whose survivors have started, and lets them get more replicas again. */
static int finish_recoveries(struct task *task, struct placement_controller *s, struct store *store,
                             struct err *err)
{
    struct cluster_observation sight;
    struct store_identity *next = mem_alloc(sizeof *next);
    bool has_finished = false;
    *next = s->dir->identity;
    observe_nodes(s, store, &sight);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + next->n_data_groups; group++) {
        /* A survivor that lacks the record might still lead in the old epoch. */
        if (next->roster.recovery.phases[group] != RECOVERY_STARTING ||
            !node_set_is_subset(next->roster.holders[group - 1], sight.current))
            continue;
        if (s->repair(task, s->repair_arg, group, err)) {
            log_event(task->env->log, LOG_DEBUG, "roster_waits", LOG_ERR(err));
            continue;
        }
        next->roster.recovery.phases[group] = RECOVERY_NONE;
        has_finished = true;
    }
    next->roster.version++;
    int rc = has_finished ? propose(task, store, next, "lost groups have been recovered", err) : 0;
    free(next);
    return rc;
}

static int on_replica_survey(struct task *task, void *ctx, const struct rpc_in *in,
                             struct rpc_out *out, struct err *err)
{
    struct placement_controller *s = ctx;
    struct store *store = atomic_load(&s->store);
    if (!store || !in->from || !out)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");
    replica_survey_serve(task, store, buf_reader_of(in->msg, in->msg_len), &out->msg);
    return 0;
}

/* ---- rebalancing ---- */

static int rebalance_once(struct task *task, struct placement_controller *s, struct store *store,
                          struct err *err)
{
    struct cluster_observation sight;
    struct admin_result outcome;
    balancer_collect_stats(task, s->balancer, store);
    /* The newest membership record is not published yet, so the view would be stale. */
    if (s->dir->identity.roster.version != store_roster_version(store))
        return 0;
    observe_nodes(s, store, &sight);
    const struct balance_batch *batch = balancer_choose(s->balancer, store, &sight);
    if (!batch->n_steps || balance_moves_leader(&batch->steps[0])) {
        for (uint32_t i = 0; i < batch->n_steps && !task_is_cancelled(task); i++)
            balancer_request_transfer(task, s->balancer, &batch->steps[i]);
        return 0;
    }
    /* No replica may move to an unaware node, or away from a survivor (membership.md, M17, M18). */
    if (is_recovering(s) || !node_set_is_empty(s->dir->identity.roster.recovery.unaware))
        return 0;
    if (sight.has_older_commits)
        return 0;

    struct store_identity *next = mem_alloc(sizeof *next);
    *next = s->dir->identity;
    balancer_change_record(s->balancer, next, &outcome);
    int rc = propose(task, store, next, outcome.text, err);
    free(next);
    return rc;
}

/* Has this node's zone and region recorded in the membership, if they are not there yet. */
static int announce_zone(struct task *task, struct placement_controller *s, struct err *err)
{
    const struct store_identity *id = &s->dir->identity;
    struct admin_command order = {.verb = ADMIN_SET_ZONE, .node.id = id->node_id};
    struct admin_result outcome;
    const struct store_node *self = &id->nodes[id->node_id - 1];
    if (*s->region && strcmp(self->region, s->region) != 0)
        order.verb = ADMIN_SET_REGION;
    else if (!*s->zone || strcmp(self->zone, s->zone) == 0)
        return 0;
    memcpy(order.node.region, s->region, sizeof s->region);
    memcpy(order.node.zone, s->zone, sizeof s->zone);
    return controller_send_command(task, s, &order, &outcome, err);
}

/* The rebalancing loop. It has its own fiber, so that the controller's main loop never waits for
 * node statistics. */
static void run_balancing(struct task *task, void *arg)
{
    struct placement_controller *s = arg;
    struct store *store = atomic_load(&s->store);
    struct err err;
    while (!task_sleep(task, BALANCE_MS * MS, &err)) {
        if (announce_zone(task, s, &err))
            log_event(task->env->log, LOG_DEBUG, "roster_waits", LOG_ERR(&err));
        if (!store_leads_roster(store))
            balancer_forget(s->balancer);
        else if ((is_recovering(s) && finish_recoveries(task, s, store, &err)) ||
                 rebalance_once(task, s, store, &err))
            log_event(task->env->log, LOG_DEBUG, "roster_waits", LOG_ERR(&err));
    }
}

static int on_node_stats(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    struct placement_controller *s = ctx;
    struct store *store = atomic_load(&s->store);
    if (!store || !in->from)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");
    return node_stats_serve(task, store, s->kv, s->dir->path, in->msg, in->msg_len, out, err);
}

/* ---- administrative commands ---- */

struct command_call {
    struct placement_controller *placement_controller;
    struct admin_command order;
    node_id from;
    struct rpc_out *out;
    struct err *err;
    int rc;
};

/* Checks and consumes the command's sequence number, which is valid for only one command
 * (membership.md, M7). The number contains the leader's term, so no other leader accepts it, nor
 * does this node after a restart. Returns 0 if the command may be executed, and otherwise the
 * expected number. */
static uint64_t take_sequence(struct placement_controller *s, const struct admin_command *order,
                              uint64_t term)
{
    uint64_t expected = term << 32 | s->orders_taken;
    if (!is_sequenced(order))
        return 0;
    if (order->has_sequence && order->sequence != expected)
        return expected;
    s->orders_taken++;
    return 0;
}

/* Returns the number of groups that the tablespace is going to have. */
static uint32_t request_groups(struct placement_controller *s, struct store *store,
                               uint32_t tablespace, uint32_t wanted)
{
    uint32_t count = store_tablespace_groups(store, tablespace, NULL);
    uint32_t room = PLACE_DATA_GROUPS_MAX - store_data_group_count(store);
    uint32_t goal = balance_doubled(count, wanted, PLACE_DATA_GROUPS_MAX);
    while (goal > count + room)
        goal /= 2;
    bool is_possible = balancer_can_add_groups(s->balancer, store);
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        is_possible &= store_node_alive(store, node) && !store_node_drains(store, node);
    if (!is_possible || goal <= count)
        return count;
    balancer_request_groups(s->balancer, tablespace, goal);
    return goal;
}

static void execute_command(struct task *task, void *arg)
{
    struct command_call *o = arg;
    struct placement_controller *s = o->placement_controller;
    struct store *store = atomic_load(&s->store);
    struct admin_result outcome = {0};
    uint64_t term = 0;
    o->rc = store ? store_roster_refresh(task, store, &term, o->err) : 0;
    bool leads = term != 0;
    if (!o->rc && leads && o->order.verb == ADMIN_JOIN)
        o->rc = placement_check_newcomer(task, s->placement, &o->order.node, o->err);
    /* Refuse commands that a removed node has forwarded. If a joining node dialed the removed node,
     * it would mistake that address for the controller's. */
    if (!o->rc && !(leads && node_set_has(store_nodes(store), o->from)))
        o->rc = fail_no_leader(o->err);
    outcome.expected_sequence = o->rc ? 0 : take_sequence(s, &o->order, term);
    if (outcome.expected_sequence) {
        admin_result_put(&o->out->msg, &outcome);
        return;
    }
    if (!o->rc && is_recovery(o->order.verb))
        o->rc = recover_groups(task, s, store, &o->order, &outcome, &o->out->payload, o->err);
    else if (!o->rc)
        o->rc = decide(task, s, store, &o->order, &outcome, o->err);
    if (o->rc)
        return;
    if (o->order.verb == ADMIN_EXPLAIN) {
        struct cluster_observation sight;
        observe_nodes(s, store, &sight);
        balancer_explain(s->balancer, store, &sight, o->order.dry_run, &outcome, &o->out->payload);
    }
    if (o->order.verb == ADMIN_ADD_GROUPS)
        outcome.node = request_groups(s, store, (uint32_t)o->order.node.nonce, o->order.node.id);
    if (o->order.verb == ADMIN_SHOW_TABLESPACE) {
        struct cluster_observation sight;
        int slot = tablespace_record_find(&s->dir->identity.roster.tablespaces,
                                          (uint32_t)o->order.node.nonce);
        observe_nodes(s, store, &sight);
        balancer_check_leaders(s->balancer, store, &sight, (uint32_t)slot, &outcome);
    }
    admin_result_put(&o->out->msg, &outcome);
    if (o->order.verb != ADMIN_JOIN)
        return;
    s->joined_at = env_mono_ns(task->env);
    store_identity_encode(&s->dir->identity, &o->out->payload);
}

/* Sends the command to one node, and resends it with the sequence number that the controller
 * expects. A delayed duplicate has no sender that would resend it, so it is never executed. */
static int call_controller(struct task *task, struct placement_controller *s, node_id to,
                           struct admin_command *order, struct rpc_reply *reply, struct err *err)
{
    for (int tries = 0; tries < SEQUENCE_TRIES; tries++) {
        struct buf msg = {0};
        struct admin_result outcome;
        admin_command_put(&msg, order);
        struct rpc_call call = {.to = to,
                                .method = STORE_METHOD_ORDER,
                                .cls = RPC_STATEMENT,
                                .msg = msg.data,
                                .msg_len = msg.len,
                                .timeout_ns = FIND_MS * MS};
        int rc = rpc_call(task, s->rpc, &call, reply, err);
        buf_done(&msg);
        if (rc)
            return rc;
        rc = admin_result_take(reply->msg, reply->msg_len, &outcome, err);
        if (!rc && !outcome.expected_sequence)
            return 0;
        rpc_reply_done(reply);
        if (rc)
            return rc;
        order->sequence = outcome.expected_sequence;
    }
    return fail_no_leader(err);
}

/* Sends the command to each live node in turn until the active controller answers. All nodes are
 * tried, because the system group's replicas may be moving and not be on their assigned nodes. */
static int forward_to_controller(struct task *task, struct placement_controller *s,
                                 const struct admin_command *given, struct rpc_reply *reply,
                                 struct err *err)
{
    mono_ns until = env_mono_ns(task->env) + FIND_MS * MS;
    struct admin_command order = *given;
    order.has_sequence = true;
    order.sequence = 0;
    const struct store *store;
    while ((store = atomic_load(&s->store)) && env_mono_ns(task->env) < until) {
        for (node_id to = 0; (to = node_set_next(store_nodes(store), to));) {
            if (!store_node_alive(store, to))
                continue;
            int rc = order.verb == ADMIN_FINALIZE ? check_upgraded(s, node_set_of(to), err) : 0;
            if (!rc)
                rc = call_controller(task, s, to, &order, reply, err);
            if (!placement_may_ask_again(rc))
                return rc;
        }
        if (task_sleep(task, FIND_AGAIN_MS * MS, err))
            return err->code;
    }
    return fail_no_leader(err);
}

/* Handles an administrative command. A cluster member looks for the active controller itself, so a
 * command from a member is executed here. A new node that asks to join has no node ID and cannot do
 * that, so its command is forwarded. */
static int on_command(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct command_call o = {.placement_controller = ctx, .from = in->from, .out = out, .err = err};
    int rc = admin_command_take(in->msg, in->msg_len, &o.order, err);
    if (rc)
        return rc;
    if (in->from) {
        core_call_cancelable(task, task_core(task)->runtime->cores[0], TASK_TXN, execute_command,
                             &o);
        return o.rc;
    }
    struct rpc_reply reply = {0};
    rc = forward_to_controller(task, o.placement_controller, &o.order, &reply, err);
    if (rc)
        return rc;
    buf_put(&out->msg, reply.msg, reply.msg_len);
    buf_put(&out->payload, reply.payload, reply.payload_len);
    rpc_reply_done(&reply);
    return 0;
}

/* Sends a command to the active controller and decodes the result. The response payload is appended
 * to `payload` unless that is NULL. */
static int send_command(struct task *task, struct placement_controller *placement_controller,
                        const struct admin_command *order, struct admin_result *out,
                        struct buf *payload, struct err *err)
{
    struct rpc_reply reply = {0};
    int rc = forward_to_controller(task, placement_controller, order, &reply, err);
    if (rc)
        return rc;
    rc = admin_result_take(reply.msg, reply.msg_len, out, err);
    if (payload)
        buf_put(payload, reply.payload, reply.payload_len);
    rpc_reply_done(&reply);
    return rc;
}

int controller_send_command(struct task *task, struct placement_controller *placement_controller,
                            const struct admin_command *order, struct admin_result *out,
                            struct err *err)
{
    return send_command(task, placement_controller, order, out, NULL, err);
}

int controller_explain(struct task *task, struct placement_controller *placement_controller,
                       bool plans, struct admin_result *out, struct buf *members, struct err *err)
{
    struct admin_command order = {.verb = ADMIN_EXPLAIN, .dry_run = plans};
    return send_command(task, placement_controller, &order, out, members, err);
}

int controller_recover(struct task *task, struct placement_controller *placement_controller,
                       const struct admin_command *order, struct admin_result *out,
                       struct buf *report, struct err *err)
{
    return send_command(task, placement_controller, order, out, report, err);
}

/* ---- lifecycle and settings ---- */

struct placement_controller *controller_create(struct rpc *rpc, struct placement *placement,
                                               const struct store_dir *dir)
{
    struct placement_controller *s = mem_zalloc(1, sizeof *s);
    s->rpc = rpc;
    s->placement = placement;
    s->dir = dir;
    s->balancer = balancer_create(rpc, dir);
    rpc_handle(rpc, STORE_METHOD_ORDER, "order", on_command, s);
    rpc_handle(rpc, STORE_METHOD_SURVEY, "survey", on_node_stats, s);
    rpc_handle(rpc, STORE_METHOD_REPLICAS, "replicas", on_replica_survey, s);
    return s;
}

void controller_set_repair(struct placement_controller *placement_controller,
                           controller_repair_fn *repair, void *arg)
{
    placement_controller->repair = repair;
    placement_controller->repair_arg = arg;
}

void controller_start(struct task *task, struct placement_controller *placement_controller,
                      struct store *store, struct kv *kv, const char *region, const char *zone)
{
    placement_controller->started_at = env_mono_ns(task->env);
    snprintf(placement_controller->region, REGION_NAME_SIZE, "%s", region ? region : "");
    placement_controller->kv = kv;
    snprintf(placement_controller->zone, STORE_ZONE_MAX, "%s", zone ? zone : "");
    atomic_store(&placement_controller->store, store);
    placement_controller->fiber = task_spawn_joinable(task_core(task), TASK_TXN, "controller",
                                                      run_controller, placement_controller);
    placement_controller->balancing = task_spawn_joinable(task_core(task), TASK_TXN, "balancer",
                                                          run_balancing, placement_controller);
}

bool controller_awaits_regions(const struct placement_controller *placement_controller)
{
    const struct store *store = atomic_load(&placement_controller->store);
    if (!store || !*placement_controller->region ||
        env_mono_ns(store_env(store)) - placement_controller->started_at > ANNOUNCE_MS * MS)
        return false;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (node_set_is_empty(store_region_nodes(store, node)))
            return true;
    return false;
}

void controller_set_dead_node_timeout(struct placement_controller *placement_controller,
                                      uint64_t patience_ms)
{
    atomic_store(&placement_controller->patience_ms, patience_ms);
}

void controller_set_delay(struct placement_controller *placement_controller, int64_t delay_ms)
{
    balancer_set_delay(placement_controller->balancer, delay_ms);
}

void controller_set_leader_policy(struct placement_controller *placement_controller,
                                  bool follows_workload, uint32_t preferred_node)
{
    balancer_set_leader_policy(placement_controller->balancer, follows_workload, preferred_node);
}

void controller_set_preferred_zone(struct placement_controller *placement_controller,
                                   const char *zone)
{
    balancer_set_preferred_zone(placement_controller->balancer, zone);
}

void controller_set_load_limits(struct placement_controller *placement_controller,
                                uint64_t per_second, int64_t cold_ms)
{
    balancer_set_load_limits(placement_controller->balancer, per_second, cold_ms);
}

enum heat controller_table_load(const struct placement_controller *placement_controller,
                                uint64_t table)
{
    return balancer_table_load(placement_controller->balancer, table);
}

struct balancer *controller_balancer(struct placement_controller *placement_controller)
{
    return placement_controller->balancer;
}

bool controller_is_at_rest(const struct placement_controller *placement_controller)
{
    return balancer_is_at_rest(placement_controller->balancer);
}

uint64_t controller_free_capacity(const struct placement_controller *placement_controller)
{
    return balancer_free_capacity(placement_controller->balancer);
}

void controller_stop(struct task *task, struct placement_controller *placement_controller)
{
    if (!placement_controller->fiber)
        return;
    task_cancel(placement_controller->fiber, ERR_ADMIN_SHUTDOWN, "the node is stopping");
    task_cancel(placement_controller->balancing, ERR_ADMIN_SHUTDOWN, "the node is stopping");
    task_join(task, placement_controller->fiber);
    task_join(task, placement_controller->balancing);
    atomic_store(&placement_controller->store, NULL);
}

void controller_destroy(struct placement_controller *placement_controller)
{
    if (placement_controller)
        balancer_destroy(placement_controller->balancer);
    free(placement_controller);
}
