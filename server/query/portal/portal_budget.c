/* portal_budget.c: reviews a query that has overrun its predicted time. */
#include "server/query/portal/portal_budget.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/runtime/stack.h"
#include "executor/exec_limit.h"
#include "server/monitor/plan_outline.h"
#include "server/query/learn/learning.h"

enum {
    /* Planning takes longer for more operators, so the least budget grows beyond this many. */
    SMALL_PLAN_OPERATORS = 32,
    FORCED_CHECKS_MAX = 12,
    PLANNING_STACK_BYTES = 256 << 10,
    /* A plan that cannot be priced again is taken to last at most this many times as long. */
    UNPRICED_FACTOR_MAX = 4,
};

/* The remaining work must be predicted to take this many times as long as the new plan. */
#define GAIN_FACTOR 1.5

struct review {
    struct task *task;
    struct portal *portal;
    double used_us;
    struct overrun_counts counts;
    bool is_forced;
    bool is_last; /* No later review can help. */
    struct err err;
};

/* Even an immutable routine can send a notice or catch the cancellation. A literal such as 'now'
 * would get another value in a new plan. */
bool portal_may_abandon(const struct portal *p)
{
    const struct cached_plan *plan = p->plan;
    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *object = catalog_view_object(&p->view, plan->depends[i]);
        if (object && object->function)
            return false;
    }
    return (p->prepared || p->planner) && plan->flags & PLAN_READ_ONLY && !plan->momentary &&
           !(plan->flags & (PLAN_VOLATILE | PLAN_CALLS_STABLE));
}

/* ---- planning again ---- */

static int replan(struct review *r, struct replanning how, struct cached_plan **out)
{
    struct portal *p = r->portal;
    how.own_store = p->budget->own_store;
    if (p->planner)
        return p->planner->plan(r->task, p->planner, &how, out, &r->err);
    return plan_again(r->task, p->host.session, p->prepared, p->params, p->n_params, &how, out,
                      &r->err);
}

static uint64_t identify(const struct portal *p, struct cached_plan *plan)
{
    if (!plan->outline)
        plan->outline = plan_outline_create(&p->view, plan->exec, &plan->arena);
    return plan->outline->id;
}

static bool has_running_steps(const struct portal *p, const struct cached_plan *plan)
{
    return plan->guarded->guide.id == p->budget->observed->guarded->guide.id &&
           plan_guard_count_operators(exec_plan_bytes(plan->exec)) ==
               plan_guard_count_operators(exec_plan_bytes(p->plan->exec));
}

/* Returns whether the plan's operators have the same IDs as those of the running plan. */
static bool is_running_plan(const struct portal *p, struct cached_plan *plan)
{
    return identify(p, plan) == identify(p, p->plan) &&
           plan_head(exec_plan_bytes(plan->exec))->n_ops ==
               plan_head(exec_plan_bytes(p->plan->exec))->n_ops;
}

static double predict_us(const struct cached_plan *plan)
{
    return (double)plan_guard_predict_us(exec_plan_bytes(plan->exec));
}

/* Sets budget->observed, unless the plan cannot be reproduced. Plans of small tables are made
 * without a record of their estimates, which would slow down the planning of short statements.
 * Neither has a plan under row security. */
static int observe(struct review *r)
{
    struct portal *p = r->portal;
    struct cached_plan *plan;
    if (p->budget->observed)
        return 0;
    if (p->plan->guarded && learning_estimates(p->plan->learned)) {
        p->budget->observed = cached_plan_ref(p->plan);
        return 0;
    }
    const struct guarded_plan *running = p->plan->guarded;
    struct replanning how = {.only_observes = true, .guide = running ? &running->guide : NULL};
    if (replan(r, how, &plan))
        return r->err.code;
    if (running) {
        plan->guarded->kinds = running->kinds;
        plan->guarded->baseline = running->baseline;
    }
    if (is_running_plan(p, plan))
        p->budget->observed = plan;
    else
        cached_plan_unref(plan);
    return 0;
}

/* Predicts the whole time of the running plan from what has been learned. */
static int predict_running(struct review *r, double *us)
{
    struct portal *p = r->portal;
    struct cached_plan *plan;
    if (replan(r, (struct replanning){.guide = &p->budget->observed->guarded->guide}, &plan))
        return r->err.code;
    *us = has_running_steps(p, plan)
              ? predict_us(plan)
              : r->used_us * fmin(1 / r->counts.done_share, UNPRICED_FACTOR_MAX);
    cached_plan_unref(plan);
    return 0;
}

/* A few rows for the client are likely to be in its output buffer still. EXPLAIN does the same. */
static bool may_take_back_rows(const struct portal *p)
{
    return !p->position || (p->position < BATCH_ROWS && (p->is_sent_to_client || p->planner));
}

/* Returns false if some of the statement's output has left the node. */
static bool rewind_output(const struct portal *p)
{
    struct session_client *client = p->host.session->client;
    return !p->is_sent_to_client || client->ops->rewind(client, p->output_mark);
}

/* Names the operator and its first condition. Only a plan for EXPLAIN has them. */
static const char *describe_cause(const struct overrun_counts *counts, struct arena *arena)
{
    const struct plan_op *op = counts->op;
    if (!op || !op->title)
        return NULL;
    const char *details = op->details ? plan_str(counts->plan, op->details) : "";
    struct buf text = {0};
    if (op->kind != PLAN_OP_FILTER || !*details)
        buf_printf(&text, "%s%s", plan_str(counts->plan, op->title), *details ? ", " : "");
    buf_put(&text, details, strcspn(details, "\n"));
    const char *cause = arena_strdup(arena, buf_text(&text));
    buf_done(&text);
    return cause;
}

static void prepare_restart(struct review *r, struct cached_plan *next, double total_us)
{
    struct portal *p = r->portal;
    struct portal_budget *budget = p->budget;
    const struct guarded_plan *guarded = budget->observed->guarded;
    if (!budget->first)
        budget->first = cached_plan_ref(p->plan);
    if (!budget->is_rescuing)
        budget->overrun = (struct plan_overrun){.kinds = guarded->kinds,
                                                .guide = guarded->guide,
                                                .plan_id = identify(p, p->plan),
                                                .total_us = (float)total_us};
    budget->overrun.lost_us += (float)r->used_us;
    budget->overrun.needs_guide |= r->counts.is_transient;
    budget->restarts[budget->restart_count++] =
        (struct explain_restart){.used_ms = r->used_us / 1e3,
                                 .predicted_ms = predict_us(p->plan) / 1e3,
                                 .total_ms = total_us / 1e3,
                                 .operation = describe_cause(&r->counts, &p->arena),
                                 .estimated_rows = r->counts.estimated_rows,
                                 .found_rows = r->counts.found_rows};
    next->guarded->baseline = guarded->baseline;
    next->guarded->is_timed = true;
    budget->next = cached_plan_ref(next);
    budget->view_stamp = p->host.session->view_state.stamp;
}

/* Both plans are compared by their predictions, so that an error in the price of work that they
 * have in common, such as a slow function, does not favor the new plan. */
static int weigh(struct review *r, struct cached_plan *next)
{
    double running_us = r->used_us;
    if (!r->is_forced && has_running_steps(r->portal, next))
        return 0;
    if (!r->is_forced && predict_running(r, &running_us))
        return r->err.code;
    double total_us = fmax(r->used_us / r->counts.done_share, running_us);
    double remaining_us = running_us * (1 - r->used_us / total_us);
    if (!r->is_forced && GAIN_FACTOR * predict_us(next) >= remaining_us)
        return 0;
    r->is_last = !rewind_output(r->portal);
    if (!r->is_last)
        prepare_restart(r, next, total_us);
    return 0;
}

static int review_plan(void *arg)
{
    struct review *r = arg;
    struct portal *p = r->portal;
    struct cached_plan *next;
    if (!p->budget) {
        p->budget = arena_new(&p->arena, struct portal_budget);
        p->budget->own_store = learned_store_create();
    }
    if (observe(r))
        return r->err.code;
    r->is_last = !p->budget->observed;
    if (r->is_last)
        return 0;
    r->counts = learning_note_overrun(p->host.session->node, p->budget->observed->learned, p->exec);
    if (!r->counts.op && !r->is_forced)
        return 0;
    if (replan(r, (struct replanning){0}, &next))
        return r->err.code;
    int rc = weigh(r, next);
    cached_plan_unref(next);
    return rc;
}

/* If planning fails, the running plan is still right. The execution notices a cancellation. */
static uint64_t review_execution(struct task *task, void *portal, uint64_t used_ns)
{
    struct portal *p = portal;
    struct review r = {task, p, (double)used_ns / 1000,
                       .is_forced = OPTIMIZATION(plan_budget_retry)};
    if (!portal_may_abandon(p) || !may_take_back_rows(p) || p->snapshot.caller_restarts)
        return EXEC_LIMIT_NEVER;
    if (!r.is_forced && !learning_is_worth_review(exec_plan_bytes(p->plan->exec), p->exec))
        return 2 * used_ns;
    int rc = stack_call_roomy(PLANNING_STACK_BYTES, review_plan, &r, &r.err);
    if (portal_budget_wants_restart(p))
        return EXEC_LIMIT_STOP;
    /* Later executions of a cached plan need not repeat this review. */
    p->plan->budget_us = fmaxf(p->plan->budget_us, 2 * (float)r.used_us);
    return rc || r.is_last || r.is_forced ? EXEC_LIMIT_NEVER : 2 * used_ns;
}

/* ---- the portal ---- */

void portal_budget_start(struct portal *p)
{
    const struct cached_plan *plan = p->plan;
    uint32_t restart_count = p->budget ? p->budget->restart_count : 0;
    if (plan->budget_us <= 0 || plan->literal_typmods || restart_count == PLAN_RESTARTS_MAX)
        return;
    struct exec_budget budget = {.review = review_execution, .ctx = p};
    if (OPTIMIZATION(plan_budget_retry)) {
        budget.check_count = 1 + hash_u64(p->number, restart_count) % FORCED_CHECKS_MAX;
    } else if (OPTIMIZATION(plan_budget_us) != OPTIMIZATION_NEVER) {
        double size = (double)plan_head(exec_plan_bytes(plan->exec))->n_ops / SMALL_PLAN_OPERATORS;
        double us =
            fmax((double)plan->budget_us, (double)OPTIMIZATION(plan_budget_us) * fmax(size, 1));
        budget.cpu_ns = (uint64_t)(1000 * fmin(us, (double)OPTIMIZATION_NEVER));
    } else {
        return;
    }
    exec_limit_set_budget(p->exec, budget);
}

bool portal_budget_wants_restart(const struct portal *p)
{
    return p->budget && p->budget->next;
}

struct cached_plan *portal_budget_take_plan(struct portal *p)
{
    struct portal_budget *budget = p->budget;
    if (!budget)
        return NULL;
    struct cached_plan *next = budget->next;
    /* A plan without a budget is pinned, or must avoid indexes that the new plan may use. */
    budget->is_rescuing =
        next && budget->view_stamp == p->host.session->view_state.stamp && p->plan->budget_us > 0;
    if (!budget->is_rescuing)
        cached_plan_unref(next);
    cached_plan_unref(budget->observed);
    budget->observed = budget->next = NULL;
    return budget->is_rescuing ? next : NULL;
}

struct learned_plan *portal_budget_find_estimates(const struct portal *p)
{
    return (p->budget && p->budget->observed ? p->budget->observed : p->plan)->learned;
}

void portal_budget_note_rescue(struct portal *p, struct plan_run *run)
{
    struct session *s = p->host.session;
    const struct guarded_plan *guarded = p->plan->guarded;
    run->overrun = &p->budget->overrun;
    plan_guard_note_rescue(s, guarded, run, p->planner ? p->planner->text : p->prepared->text,
                           p->planner ? p->planner->len : p->prepared->len);
    log_event(s->node->log, LOG_INFO, "plan_rescued",
              LOG_I64("queryid", (int64_t)guarded->query_id),
              LOG_U64("restarts", p->budget->restart_count),
              LOG_U64("lost_us", (uint64_t)run->overrun->lost_us),
              LOG_U64("expected_us", (uint64_t)run->overrun->total_us),
              LOG_U64("new_us", (uint64_t)run->us));
    /* A cached plan of small tables does not follow the plan history. */
    p->budget->first->outgrown = true;
}

void portal_budget_release(struct portal *p)
{
    if (!p->budget)
        return;
    cached_plan_unref(p->budget->observed);
    cached_plan_unref(p->budget->next);
    cached_plan_unref(p->budget->first);
    learned_store_destroy(p->budget->own_store);
    p->budget = NULL;
}
