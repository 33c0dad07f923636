#include "server/query/portal/portal_trial.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "executor/exec_limit.h"
#include "server/monitor/plan_outline.h"
#include "server/query/learn/learning.h"
#include "server/query/plan/plan_guard.h"
#include "server/query/portal/portal_budget.h"
#include "server/query/portal/portal_snapshot.h"
#include "storage/tablet/store.h"

enum {
    /* The totals of a decided trial are updated about once in this much execution time. */
    TOTALS_INTERVAL_US = 50000,
    SENT_BYTE_NS = 4, /* The time to encode and send a byte, which no operator measures. */
    /* On one node, only disks, locks and other load make the elapsed time exceed the CPU time. */
    LOCAL_ELAPSED_FACTOR = 20,
    ELAPSED_SLACK_NS = 5000000,
    DATA_CHANGES_MIN = 1 << 14,
};

/* ---- abandoning ---- */

/* The current plan has no limit on its elapsed time, or overload would bring slower plans back. */
static void limit_execution(const struct session *s, struct portal *p)
{
    const struct guarded_plan *guarded = p->plan->guarded;
    uint64_t ns =
        (uint64_t)(1000 * fmaxf(guarded->limit_us, (float)OPTIMIZATION(abandoned_plan_us)));
    uint64_t elapsed_ns = (ELAPSED_SLACK_NS + ns) * (s->node->remote ? 1 : LOCAL_ELAPSED_FACTOR);
    exec_limit_set(p->exec, ns, guarded->is_on_trial ? elapsed_ns : 0);
}

int portal_trial_run(struct task *task, struct session *s, struct portal *p,
                     struct row_target *target, struct err *err)
{
    bool has_known_plan = p->plan->guarded && !p->is_retried;
    if (has_known_plan && OPTIMIZATION(abandoned_plan) && portal_may_abandon(p))
        exec_limit_set(p->exec, 1, 1);
    else if (has_known_plan && p->plan->guarded->limit_us > 0 &&
             OPTIMIZATION(abandoned_plan_us) != OPTIMIZATION_NEVER && portal_may_abandon(p))
        limit_execution(s, p);
    else
        portal_budget_start(p);
    int rc = portal_run(task, s, p, target, err);
    if (p->exec) /* A portal that is resumed later cannot restart. */
        exec_limit_lift(p->exec);
    if (!rc || !p->exec || !exec_limit_exceeded_ns(p->exec) ||
        kv_txn_retry(session_kv(s)) != KV_RETRY_NONE)
        return rc;
    if (portal_budget_wants_restart(p))
        return portal_request_restart(s, "its plan has overrun the predicted time", err);
    log_event(s->node->log, LOG_INFO, "plan_abandoned",
              LOG_I64("queryid", (int64_t)p->plan->guarded->query_id),
              LOG_U64("limit_us", exec_limit_exceeded_ns(p->exec) / 1000));
    return portal_request_restart(s, "its plan is slower than a known plan", err);
}

/* ---- measuring ---- */

static double waited_ns(const struct plan_actual *actual)
{
    return actual ? (double)actual->time_ns - (double)actual->cpu_ns : 0;
}

/* Returns the CPU time of all nodes, which hardly depends on other load. The nodes that serve
 * remote reads report no CPU time, so the wait for them counts instead. */
static float measure_us(const struct cached_plan *plan, const struct plan_actual *actuals)
{
    struct arena arena;
    struct cost_shape shape;
    arena_init(&arena, NULL);
    cost_shape_init(exec_plan_bytes(plan->exec), &arena, &shape);
    double ns = (double)actuals[shape.order[0]].cpu_ns;
    for (uint32_t i = 0; ns > 0 && i < shape.n_order; i++) {
        const struct cost_node *n = &shape.nodes[shape.order[i]];
        const struct plan_actual *own = &actuals[n->op->id];
        const struct plan_actual *child = n->children[0] < 0 ? NULL : &actuals[n->children[0]];
        if (n->op->kind == PLAN_OP_EXCHANGE && child && child->elsewhere)
            ns += (double)(child->cpu_ns + own->network_bytes * SENT_BYTE_NS);
        else if (own->remote_requests)
            ns += fmax(waited_ns(own) - waited_ns(child), 0);
    }
    arena_done(&arena);
    return (float)(ns / 1000);
}

static bool is_warm(const struct cached_plan *plan, const struct plan_actual *actuals)
{
    for (uint32_t id = 0; id < plan_head(exec_plan_bytes(plan->exec))->n_ops; id++)
        if (actuals[id].blocks_from_disk)
            return false;
    return true;
}

/* Returns a number that changes when this node has written a good part of one of the tables. */
static uint64_t find_data_version(const struct sql_node *node, const struct cached_plan *plan)
{
    uint32_t count;
    uint64_t version = 0;
    const struct kv_schema *const *schemas = exec_plan_schemas(plan->exec, &count);
    for (uint32_t i = 0; plan->rows && i < count; i++) { /* EXPLAIN notes no sizes. */
        uint64_t step = DATA_CHANGES_MIN;
        while (step < plan->rows[i] / 4)
            step *= 2;
        /* A table counts once, however many of its indexes the plan reads. */
        uint64_t steps = statistics_changes(node, schemas[i]->home) / step;
        bool is_first = true;
        for (uint32_t k = 0; steps && k < i; k++)
            is_first &= schemas[k]->home != schemas[i]->home;
        version += is_first ? steps : 0;
    }
    return version;
}

static uint32_t draw_weight(const struct session *s, float us)
{
    uint32_t weight = 1 + (uint32_t)(TOTALS_INTERVAL_US / fmaxf(us, 1));
    return hash_u64(env_mono_ns(s->node->env), 0) % weight ? 0 : weight;
}

static void report_decision(struct task *task, struct session *s,
                            const struct guarded_plan *guarded, const struct plan_trial *trial)
{
    const struct trial_candidate *all = trial->candidates;
    enum candidate_kind new =
        plan_guard_proposal_runs(trial) ? CANDIDATE_PROPOSED : CANDIDATE_FORMULAS;
    uint64_t proposed_us = (uint64_t)plan_trial_us(trial, new);
    uint64_t winner_us = (uint64_t)plan_trial_us(trial, trial->winner);
    if (trial->winner == CANDIDATE_FORMULAS && new == CANDIDATE_PROPOSED)
        log_event(s->node->log, LOG_INFO, "plan_pinned", LOG_U64("dispute", all[new].guide.id),
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", "the trained model's plan was slower than the analytic one"),
                  LOG_U64("learned_us", proposed_us), LOG_U64("analytic_us", winner_us));
    if (trial->winner == CANDIDATE_EARLIER)
        log_event(s->node->log, LOG_INFO, "plan_reverted",
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", "the new plan was slower than an earlier one"),
                  LOG_I64("new_planid", (int64_t)all[new].plan_id),
                  LOG_I64("earlier_planid", (int64_t)all[CANDIDATE_EARLIER].plan_id),
                  LOG_U64("new_us", proposed_us), LOG_U64("earlier_us", winner_us));
    if (new == CANDIDATE_PROPOSED)
        cost_models_note_trial(task, s, trial->winner == CANDIDATE_PROPOSED);
}

static bool is_in_class(const struct err *failure, const char *sqlstate_class)
{
    return strncmp(err_sqlstate(failure->code), sqlstate_class, 2) == 0;
}

/* The classes are cardinality violations, data exceptions, insufficient resources, exceeded limits,
 * cancellations and internal errors. */
static bool may_depend_on_plan(const struct err *failure)
{
    static const char *const classes[] = {"21", "22", "53", "54", "57", "XX"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (is_in_class(failure, classes[i]))
            return true;
    return false;
}

static void record(struct task *task, struct portal *p, bool is_expensive,
                   const struct err *failure)
{
    struct session *s = p->host.session;
    struct cached_plan *plan = p->plan;
    struct guarded_plan *guarded = plan->guarded;
    if (!plan->outline)
        plan->outline = plan_outline_create(&p->view, plan->exec, &plan->arena);
    struct plan_run run = {.baseline = guarded->baseline,
                           .kinds = guarded->kinds,
                           .guide = &guarded->guide,
                           .plan_id = plan->outline->id,
                           .data_version = find_data_version(s->node, plan),
                           .now_us = env_wall_us(s->node->env),
                           .node_id = store_node_id(s->node->store),
                           .us = measure_us(plan, exec_actuals(p->exec)),
                           .is_expensive = is_expensive,
                           .is_warm = is_warm(plan, exec_actuals(p->exec)),
                           .is_failed = failure != NULL,
                           .is_canceled = failure && is_in_class(failure, "57")};
    if (exec_limit_exceeded_ns(p->exec)) {
        run.us = (float)exec_limit_exceeded_ns(p->exec) / 1000;
        run.is_abandoned = true;
        run.is_failed = run.is_canceled = false;
    }
    guarded->is_timed = true;
    if (run.us <= 0 && (!failure || run.is_canceled)) /* It started without timing. */
        return;
    run.is_before_learning = !plan_guard_store_version(s->node, LEARNED_ROWS);
    if (p->budget && p->budget->is_rescuing) {
        if (!failure && !OPTIMIZATION(plan_budget_retry))
            portal_budget_note_rescue(p, &run);
        return;
    }
    run.weight = draw_weight(s, run.us);
    struct plan_memory memory;
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    memory.query_id = guarded->query_id;
    enum memory_change change = plan_memory_note(&memory, &run);
    const struct plan_trial *trial = plan_memory_find(&memory, run.baseline);
    guarded->is_timed = is_expensive || plan_trial_wants_times(trial);
    /* The model is asked again at its turn, because it may have learned more by then. */
    if (trial && trial->winner != CANDIDATE_PROPOSED && run.kinds >> CANDIDATE_FORMULAS & 1)
        guarded->kinds = 1u << CANDIDATE_FORMULAS;
    if (change == MEMORY_UNCHANGED)
        return;
    bool may_be_listed =
        p->prepared && (memory.trial_count > 1 || memory.trials->state != TRIAL_WAITING);
    plan_guard_save(s, LEARNED_PLAN_HISTORY, guarded->key, &memory,
                    may_be_listed ? p->prepared->text : NULL, may_be_listed ? p->prepared->len : 0);
    if (change == MEMORY_DECIDED)
        report_decision(task, s, guarded, memory.trials);
}

static void note_time(struct task *task, struct portal *p, const struct err *failure)
{
    if (!p->plan->guarded || !learning_store(p->host.session->node))
        return;
    /* A forced retry says nothing about the plan. */
    if (exec_limit_exceeded_ns(p->exec) ? OPTIMIZATION(abandoned_plan) != 0
                                        : failure && !may_depend_on_plan(failure))
        return;
    task_mask(task);
    exec_stop(p->exec);
    uint64_t rows = row_counts_total(exec_plan_bytes(p->plan->exec), exec_actuals(p->exec));
    bool is_expensive = rows >= (uint64_t)OPTIMIZATION(plan_trial_rows);
    if (is_expensive || p->plan->guarded->is_timed || failure)
        record(task, p, is_expensive, failure);
    task_unmask(task);
}

void portal_trial_note(struct task *task, struct portal *p, const struct err *failure)
{
    if (!p->exec || portal_budget_wants_restart(p))
        return;
    note_time(task, p, failure);
    learning_note_execution(task, p->host.session->node, portal_budget_find_estimates(p), p->exec,
                            failure);
}
