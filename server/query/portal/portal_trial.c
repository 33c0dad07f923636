#include "server/query/portal/portal_trial.h"

#include <math.h>

#include "base/config/optimization.h"
#include "executor/exec_limit.h"
#include "server/query/learn/learning.h"
#include "server/query/plan/plan_guard.h"
#include "server/query/portal/portal_budget.h"
#include "server/query/portal/portal_snapshot.h"
#include "storage/tablet/store.h"

enum {
    SENT_BYTE_NS = 4, /* The time to encode and send a byte, which no operator measures. */
    DATA_CHANGES_MIN = 1 << 14,
    /* A query that can restart tries an earlier plan up to this many times the measured time. */
    RISK_FACTOR = 100,
    /* The model's turn comes this many times sooner if an estimate is known to be wrong. */
    MISJUDGED_TURN_DIVISOR = 8,
};

static const char *find_text(const struct portal *p, size_t *len)
{
    *len = p->planner ? p->planner->len : p->prepared->len;
    return p->planner ? p->planner->text : p->prepared->text;
}

static uint32_t identify_call(const struct portal *p)
{
    size_t len;
    const char *text = find_text(p, &len);
    return plan_guard_identify_call(p->host.session, text, len, p->params, p->n_params);
}

static void save_memory(const struct portal *p, enum learned_kind kind, struct plan_memory *memory)
{
    const struct guarded_plan *guarded = p->plan->guarded;
    size_t len;
    const char *text = find_text(p, &len);
    bool may_be_listed = memory->trial_count > 1 || memory->trials->has_saving ||
                         memory->trials->candidates[CANDIDATE_FALLBACK].guide.id;
    memory->query_id = guarded->query_id;
    plan_guard_save(p->host.session, kind, guarded->key, memory, may_be_listed ? text : NULL, len);
}

/* ---- choosing ---- */

/* The state of one choice. The portal's plan is the first plan. */
struct chooser {
    struct task *task;
    struct session *session;
    struct portal *portal;
    struct guarded_plan *first;
    bool may_restart;
    struct plan_memory memory;
    struct plan_trial *trial; /* It is NULL if the first plan has no record. */
};

/* Sets *out to a reference to the plan that `how` asks for, or to NULL if there is none. */
static int plan_rival(struct chooser *c, struct replanning how, struct cached_plan **out,
                      struct err *err)
{
    struct portal *p = c->portal;
    const struct catalog_view *view = &c->session->view;
    struct cached_plan *plan;
    how.first = p->plan;
    *out = NULL;
    if (plan_again(c->task, c->session, p->prepared, p->params, p->n_params, &how, &plan, err))
        return err->code;

    if (plan->guarded->is_rejected ||
        portal_budget_identify(view, plan) == portal_budget_identify(view, p->plan))
        cached_plan_unref(plan);
    else
        *out = plan;
    return 0;
}

static void cache_fallback(struct chooser *c, struct cached_plan *take_plan)
{
    cached_plan_unref(c->first->fallback);
    c->first->fallback = take_plan;
}

/* Planning may have waited, so the memory is read again before it is changed. */
static void load_memory(struct chooser *c)
{
    plan_guard_load(c->session->node, LEARNED_PLAN_HISTORY, c->first->key, &c->memory);
    c->trial = plan_memory_find(&c->memory, c->first->baseline);
}

/* Records the result of a search for a fallback. `take_plan` is NULL if it has found none. */
static void offer(struct chooser *c, enum fallback_origin origin, struct cached_plan *take_plan,
                  float expected_us)
{
    struct plan_offer offer = {origin, .expected_us = expected_us};
    if (take_plan) {
        offer.guide = &take_plan->guarded->guide;
        offer.plan_id = portal_budget_identify(&c->session->view, take_plan);
        cache_fallback(c, take_plan);
    }
    load_memory(c);
    c->trial = plan_memory_offer(&c->memory, c->first->baseline, &offer, env_wall_us(c->task->env));
    save_memory(c->portal, LEARNED_PLAN_HISTORY, &c->memory);
}

/* The earlier plan may have been fast only for other values. Without a restart, nothing would bound
 * its time, so it must then also be predicted to win, and must not depend on luck. */
static int offer_earlier(struct chooser *c, const struct plan_trial *earlier, struct err *err)
{
    struct cached_plan *plan;
    if (plan_rival(c,
                   (struct replanning){REPLAN_EXACT, &earlier->candidates[earlier->winner].guide},
                   &plan, err))
        return err->code;

    const struct plan *bytes = plan ? exec_plan_bytes(plan->exec) : NULL;
    float allowed_us = plan_trial_longest_us(c->trial) * (c->may_restart ? RISK_FACTOR : 1);
    if (plan && (plan_time_predict_us(bytes) > allowed_us ||
                 (!c->may_restart && plan_time_stops_early(bytes)))) {
        cached_plan_unref(plan);
        plan = NULL;
    }
    offer(c, FALLBACK_EARLIER, plan, plan_trial_us(earlier, earlier->winner));
    return 0;
}

static int offer_proposal(struct chooser *c, struct err *err)
{
    struct cached_plan *plan;
    struct replanning how = {REPLAN_PROPOSAL,
                             .first_us = c->trial ? plan_trial_longest_us(c->trial) : 0};
    if (plan_rival(c, how, &plan, err))
        return err->code;

    c->first->is_refuted = false;
    if (plan || c->trial)
        offer(c, FALLBACK_PROPOSAL, plan,
              plan ? plan_time_predict_us(exec_plan_bytes(plan->exec)) : 0);
    return 0;
}

/* Trained costs can break a near tie the wrong way, and no prediction shows that. Only a query that
 * can restart tries the other plan, because its trial is then bounded by the first plan's time. */
static int offer_formulas(struct chooser *c, struct err *err)
{
    float turn_us = c->first->planning_us * (float)OPTIMIZATION(plan_turn_factor);
    if (!c->may_restart || !OPTIMIZATION(formula_plan_trial) ||
        OPTIMIZATION(plan_turn_factor) == OPTIMIZATION_NEVER ||
        !plan_trial_wants_formulas(c->trial, turn_us))
        return 0;

    struct cached_plan *plan;
    if (plan_rival(c, (struct replanning){REPLAN_FORMULAS}, &plan, err))
        return err->code;
    /* A guide must be able to tell the plan from the first one. */
    if (plan && plan->guarded->guide.id == c->first->baseline) {
        cached_plan_unref(plan);
        plan = NULL;
    }

    offer(c, FALLBACK_FORMULAS, plan, plan ? plan_time_predict_us(exec_plan_bytes(plan->exec)) : 0);
    return 0;
}

/* Returns whether the calls so far have taken long enough to repay asking the model. */
static bool is_turn_of_model(const struct chooser *c)
{
    const struct cached_plan *plan = c->portal->plan;
    const struct sql_node *node = c->session->node;
    float turn_us = c->first->planning_us * (float)OPTIMIZATION(plan_turn_factor);
    if (!plan_trial_wants_proposal(c->trial, turn_us / MISJUDGED_TURN_DIVISOR) ||
        !learning_applies(plan->learned) || !plan_guard_store_version(node, LEARNED_ROWS) ||
        OPTIMIZATION(plan_turn_factor) == OPTIMIZATION_NEVER)
        return false;

    const struct row_model *model = learning_estimates(plan->learned);
    return plan_trial_wants_proposal(c->trial, turn_us) ||
           (model && row_model_has_moved(learning_store(node), model));
}

/* Looks for a fallback if that is due, and decides how the call starts. */
static int decide(struct chooser *c, struct plan_choice *choice, struct err *err)
{
    struct portal *p = c->portal;
    const struct plan_trial *earlier = plan_memory_find_earlier(&c->memory, c->trial);
    bool is_refuted = !c->trial && c->first->is_refuted;
    if (earlier && offer_earlier(c, earlier, err))
        return err->code;
    if ((c->trial ? is_turn_of_model(c) : is_refuted) && offer_proposal(c, err))
        return err->code;
    if (offer_formulas(c, err))
        return err->code;

    struct plan_call call = {.id = identify_call(p),
                             .predicted_us = plan_time_predict_us(exec_plan_bytes(p->plan->exec)),
                             .may_restart = c->may_restart,
                             .stops_early = c->first->stops_early || p->is_cursor};
    *choice = plan_trial_choose(c->trial, &call);
    /* The proposal rests on row counts that were observed with this call's constants. */
    if (is_refuted && c->trial && c->trial->candidates[CANDIDATE_FALLBACK].guide.id)
        choice->kind = CANDIDATE_FALLBACK;
    return 0;
}

/* Gives the portal the fallback. Leaves the first plan if the fallback is no longer possible. */
static int use_fallback(struct chooser *c, struct err *err)
{
    struct plan_guide guide = {0};
    if (c->trial)
        guide = c->trial->candidates[CANDIDATE_FALLBACK].guide;
    struct cached_plan *plan = c->first->fallback;
    bool is_cached = plan && plan->guarded->guide.id == guide.id &&
                     plan->catalog_number == c->session->view_state.number;
    if (!is_cached) {
        plan = NULL;
        if (guide.id && plan_rival(c, (struct replanning){REPLAN_EXACT, &guide}, &plan, err))
            return err->code;
        cache_fallback(c, plan);
    }

    struct portal *p = c->portal;
    if (plan) {
        cached_plan_ref(plan);
        cached_plan_unref(p->plan);
        p->plan = plan;
        return 0;
    }

    p->budget->choice = (struct plan_choice){CANDIDATE_FIRST};
    load_memory(c);
    if (c->trial) {
        plan_trial_drop_fallback(c->trial);
        save_memory(p, LEARNED_PLAN_HISTORY, &c->memory);
    }
    return 0;
}

static int choose(struct chooser *c, struct err *err)
{
    struct portal *p = c->portal;
    struct portal_budget *budget = portal_budget_get(p);
    uint64_t version = plan_guard_store_version(c->session->node, LEARNED_PLAN_HISTORY);
    load_memory(c);

    /* A call that has restarted keeps its choice. */
    if (budget->baseline != c->first->baseline) {
        c->may_restart = !p->is_cursor && portal_may_abandon(p, &c->session->view) &&
                         OPTIMIZATION(abandoned_plan_us) != OPTIMIZATION_NEVER;
        if (decide(c, &budget->choice, err))
            return err->code;
        budget->baseline = c->first->baseline;
        budget->first_plan_id = portal_budget_identify(&c->session->view, p->plan);
    }

    if (!c->trial || !c->trial->candidates[CANDIDATE_FALLBACK].guide.id)
        c->first->idle_version = version;
    return budget->choice.kind == CANDIDATE_FALLBACK ? use_fallback(c, err) : 0;
}

/* The plan memory is too large for the frame of a function that every statement calls. */
static __attribute__((noinline)) int choose_with_memory(struct task *task, struct session *s,
                                                        struct portal *p, struct err *err)
{
    struct chooser c = {task, s, p, p->plan->guarded};
    return choose(&c, err);
}

int portal_trial_choose(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    /* Another plan would read the clock again, or would have constants in place of parameters. */
    const struct cached_plan *plan = p->plan;
    bool may_have_fallback =
        plan->guarded && plan->guarded->is_timed && !plan->momentary && !plan->literal_typmods;
    if (may_have_fallback &&
        (plan->guarded->is_refuted ||
         plan->guarded->idle_version != plan_guard_store_version(s->node, LEARNED_PLAN_HISTORY)))
        return choose_with_memory(task, s, p, err);

    if (p->budget)
        p->budget->baseline = 0;
    return 0;
}

int portal_trial_run(struct task *task, struct session *s, struct portal *p,
                     struct row_target *target, struct err *err)
{
    portal_budget_start(p);
    int rc = portal_run(task, s, p, target, err);
    if (p->exec) /* A portal that is resumed later cannot restart. */
        exec_limit_lift(p->exec);
    if (!rc || !p->exec || !exec_limit_is_exceeded(p->exec) ||
        kv_txn_retry(session_kv(s)) != KV_RETRY_NONE)
        return rc;
    return portal_request_restart(s, "its plan has overrun the expected time", err);
}

/* A cursor is planned again only if that gives its text the same meaning as at its declaration. The
 * variables of a routine may have changed, or may no longer exist. */
bool portal_trial_start_cursor(const struct session *s, struct portal *p)
{
    bool is_fresh = p->exec && p->state == PORTAL_OPEN && !p->position && !p->stored_rows;
    bool has_same_meaning =
        p->prepared && !p->prepared->composed && p->opened_stamp == s->view_state.stamp &&
        s->view_state.settings == s->settings && s->view_state.role_oid == s->role_oid;
    if (!is_fresh || !p->is_cursor || p->computes || !has_same_meaning)
        return false;

    portal_budget_start_review(p);
    return true;
}

bool portal_trial_restart_cursor(struct task *task, struct portal *p, int *rc, struct err *err)
{
    if (!p->exec)
        return false;
    exec_limit_lift(p->exec);
    if (!*rc || !exec_limit_is_exceeded(p->exec))
        return false;

    struct cached_plan *next = portal_budget_take_plan(p);
    err_clear(err);
    *rc = portal_replace_plan(task, p, next ? next : cached_plan_ref(p->plan), err);
    if (!*rc)
        portal_budget_start_review(p);
    return !*rc;
}

/* ---- measuring ---- */

static double waited_ns(const struct plan_actual *actual)
{
    return actual ? (double)actual->time_ns - (double)actual->cpu_ns : 0;
}

/* Returns the CPU time of all nodes, which hardly depends on other load. The nodes that serve
 * remote reads report no CPU time, so the wait for them counts instead, unless it may have been a
 * wait for a lock. */
static float measure_us(const struct cached_plan *plan, const struct plan_actual *actuals,
                        bool has_failed)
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
        else if (own->remote_requests && plan->flags & PLAN_READ_ONLY && !has_failed)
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

static void report_decision(struct task *task, struct session *s,
                            const struct guarded_plan *guarded, const struct plan_trial *trial)
{
    const struct trial_candidate *all = trial->candidates;
    uint64_t first_us = (uint64_t)plan_trial_longest_us(trial);
    uint64_t fallback_us = (uint64_t)plan_trial_us(trial, CANDIDATE_FALLBACK);
    bool has_won = trial->winner == CANDIDATE_FALLBACK;
    bool is_learned = plan_trial_is_learned(trial);
    if (is_learned && !has_won)
        log_event(s->node->log, LOG_INFO, "plan_pinned",
                  LOG_U64("dispute", all[CANDIDATE_FALLBACK].guide.id),
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", "the learned plan was slower than the first plan"),
                  LOG_U64("learned_us", fallback_us), LOG_U64("analytic_us", first_us));
    if (!is_learned && has_won)
        log_event(s->node->log, LOG_INFO, "plan_reverted",
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", trial->origin == FALLBACK_EARLIER
                                      ? "the new plan was slower than an earlier one"
                                      : "the first plan was slower than that of the formulas"),
                  LOG_I64("new_planid", (int64_t)all[CANDIDATE_FIRST].plan_id),
                  LOG_I64("earlier_planid", (int64_t)all[CANDIDATE_FALLBACK].plan_id),
                  LOG_U64("new_us", first_us), LOG_U64("earlier_us", fallback_us));
    if (trial->origin == FALLBACK_PROPOSAL)
        cost_models_note_trial(task, s, has_won);
}

static void report_rescue(struct portal *p, const struct plan_attempt *finished,
                          struct plan_memory *memory)
{
    struct session *s = p->host.session;
    const struct portal_budget *budget = p->budget;
    plan_guard_load(s->node, LEARNED_PLAN_RESCUES, p->plan->guarded->key, memory);
    plan_memory_list_rescue(memory, &budget->given_up, finished, budget->run.now_us);
    save_memory(p, LEARNED_PLAN_RESCUES, memory);
    log_event(s->node->log, LOG_INFO, "plan_rescued",
              LOG_I64("queryid", (int64_t)p->plan->guarded->query_id),
              LOG_U64("restarts", budget->restart_count),
              LOG_U64("lost_us", (uint64_t)fmaxf(budget->run.total_us - finished->time.us, 0)),
              LOG_U64("expected_us", (uint64_t)(budget->restarts->total_ms * 1e3)),
              LOG_U64("new_us", (uint64_t)finished->time.us));

    /* A cached plan of small tables does not follow the plan history until it is made again. */
    if (budget->first->guarded)
        budget->first->guarded->is_timed = true;
    else
        budget->first->outgrown = true;
}

static bool is_in_class(const struct err *failure, const char *sqlstate_class)
{
    return strncmp(err_sqlstate(failure->code), sqlstate_class, 2) == 0;
}

/* The classes are cardinality violations, data exceptions, insufficient resources, exceeded limits
 * and internal errors. */
static bool may_depend_on_plan(const struct err *failure)
{
    static const char *const classes[] = {"21", "22", "53", "54", "XX"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (is_in_class(failure, classes[i]))
            return true;
    return false;
}

static struct run_time measure_time(const struct portal *p, const struct err *failure)
{
    const struct plan_actual *actuals = exec_actuals(p->exec);
    float us = measure_us(p->plan, actuals, failure != NULL);
    if (failure)
        return (struct run_time){may_depend_on_plan(failure) ? TIME_FAILED : TIME_AT_LEAST, us};
    return (struct run_time){is_warm(p->plan, actuals) ? TIME_EXACT : TIME_COLD, us};
}

static void record(struct task *task, struct portal *p, bool is_expensive,
                   const struct err *failure)
{
    struct session *s = p->host.session;
    struct guarded_plan *guarded = p->plan->guarded;
    struct run_time time = measure_time(p, failure);
    guarded->is_timed = true;
    if (time.us <= 0 && time.kind != TIME_FAILED) /* It started without timing. */
        return;

    struct plan_attempt last = portal_budget_add_attempt(p, time);
    struct plan_run *run = &p->budget->run;
    run->call_id = identify_call(p);
    run->is_rescue = p->budget->is_rescuing;
    run->is_expensive = is_expensive || run->total_us > time.us;
    run->node_id = store_node_id(s->node->store);
    run->data_version = find_data_version(s->node, p->plan);
    run->now_us = env_wall_us(s->node->env);

    struct plan_memory memory;
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    enum memory_change change = plan_memory_note(&memory, run);
    guarded->is_timed = plan_trial_wants_times(memory.trials);
    if (change != MEMORY_UNCHANGED)
        save_memory(p, LEARNED_PLAN_HISTORY, &memory);
    if (change == MEMORY_DECIDED)
        report_decision(task, s, guarded, memory.trials);
    if (run->is_rescue && !failure)
        report_rescue(p, &last, &memory);
    *run = (struct plan_run){0};
}

static void note_time(struct task *task, struct portal *p, const struct err *failure)
{
    bool is_forced = p->budget && p->budget->restart_count && OPTIMIZATION(plan_budget_retry);
    if (!p->plan->guarded || !learning_store(p->host.session->node) || is_forced ||
        (failure && !may_depend_on_plan(failure) && !is_in_class(failure, "57")))
        return;

    task_mask(task);
    exec_stop(p->exec);
    uint64_t rows = row_counts_total(exec_plan_bytes(p->plan->exec), exec_actuals(p->exec));
    bool is_expensive = rows >= (uint64_t)OPTIMIZATION(plan_trial_rows);
    if (is_expensive || p->plan->guarded->is_timed)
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
