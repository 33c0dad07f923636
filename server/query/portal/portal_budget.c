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
#include "server/query/portal/retry_point.h"
#include "server/sequence/sequence.h"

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
bool portal_may_abandon(const struct portal *p, const struct catalog_view *view)
{
    const struct cached_plan *plan = p->plan;
    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *object = catalog_view_object(view, plan->depends[i]);
        if (object && object->function)
            return false;
    }
    return (p->prepared || p->planner) && plan->flags & PLAN_READ_ONLY && !plan->momentary &&
           !(plan->flags & (PLAN_VOLATILE | PLAN_CALLS_STABLE));
}

struct portal_budget *portal_budget_get(struct portal *p)
{
    if (!p->budget)
        p->budget = arena_new(&p->arena, struct portal_budget);
    return p->budget;
}

uint64_t portal_budget_identify(const struct catalog_view *view, struct cached_plan *plan)
{
    if (!plan->outline)
        plan->outline = plan_outline_create(view, plan->exec, &plan->arena);
    return plan->outline->id;
}

struct plan_attempt portal_budget_add_attempt(struct portal *p, struct run_time time)
{
    struct portal_budget *budget = portal_budget_get(p);
    const struct guarded_plan *guarded = (budget->observed ? budget->observed : p->plan)->guarded;
    struct plan_attempt attempt = {guarded->guide, portal_budget_identify(&p->view, p->plan), time};

    /* A review of the fallback can lead back to the first plan. */
    enum candidate_kind kind =
        attempt.plan_id == budget->first_plan_id ? CANDIDATE_FIRST : guarded->kind;
    if (kind == CANDIDATE_FIRST)
        budget->first_plan_id = attempt.plan_id;
    budget->run.attempts[kind] = attempt;
    budget->run.baseline = guarded->baseline;
    budget->run.total_us += time.us;
    return attempt;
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
    return portal_budget_identify(&p->view, plan);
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
    return (double)plan_time_predict_us(exec_plan_bytes(plan->exec));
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
    bool is_fallback = running && running->kind == CANDIDATE_FALLBACK;
    struct replanning how = {is_fallback ? REPLAN_EXACT : REPLAN_OBSERVED,
                             running ? &running->guide : NULL};
    if (replan(r, how, &plan))
        return r->err.code;
    if (running) {
        plan->guarded->kind = running->kind;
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
    struct plan_attempt attempt =
        portal_budget_add_attempt(p, (struct run_time){TIME_AT_LEAST, (float)r->used_us});
    if (!budget->first) {
        budget->first = cached_plan_ref(p->plan);
        budget->given_up = attempt;
    }
    budget->restarts[budget->restart_count++] =
        (struct explain_restart){.used_ms = r->used_us / 1e3,
                                 .predicted_ms = predict_us(p->plan) / 1e3,
                                 .total_ms = total_us / 1e3,
                                 .operation = describe_cause(&r->counts, &p->arena),
                                 .estimated_rows = r->counts.estimated_rows,
                                 .found_rows = r->counts.found_rows};
    next->guarded->baseline = guarded->baseline;
    budget->next = cached_plan_ref(next);
    budget->view_stamp = p->host.session->view_state.stamp;
}

/* Returns whether a cursor can continue with the plan `next` (invariant 4). */
static bool suits_cursor(const struct portal *p, const struct cached_plan *next)
{
    uint32_t known_count, count;
    const struct kv_schema *const *known = exec_plan_schemas(p->plan->exec, &known_count);
    const struct kv_schema *const *schemas = exec_plan_schemas(next->exec, &count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t k = 0;
        while (k < known_count && known[k]->id != schemas[i]->id)
            k++;
        if (k == known_count)
            return false;
    }
    return p->opened_stamp == p->host.session->view_state.stamp && next->n_keys == p->plan->n_keys;
}

/* Both plans are compared by their predictions, so that an error in the price of work that they
 * have in common, such as a slow function, does not favor the new plan. */
static int weigh(struct review *r, struct cached_plan *next)
{
    double running_us = r->used_us;
    if (r->portal->is_cursor && !suits_cursor(r->portal, next))
        return 0;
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
    if (!portal_budget_get(p)->own_store)
        p->budget->own_store = learned_store_create();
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

/* The plan is not marked as volatile for the check of a domain inside an array or a record. */
static bool has_used_sequence(const struct session *s)
{
    return s->retry_point && s->retry_point->sequence_calls != sequence_call_count(s);
}

static bool may_restart(const struct portal *p)
{
    return portal_may_abandon(p, &p->view) && may_take_back_rows(p) &&
           !p->snapshot.caller_restarts && !has_used_sequence(p->host.session);
}

/* If planning fails, the running plan is still right. The execution notices a cancellation. */
static uint64_t review_execution(struct task *task, void *portal, uint64_t used_ns)
{
    struct portal *p = portal;
    struct review r = {task, p, (double)used_ns / 1000,
                       .is_forced = OPTIMIZATION(plan_budget_retry)};
    if (!may_restart(p))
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

/* ---- limits ---- */

static bool is_forced_to_abandon(const struct portal *p)
{
    return OPTIMIZATION(abandoned_plan) && p->plan->guarded && !p->planner && !p->is_retried;
}

static uint64_t abandon_execution(struct task *task, void *portal, uint64_t used_ns)
{
    struct portal *p = portal;
    if (!may_restart(p) || !rewind_output(p))
        return EXEC_LIMIT_NEVER;
    portal_budget_get(p)->has_reached_limit = true;
    const struct sql_node *node = p->host.session->node;
    const struct guarded_plan *guarded = p->plan->guarded;
    if (is_forced_to_abandon(p) ||
        learning_is_new_warning(node, hash_combine(guarded->key, guarded->guide.id)))
        log_event(node->log, LOG_INFO, "plan_abandoned",
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_U64("limit_us", used_ns / 1000));
    if (is_forced_to_abandon(p))
        return EXEC_LIMIT_STOP;

    /* The first plan runs to its end once the fallback has proved no better. */
    struct plan_choice *choice = &p->budget->choice;
    portal_budget_add_attempt(p, (struct run_time){TIME_AT_LEAST, (float)used_ns / 1000});
    choice->kind = choice->kind == CANDIDATE_FIRST ? CANDIDATE_FALLBACK : CANDIDATE_FIRST;
    choice->limits_us[CANDIDATE_FIRST] = INFINITY;
    return EXEC_LIMIT_STOP;
}

/* Returns false if the plan has no limit, and so keeps its budget. */
static bool start_limit(struct portal *p)
{
    struct exec_budget limit = {.review = abandon_execution, .ctx = p};
    const struct portal_budget *budget = p->budget;
    bool is_chosen = budget && budget->baseline && !budget->is_rescuing;
    double us = is_chosen ? (double)budget->choice.limits_us[budget->choice.kind] : 0;
    if (is_forced_to_abandon(p))
        limit.check_count = 1;
    else if (us <= 0)
        return false;

    us = fmax(us, (double)OPTIMIZATION(abandoned_plan_us));
    limit.cpu_ns = (uint64_t)(1000 * fmin(us, (double)OPTIMIZATION_NEVER));
    if (us < (double)OPTIMIZATION_NEVER || limit.check_count)
        exec_limit_set_budget(p->exec, limit);
    return true;
}

/* ---- the portal ---- */

void portal_budget_start(struct portal *p)
{
    if (!start_limit(p))
        portal_budget_start_review(p);
}

void portal_budget_start_review(struct portal *p)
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
    return p->budget && (p->budget->next || p->budget->has_reached_limit);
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
    budget->has_reached_limit = false;
    return budget->is_rescuing ? next : NULL;
}

struct learned_plan *portal_budget_find_estimates(const struct portal *p)
{
    return (p->budget && p->budget->observed ? p->budget->observed : p->plan)->learned;
}

void portal_budget_release(struct portal *p)
{
    if (!p->budget)
        return;
    cached_plan_unref(p->budget->observed);
    cached_plan_unref(p->budget->next);
    cached_plan_unref(p->budget->first);
    if (p->budget->own_store)
        learned_store_destroy(p->budget->own_store);
    p->budget = NULL;
}
