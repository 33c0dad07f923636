/* plan_guard.c: chooses between a statement's plans. */
#include "server/query/plan/plan_guard.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/os/cpu_clock.h"
#include "parser/normalize.h"
#include "planner/cost/plan_memory_codec.h"
#include "server/monitor/measurement.h"
#include "server/query/learn/learning.h"
#include "server/query/learn/plan_pin.h"
#include "server/session/custom_settings.h"

enum {
    /* Until the first plan has been timed, a proposal must promise to be this much faster. */
    UNMEASURED_GAIN_FACTOR = 4,
    LONG_PLANNING_US = 8000,
};

static_assert(sizeof(struct plan_memory) <= LEARNED_VALUE_BYTES_MAX, "its encoding is no larger");

#define FORMULAS_REMARK "the plan of the cost formulas, which was measured to be faster"

/* ---- the store ---- */

uint64_t plan_guard_store_version(const struct sql_node *node, enum learned_kind kind)
{
    const struct learned_store *store = learning_store(node);
    return store ? learned_store_version(store, kind) : 0;
}

uint64_t plan_guard_pin_key(uint32_t db_oid, uint64_t query_id)
{
    return hash_combine(query_id, db_oid);
}

static uint64_t memory_key(const struct session *s, uint64_t query_id)
{
    uint64_t key = hash_combine(plan_guard_pin_key(s->db_oid, query_id), s->role_oid);
    for (uint32_t i = 0; i < s->view.n_search_path; i++)
        key = hash_combine(key, s->view.search_path[i]);
    key = hash_combine(key, s->txn.isolation == KV_SERIALIZABLE);
    return hash_combine(key, (uint64_t)s->settings->s.cost_model) | 1;
}

bool plan_guard_load(const struct sql_node *node, enum learned_kind kind, uint64_t key,
                     struct plan_memory *out)
{
    uint8_t bytes[LEARNED_VALUE_BYTES_MAX];
    size_t size = learned_store_get(learning_store(node), kind, key, bytes, sizeof bytes);
    return plan_memory_decode(bytes, size, out);
}

void plan_guard_label(const struct session *s, struct plan_memory *memory, const char *text,
                      size_t len)
{
    memory->db_oid = s->db_oid;
    memory->role_oid = s->role_oid;
    if (memory->text[0] || !text || s->settings->s.track_statements == TRACK_NONE)
        return;
    struct buf bytes = {0};
    unsigned flags = s->settings->s.standard_conforming_strings ? 0 : NORMALIZE_BACKSLASHES;
    normalize_statement(text, len, flags | NORMALIZE_COMPACT, sizeof memory->text - sizeof "...",
                        &bytes);
    memcpy(memory->text, buf_text(&bytes), bytes.len + 1);
    buf_done(&bytes);
}

void plan_guard_save(const struct session *s, enum learned_kind kind, uint64_t key,
                     struct plan_memory *memory, const char *text, size_t len)
{
    struct buf bytes = {0};
    plan_guard_label(s, memory, text, len);
    plan_memory_encode(memory, &bytes);
    learned_store_put(learning_store(s->node), kind, key, bytes.data, bytes.len,
                      env_wall_us(s->node->env));
    buf_done(&bytes);
}

uint32_t plan_guard_identify_call(const struct session *s, const char *text, size_t len,
                                  const struct datum *params, uint32_t param_count)
{
    uint64_t hash = hash_bytes(text, len, s->session_role_oid);
    for (uint32_t i = 0; i < param_count; i++) {
        const struct datum *d = &params[i];
        if (d->null)
            hash = hash_combine(hash, i);
        else if (d->kind == PHYS_BYTES)
            hash = hash_bytes(view_data(&d->u.bytes), d->u.bytes.len, hash);
        else
            hash = hash_bytes(&d->u, phys_width[d->kind], hash);
    }

    const struct custom_settings *custom = s->settings->custom;
    for (uint32_t i = 0; i < custom_settings_count(custom); i++) {
        const char *value = custom_settings_at(custom, i)->value;
        hash = hash_bytes(value, strlen(value) + 1, hash);
    }
    return (uint32_t)hash;
}

/* ---- planning ---- */

static int run_planner(struct task *task, struct guarded_planning *g, struct plan *out,
                       struct err *err)
{
    return session_plan(task, g->judge->session, g->statement, g->options, g->arena, out, err);
}

/* A guide does not steer every decision, so a planning that applies less of what has been learned
 * may get closer to it. */
int plan_guard_follow(struct task *task, struct guarded_planning *g, const struct plan_guide *guide,
                      struct plan *out, struct err *err)
{
    struct cost_judge *judge = &g->judge->judge;
    struct plan_learning *learning = &g->judge->learning;
    judge->guide = guide;
    learning->only_observes = learning->ignores_scales = false;
    int rc = run_planner(task, g, out, err);
    while (!rc && !plan_guide_allows(guide, &judge->taken) && learning->result.scales) {
        learning->ignores_scales = learning->only_observes;
        learning->only_observes = true;
        rc = run_planner(task, g, out, err);
    }
    judge->guide = NULL;
    return rc;
}

static int plan_freely(struct task *task, struct guarded_planning *g, struct plan *out,
                       struct err *err)
{
    g->judge->learning.only_observes = g->judge->learning.ignores_scales = false;
    return run_planner(task, g, out, err);
}

/* Sets *is_exact to whether the plan has the steps of `guide`. A guide may lack some steps of a
 * large plan, which the learned model then has to find again. */
static int plan_exactly(struct task *task, struct guarded_planning *g,
                        const struct plan_guide *guide, struct plan *out, bool *is_exact,
                        struct err *err)
{
    const struct plan_guide *taken = &g->judge->judge.taken;
    int rc = plan_guard_follow(task, g, guide, out, err);
    if (!rc && taken->id != guide->id)
        rc = plan_freely(task, g, out, err);
    *is_exact = taken->id == guide->id;
    return rc;
}

/* Such a plan lacks its partitions and is never executed. */
static bool is_only_described(const struct guarded_planning *g)
{
    return g->options->pruning && g->options->pruning->needs_values;
}

static int plan_pinned(struct task *task, struct guarded_planning *g,
                       const struct plan_guide *guide, struct plan *out, struct err *err)
{
    g->remark = "pinned";
    int rc = plan_guard_follow(task, g, guide, out, err);
    if (rc || plan_guide_allows(guide, &g->judge->judge.taken) || is_only_described(g))
        return rc;
    g->remark = "the pinned plan is not possible";
    const struct sql_node *node = g->judge->session->node;
    if (learning_is_new_warning(node, hash_combine(g->result.query_id, guide->id)))
        log_event(node->log, LOG_WARN, "plan_pin_ignored",
                  LOG_I64("queryid", (int64_t)g->result.query_id));
    return plan_freely(task, g, out, err);
}

/* A plan, and the state that the planner left in the judge when it made it. */
struct planned {
    struct plan plan;
    struct cost_judge judge;
    struct plan_learning learning;
};

static struct planned keep_planned(const struct guarded_planning *g, const struct plan *plan)
{
    return (struct planned){*plan, g->judge->judge, g->judge->learning};
}

static void use_planned(struct guarded_planning *g, const struct planned *planned, struct plan *out)
{
    g->judge->judge = planned->judge;
    g->judge->learning = planned->learning;
    *out = planned->plan;
}

uint32_t plan_guard_count_operators(const struct plan *plan)
{
    struct arena arena;
    struct cost_shape shape;
    arena_init(&arena, NULL);
    cost_shape_init(plan, &arena, &shape);
    uint32_t count = 0;
    for (uint32_t i = 0; i < shape.n_order; i++)
        count += shape.nodes[shape.order[i]].op->kind != PLAN_OP_PROJECT;
    arena_done(&arena);
    return count;
}

static bool is_same_plan(const struct guarded_planning *g, const struct plan *plan,
                         const struct planned *other)
{
    return g->judge->judge.taken.id == other->judge.taken.id &&
           plan_guard_count_operators(plan) == plan_guard_count_operators(&other->plan);
}

/* The first plan, against which a proposal is weighed. */
struct rival {
    const struct plan *plan;
    const struct plan_guide *guide;
    float measured_us; /* It is 0 if the plan has not run. */
};

/* Plans with all that has been learned. Sets *is_better to whether the result is worth trying. */
static int plan_proposal(struct task *task, struct guarded_planning *g, struct rival first,
                         struct plan *out, bool *is_better, struct err *err)
{
    *is_better = false;
    if (plan_freely(task, g, out, err))
        return err->code;

    /* A guide cannot reproduce how a plan moves rows, so only runs can compare such plans. */
    bool is_measured = first.measured_us > 0;
    if (g->judge->judge.taken.id == first.guide->id) {
        *is_better =
            is_measured && plan_head(out)->fragments.n != plan_head(first.plan)->fragments.n;
        return 0;
    }

    /* The model does not foresee skipped blocks and empty inputs, but a measurement shows them.
     * A proposal must therefore beat both the measured and the predicted time. */
    float us = plan_time_predict_us(out);
    if (is_measured && us > first.measured_us)
        return 0;

    struct planned proposal = keep_planned(g, out);
    g->judge->judge.guide = first.guide;
    if (run_planner(task, g, out, err))
        return err->code;
    float first_us = plan_time_predict_us(out);
    /* A guide does not steer every rewrite, so the model may have priced another plan. */
    if (g->judge->judge.taken.id != first.guide->id)
        first_us = is_measured ? first.measured_us : plan_time_predict_us(first.plan);

    float gain = (float)OPTIMIZATION(learned_plan_gain_percent) / 100;
    *is_better = first_us > us * (is_measured ? 1 + gain : UNMEASURED_GAIN_FACTOR);
    use_planned(g, &proposal, out);
    return 0;
}

/* Shows the first plan with learned estimates, even if the model prefers another plan. */
static int explain_first(struct task *task, struct guarded_planning *g, const struct planned *first,
                         struct plan *out, struct err *err)
{
    if (plan_freely(task, g, out, err))
        return err->code;
    if (is_same_plan(g, out, first))
        return 0;

    g->judge->judge.guide = &first->judge.taken;
    int rc = run_planner(task, g, out, err);
    g->judge->judge.guide = NULL;
    if (!rc && !is_same_plan(g, out, first)) { /* A guide does not steer every rewrite. */
        use_planned(g, first, out);
        learning_revise_estimates(&g->judge->learning, out, g->arena);
    }
    return rc;
}

/* Replaces the first plan in *out by the plan with which a call is expected to finish. */
static int explain_choice(struct task *task, struct guarded_planning *g,
                          const struct plan_trial *trial, struct plan *out, struct err *err)
{
    struct planned first = keep_planned(g, out);
    uint32_t call_id = plan_guard_identify_call(g->judge->session, g->text, g->len, NULL, 0);
    bool is_fallback = false;
    int rc = 0;
    if (plan_trial_expects_fallback(trial, call_id))
        rc = plan_exactly(task, g, &trial->candidates[CANDIDATE_FALLBACK].guide, out, &is_fallback,
                          err);
    else if (!trial && g->result.is_refuted)
        rc = plan_proposal(task, g, (struct rival){&first.plan, &first.judge.taken}, out,
                           &is_fallback, err);
    if (rc)
        return rc;

    if (is_fallback) {
        if (trial && trial->origin == FALLBACK_FORMULAS)
            g->remark = FORMULAS_REMARK;
        g->result.kind = CANDIDATE_FALLBACK;
        if (trial && trial->origin == FALLBACK_EARLIER)
            g->remark = "an earlier plan, which was measured to be faster";
        return 0;
    }
    if (trial && trial->is_judged && trial->winner == CANDIDATE_FIRST &&
        trial->origin != FALLBACK_FORMULAS)
        g->remark = FORMULAS_REMARK;
    return explain_first(task, g, &first, out, err);
}

static bool has_choices(const struct guarded_planning *g)
{
    const struct cost_judge *judge = &g->judge->judge;
    return judge->taken.id && !judge->is_point_query && !is_only_described(g);
}

static void identify_statement(struct guarded_planning *g)
{
    const struct session *s = g->judge->session;
    if (!g->result.query_id)
        g->result.query_id = measurement_query_id(s, g->text, g->len);
    g->result.key = memory_key(s, g->result.query_id);
}

/* Returns whether a statement on small tables has overrun its budget before. */
static bool was_rescued(struct guarded_planning *g)
{
    const struct session *s = g->judge->session;
    if (!g->judge->learning.store || !plan_guard_store_version(s->node, LEARNED_PLAN_RESCUES))
        return false;
    if (!g->result.query_id)
        g->result.query_id = measurement_query_id(s, g->text, g->len);
    uint8_t bytes[LEARNED_VALUE_BYTES_MAX];
    return learned_store_get(g->judge->learning.store, LEARNED_PLAN_RESCUES,
                             memory_key(s, g->result.query_id), bytes, sizeof bytes) > 0;
}

static int consult_memory(struct task *task, struct guarded_planning *g, struct plan *out,
                          struct err *err)
{
    const struct plan_learning *learning = &g->judge->learning;
    struct plan_memory *memory = arena_alloc(g->arena, sizeof *memory);
    identify_statement(g);
    g->result.baseline = g->judge->judge.taken.id;
    g->result.kind = CANDIDATE_FIRST;
    g->result.stops_early = plan_time_stops_early(out);
    plan_guard_load(g->judge->session->node, LEARNED_PLAN_HISTORY, g->result.key, memory);
    const struct plan_trial *trial = plan_memory_find(memory, g->result.baseline);
    g->result.is_timed = plan_trial_wants_times(trial);

    /* Asking the model plans the statement twice more, so long planning is left to the budget. */
    g->result.is_refuted = !trial && g->result.planning_us < LONG_PLANNING_US && learning->store &&
                           row_model_is_refuted(learning->store, &learning->result.model);
    return g->is_explain ? explain_choice(task, g, trial, out, err) : 0;
}

bool plan_guard_find_pin(const struct session *s, uint64_t query_id, struct plan_memory *out)
{
    return plan_pin_decode(plan_pin_find(&s->view, query_id), out) ||
           plan_guard_load(s->node, LEARNED_PLAN_PINS, plan_guard_pin_key(s->db_oid, query_id),
                           out);
}

static int plan_for_goal(struct task *task, struct guarded_planning *g, struct plan *out,
                         struct err *err)
{
    const struct replanning *how = g->again;
    struct session_judge *j = g->judge;
    j->learning.is_slow = true;
    j->learning.own_store = how->own_store;
    bool is_accepted = true;
    int rc;
    if (how->goal == REPLAN_EXACT) {
        rc = plan_exactly(task, g, how->guide, out, &is_accepted, err);
    } else if (how->goal == REPLAN_PROPOSAL) {
        struct rival first = {exec_plan_bytes(how->first->exec), &how->first->guarded->guide,
                              how->first_us};
        rc = plan_proposal(task, g, first, out, &is_accepted, err);
    } else {
        j->learning.ignores_scales = how->goal == REPLAN_FORMULAS;
        j->learning.only_observes = how->goal == REPLAN_OBSERVED || how->goal == REPLAN_FORMULAS;
        j->judge.guide = how->guide;
        rc = run_planner(task, g, out, err);
    }
    if (rc)
        return rc;

    identify_statement(g);
    g->has_budget = j->learning.store != NULL;
    g->result.baseline = how->first ? how->first->guarded->baseline : j->judge.taken.id;
    g->result.kind = how->goal == REPLAN_OBSERVED ? CANDIDATE_FIRST : CANDIDATE_FALLBACK;
    g->result.is_timed = true;
    g->result.is_rejected = !is_accepted;
    return 0;
}

static int plan_first(struct task *task, struct guarded_planning *g, struct plan *out,
                      struct err *err)
{
    struct plan_learning *learning = &g->judge->learning;
    learning->only_observes = true;
    int rc = run_planner(task, g, out, err);
    if (!rc && !learning->result.is_qualified && has_choices(g) && was_rescued(g)) {
        learning->is_slow = true;
        rc = run_planner(task, g, out, err);
    }
    return rc;
}

int plan_guard_plan(struct task *task, struct guarded_planning *g, struct plan *out,
                    struct err *err)
{
    const struct session *s = g->judge->session;
    g->pins_version = plan_guard_store_version(s->node, LEARNED_PLAN_PINS);
    if (g->again)
        return plan_for_goal(task, g, out, err);
    if (!g->text || g->options->seed || g->judge->judge.given || !learning_store(s->node))
        return run_planner(task, g, out, err);
    if ((g->pins_version || plan_pin_exists(&s->view)) && !g->ignores_pin) {
        struct plan_memory *pin = arena_alloc(g->arena, sizeof *pin);
        g->result.query_id = measurement_query_id(s, g->text, g->len);
        if (plan_guard_find_pin(s, g->result.query_id, pin))
            return plan_pinned(task, g, &pin->trials->candidates->guide, out, err);
    }
    if (g->options->tables_only || g->options->kept_partitions ||
        OPTIMIZATION(plan_trial_rows) == OPTIMIZATION_NEVER)
        return run_planner(task, g, out, err);
    struct cpu_clock clock = {0};
    cpu_clock_read(&clock, task, env_mono_ns(task->env));
    int rc = plan_first(task, g, out, err);
    if (rc || !has_choices(g))
        return rc;
    g->has_budget = g->judge->learning.store != NULL;
    if (!g->judge->learning.result.is_qualified)
        return 0;
    g->result.planning_us = (float)cpu_clock_read(&clock, task, env_mono_ns(task->env)) / 1000;
    return consult_memory(task, g, out, err);
}

void plan_guard_keep(const struct guarded_planning *g, struct cached_plan *plan)
{
    plan->pins_version = g->pins_version;
    if (g->has_budget && plan->flags & PLAN_READ_ONLY)
        plan->budget_us = 1 + plan_time_predict_us(exec_plan_bytes(plan->exec)) *
                                  (float)OPTIMIZATION(plan_budget_percent) / 100;
    if (!g->result.key)
        return;
    plan->guarded = arena_memdup(&plan->arena, &g->result, sizeof g->result);
    plan->guarded->guide = g->judge->judge.taken;
}

bool plan_guard_is_current(const struct sql_node *node, const struct cached_plan *plan)
{
    return plan->pins_version == plan_guard_store_version(node, LEARNED_PLAN_PINS);
}
