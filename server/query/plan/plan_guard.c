/* plan_guard.c: chooses between a statement's plans. */
#include "server/query/plan/plan_guard.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/os/cpu_clock.h"
#include "parser/normalize.h"
#include "planner/cost/plan_memory_codec.h"
#include "server/monitor/measurement.h"
#include "server/query/learn/learning.h"
#include "server/query/learn/plan_pin.h"

enum {
    /* An earlier plan is not tried if its estimate is this many times the current plan's time. */
    RISK_FACTOR = 100,
    /* Until the formulas' plan has been timed, a proposal must promise to be this much faster. */
    UNMEASURED_GAIN_FACTOR = 4,
    LONG_PLANNING_US = 8000,
    /* The model's turn comes this many times sooner if an estimate is known to be wrong. */
    MISJUDGED_TURN_DIVISOR = 8,
};

_Static_assert(sizeof(struct plan_memory) <= LEARNED_VALUE_BYTES_MAX, "its encoding is no larger");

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

void plan_guard_note_rescue(const struct session *s, const struct guarded_plan *guarded,
                            const struct plan_run *run, const char *text, size_t len)
{
    struct plan_memory memory;
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    memory.query_id = guarded->query_id;
    plan_memory_note(&memory, run);
    plan_guard_save(s, LEARNED_PLAN_HISTORY, guarded->key, &memory, text, len);
    plan_guard_load(s->node, LEARNED_PLAN_RESCUES, guarded->key, &memory);
    memory.query_id = guarded->query_id;
    plan_memory_list_rescue(&memory, run);
    plan_guard_save(s, LEARNED_PLAN_RESCUES, guarded->key, &memory, text, len);
}

/* ---- planning ---- */

static int run_planner(struct task *task, struct guarded_planning *g, struct plan *out,
                       struct err *err)
{
    return session_plan(task, g->judge->session, g->statement, g->options, g->arena, out, err);
}

/* A guide does not steer every decision, so the other cost model may get closer to it. */
int plan_guard_follow(struct task *task, struct guarded_planning *g, const struct plan_guide *guide,
                      struct plan *out, struct err *err)
{
    struct cost_judge *judge = &g->judge->judge;
    judge->guide = guide;
    int rc = run_planner(task, g, out, err);
    if (!rc && !plan_guide_allows(guide, &judge->taken)) {
        session_judge_use_formulas(g->judge);
        rc = run_planner(task, g, out, err);
    }
    judge->guide = NULL;
    return rc;
}

static int plan_freely(struct task *task, struct guarded_planning *g, struct plan *out,
                       struct err *err)
{
    g->judge->learning.only_observes = false;
    return run_planner(task, g, out, err);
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

/* On entry, *out is the formulas' plan. It stays if the earlier plan is impossible or risky. */
static int plan_earlier(struct task *task, struct guarded_planning *g, struct plan_trial *trial,
                        struct plan *out, struct err *err)
{
    const struct plan_guide *guide = &trial->candidates[CANDIDATE_EARLIER].guide;
    struct planned formulas = keep_planned(g, out);
    g->judge->learning.only_observes = false;
    if (plan_guard_follow(task, g, guide, out, err))
        return err->code;
    bool is_risky = trial->winner != CANDIDATE_EARLIER &&
                    !trial->candidates[trial->winner].failure_count &&
                    plan_head(out)->cost_est > RISK_FACTOR * plan_trial_us(trial, trial->winner);
    if (g->judge->judge.taken.id == guide->id && !is_risky) {
        g->result.kinds = 1u << CANDIDATE_EARLIER;
        g->remark = "an earlier plan, which was measured to be faster";
        return 0;
    }
    plan_trial_exclude_earlier(trial);
    if (!g->is_explain)
        plan_guard_save(g->judge->session, LEARNED_PLAN_HISTORY, g->result.key, g->memory, NULL, 0);
    use_planned(g, &formulas, out);
    return 0;
}

float plan_guard_predict_us(const struct plan *plan)
{
    const struct plan_header *head = plan_head(plan);
    float us = head->cost_est;
    for (uint32_t i = 0; i < head->subplans.n; i++) {
        plan_off at = plan_list_get(plan, head->subplans, i);
        us += plan_at(plan, plan_at(plan, at, struct plan_subplan)->root, struct plan_op)->cost_est;
    }
    return us;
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

/* Sets *us to the time that the learned model predicts for the formulas' plan. */
static int predict_formulas(struct task *task, struct guarded_planning *g,
                            const struct planned *formulas, float *us, struct err *err)
{
    struct plan plan;
    g->judge->judge.guide = &formulas->judge.taken;
    int rc = run_planner(task, g, &plan, err);
    g->judge->judge.guide = NULL;
    if (!rc)
        *us = plan_guard_predict_us(&plan);
    return rc;
}

/* Sets *is_better to whether the proposal is worth running in place of the formulas' plan. */
static int weigh_proposal(struct task *task, struct guarded_planning *g,
                          const struct plan_trial *trial, const struct planned *formulas,
                          const struct planned *proposal, bool *is_better, struct err *err)
{
    const struct trial_candidate *all = trial ? trial->candidates : NULL;
    float us = plan_guard_predict_us(&proposal->plan), formulas_us = 0;
    *is_better = false;
    /* A guide cannot reproduce how a plan moves or groups rows, so only runs can compare them. */
    if (proposal->judge.taken.id == g->result.baseline) {
        bool moves_otherwise =
            plan_head(&proposal->plan)->fragments.n != plan_head(&formulas->plan)->fragments.n;
        *is_better = all && (moves_otherwise || (trial->winner == CANDIDATE_PROPOSED &&
                                                 !is_same_plan(g, &proposal->plan, formulas)));
        return 0;
    }
    *is_better = all && (all[CANDIDATE_FORMULAS].failure_count ||
                         (trial->state != TRIAL_WAITING &&
                          all[CANDIDATE_PROPOSED].guide.id == proposal->judge.taken.id));
    /* The model does not foresee skipped blocks and empty inputs, but a measurement shows them.
     * A proposal must therefore beat both the measured and the predicted time. */
    if (*is_better || (all && trial->winner == CANDIDATE_FORMULAS &&
                       us > plan_trial_us(trial, CANDIDATE_FORMULAS)))
        return 0;
    if (predict_formulas(task, g, formulas, &formulas_us, err))
        return err->code;
    /* A guide does not steer every rewrite, so the model may have priced another plan. */
    if (g->judge->judge.taken.id != g->result.baseline)
        formulas_us =
            all ? plan_trial_us(trial, CANDIDATE_FORMULAS) : plan_guard_predict_us(&formulas->plan);
    float gain = (float)OPTIMIZATION(learned_plan_gain_percent) / 100;
    *is_better = formulas_us > us * (all ? 1 + gain : UNMEASURED_GAIN_FACTOR);
    return 0;
}

/* On entry, *out is the formulas' plan. It stays unless the model predicts a clear gain. */
static int plan_proposal(struct task *task, struct guarded_planning *g,
                         const struct plan_trial *trial, struct plan *out, struct err *err)
{
    struct planned formulas = keep_planned(g, out);
    bool is_better;
    if (plan_freely(task, g, out, err))
        return err->code;
    struct planned proposal = keep_planned(g, out);
    if (weigh_proposal(task, g, trial, &formulas, &proposal, &is_better, err))
        return err->code;
    use_planned(g, is_better ? &proposal : &formulas, out);
    g->result.kinds = 1u << CANDIDATE_PROPOSED | (is_better ? 0 : 1u << CANDIDATE_FORMULAS);
    return 0;
}

uint32_t plan_guard_proposal_runs(const struct plan_trial *trial)
{
    const struct trial_candidate *proposed = &trial->candidates[CANDIDATE_PROPOSED];
    return (uint32_t)proposed->run_count + proposed->failure_count;
}

/* Shows the formulas' plan with learned estimates, even if the model prefers another plan. */
static int explain_formulas(struct task *task, struct guarded_planning *g,
                            const struct plan_trial *trial, struct plan *out, struct err *err)
{
    struct planned formulas = keep_planned(g, out);
    if (plan_freely(task, g, out, err))
        return err->code;
    if (is_same_plan(g, out, &formulas))
        return 0;
    g->judge->judge.guide = &formulas.judge.taken;
    int rc = run_planner(task, g, out, err);
    g->judge->judge.guide = NULL;
    if (rc)
        return rc;
    if (!is_same_plan(g, out, &formulas)) { /* A guide does not steer every rewrite. */
        use_planned(g, &formulas, out);
        learning_revise_estimates(&g->judge->learning, out, g->arena);
    }
    if (!trial || trial->state != TRIAL_DECIDED || trial->winner != CANDIDATE_FORMULAS ||
        !plan_guard_proposal_runs(trial))
        return 0;
    g->remark = "the plan of the cost formulas, which was measured to be faster";
    return 0;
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

static void set_limit(struct guarded_plan *guarded, const struct plan_trial *trial)
{
    if (!trial)
        return;
    enum candidate_kind kind = (enum candidate_kind)__builtin_ctz(guarded->kinds);
    bool stands_in = guarded->kinds != 1u << kind;
    guarded->limit_us = stands_in ? 0 : plan_trial_limit_us(trial, kind);
    guarded->is_on_trial = kind != trial->winner;
}

/* Asking the model plans the statement twice more. A first execution does that only if one of its
 * estimates is known to be wrong, and leaves long planning to its budget. */
static bool is_worth_asking_at_once(const struct guarded_planning *g)
{
    const struct plan_learning *learning = &g->judge->learning;
    return g->result.planning_us < LONG_PLANNING_US && learning->store &&
           row_model_has_moved(learning->store, &learning->result.model);
}

/* Returns the execution time that repays the model's turn. `model` has the plan's estimates. */
static float find_turn_us(const struct sql_node *node, const struct guarded_plan *guarded,
                          const struct plan_trial *trial, const struct row_model *model)
{
    if (!plan_trial_awaits_turn(trial) || !plan_guard_store_version(node, LEARNED_ROWS) ||
        OPTIMIZATION(plan_turn_factor) == OPTIMIZATION_NEVER)
        return INFINITY;
    bool is_misjudged = model && row_model_has_moved(learning_store(node), model);
    float turn_us = guarded->planning_us * (float)OPTIMIZATION(plan_turn_factor);
    return is_misjudged ? turn_us / MISJUDGED_TURN_DIVISOR : turn_us;
}

static int consult_memory(struct task *task, struct guarded_planning *g, struct plan *out,
                          struct err *err)
{
    const struct session *s = g->judge->session;
    identify_statement(g);
    g->result.store_version = plan_guard_store_version(s->node, LEARNED_PLAN_HISTORY);
    g->result.baseline = g->judge->judge.taken.id;
    g->result.kinds = 1u << CANDIDATE_FORMULAS;
    g->memory = arena_alloc(g->arena, sizeof *g->memory);
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, g->result.key, g->memory);
    struct plan_trial *trial = plan_memory_find(g->memory, g->result.baseline);
    g->result.is_timed = plan_trial_wants_times(trial);
    float turn_us = find_turn_us(s->node, &g->result, trial, &g->judge->learning.result.model);
    enum candidate_kind kind =
        g->is_explain && trial ? trial->winner : plan_memory_next(g->memory, trial, turn_us);
    if (kind == CANDIDATE_EARLIER && trial && plan_earlier(task, g, trial, out, err))
        return err->code;
    if (kind == CANDIDATE_PROPOSED && !trial && !is_worth_asking_at_once(g))
        g->result.kinds |= 1u << CANDIDATE_PROPOSED;
    else if (kind == CANDIDATE_PROPOSED && plan_proposal(task, g, trial, out, err))
        return err->code;
    set_limit(&g->result, trial);
    bool is_formulas = g->result.kinds >> CANDIDATE_FORMULAS & 1;
    return g->is_explain && is_formulas ? explain_formulas(task, g, trial, out, err) : 0;
}

bool plan_guard_find_pin(const struct session *s, uint64_t query_id, struct plan_memory *out)
{
    return plan_pin_decode(plan_pin_find(&s->view, query_id), out) ||
           plan_guard_load(s->node, LEARNED_PLAN_PINS, plan_guard_pin_key(s->db_oid, query_id),
                           out);
}

static int plan_for_review(struct task *task, struct guarded_planning *g, struct plan *out,
                           struct err *err)
{
    struct session_judge *j = g->judge;
    j->learning.is_slow = true;
    j->learning.own_store = g->again->own_store;
    j->learning.only_observes = g->again->only_observes;
    j->judge.guide = g->again->guide;
    if (run_planner(task, g, out, err))
        return err->code;
    identify_statement(g);
    g->has_budget = true;
    g->result.baseline = j->judge.taken.id;
    g->result.kinds = 1u << (g->again->only_observes ? CANDIDATE_FORMULAS : CANDIDATE_PROPOSED);
    return 0;
}

static int plan_first(struct task *task, struct guarded_planning *g, struct plan *out,
                      struct err *err)
{
    struct plan_learning *learning = &g->judge->learning;
    learning->starts_with_formulas = true;
    int rc = run_planner(task, g, out, err);
    if (!rc && !learning->result.is_qualified && has_choices(g) && was_rescued(g)) {
        learning->is_slow = true;
        rc = run_planner(task, g, out, err);
    }
    learning->starts_with_formulas = false;
    return rc;
}

int plan_guard_plan(struct task *task, struct guarded_planning *g, struct plan *out,
                    struct err *err)
{
    const struct session *s = g->judge->session;
    g->pins_version = plan_guard_store_version(s->node, LEARNED_PLAN_PINS);
    if (g->again)
        return plan_for_review(task, g, out, err);
    if (!g->text || g->options->seed || g->judge->judge.given || !learning_store(s->node))
        return run_planner(task, g, out, err);
    if ((g->pins_version || plan_pin_exists(&s->view)) && !g->ignores_pin) {
        struct plan_memory *pin = arena_alloc(g->arena, sizeof *pin);
        g->result.query_id = measurement_query_id(s, g->text, g->len);
        if (plan_guard_find_pin(s, g->result.query_id, pin))
            return plan_pinned(task, g, &pin->trials->candidates->guide, out, err);
    }
    if (g->options->for_cursor || g->options->tables_only || g->options->kept_partitions ||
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
        plan->budget_us = 1 + plan_guard_predict_us(exec_plan_bytes(plan->exec)) *
                                  (float)OPTIMIZATION(plan_budget_percent) / 100;
    if (!g->result.key)
        return;
    plan->guarded = arena_memdup(&plan->arena, &g->result, sizeof g->result);
    plan->guarded->guide = g->judge->judge.taken;
}

static bool is_next(const struct sql_node *node, const struct cached_plan *plan)
{
    struct guarded_plan *guarded = plan->guarded;
    struct plan_memory memory;
    uint64_t version = plan_guard_store_version(node, LEARNED_PLAN_HISTORY);
    if (!version || version == guarded->store_version)
        return true;
    guarded->store_version = version;
    plan_guard_load(node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    const struct plan_trial *trial = plan_memory_find(&memory, guarded->baseline);
    set_limit(guarded, trial);
    float turn_us = find_turn_us(node, guarded, trial, learning_estimates(plan->learned));
    return guarded->kinds >> plan_memory_next(&memory, trial, turn_us) & 1;
}

bool plan_guard_is_current(const struct sql_node *node, const struct cached_plan *plan)
{
    return plan->pins_version == plan_guard_store_version(node, LEARNED_PLAN_PINS) &&
           (!plan->guarded || !plan->guarded->is_timed || is_next(node, plan));
}
