/* plan_guard.c: chooses between a statement's plans, and measures their executions. */
#include "server/sql/run/plan_guard.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "parser/normalize.h"
#include "planner/cost/plan_memory_codec.h"
#include "server/sql/learn/learning.h"
#include "server/sql/monitor/measurement.h"
#include "server/sql/monitor/plan_outline.h"
#include "storage/tablet/store.h"

enum {
    /* An earlier plan is not tried if its estimate is this many times the proposal's real time. */
    RISK_FACTOR = 100,
    /* The totals of a decided trial are updated about once in this much execution time. */
    TOTALS_INTERVAL_US = 50000,
    SENT_BYTE_NS = 4, /* The time to encode and send a byte, which no operator measures. */
    DATA_CHANGES_MIN = 1 << 14,
};

_Static_assert(sizeof(struct plan_memory) <= LEARNED_VALUE_BYTES_MAX, "its encoding is no larger");

/* ---- the store ---- */

static uint64_t version_of(const struct sql_node *node, enum learned_kind kind)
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

void plan_guard_save(const struct session *s, enum learned_kind kind, uint64_t key,
                     struct plan_memory *memory, const char *text, size_t len)
{
    struct buf bytes = {0};
    if (!memory->text[0] && text && s->settings->s.track_statements != TRACK_NONE) {
        unsigned flags = s->settings->s.standard_conforming_strings ? 0 : NORMALIZE_BACKSLASHES;
        normalize_statement(text, len, flags | NORMALIZE_COMPACT,
                            sizeof memory->text - sizeof "...", &bytes);
        memcpy(memory->text, buf_text(&bytes), bytes.len + 1);
        buf_reset(&bytes);
    }
    memory->db_oid = s->db_oid;
    memory->role_oid = s->role_oid;
    plan_memory_encode(memory, &bytes);
    learned_store_put(learning_store(s->node), kind, key, bytes.data, bytes.len,
                      env_wall_us(s->node->env));
    buf_done(&bytes);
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
    if (!rc && judge->taken.id != guide->id) {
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
    if (rc || g->judge->judge.taken.id == guide->id || is_only_described(g))
        return rc;
    g->remark = "the pinned plan is not possible";
    const struct sql_node *node = g->judge->session->node;
    if (learning_is_new_warning(node, hash_combine(g->result.query_id, g->pins_version)))
        log_event(node->log, LOG_WARN, "plan_pin_ignored",
                  LOG_I64("queryid", (int64_t)g->result.query_id));
    return plan_freely(task, g, out, err);
}

static int plan_earlier(struct task *task, struct guarded_planning *g, struct plan_memory *memory,
                        struct plan_trial *trial, struct plan *out, struct err *err)
{
    const struct plan_guide *guide = &trial->candidates[CANDIDATE_EARLIER].guide;
    if (plan_guard_follow(task, g, guide, out, err))
        return err->code;
    bool is_risky =
        trial->winner != CANDIDATE_EARLIER &&
        plan_head(out)->cost_est > RISK_FACTOR * plan_trial_us(trial, CANDIDATE_PROPOSED);
    if (g->judge->judge.taken.id == guide->id && !is_risky) {
        g->result.kinds = 1u << CANDIDATE_EARLIER;
        g->remark = "an earlier plan, which was measured to be faster";
        return 0;
    }
    plan_trial_exclude_earlier(trial);
    if (!g->is_explain)
        plan_guard_save(g->judge->session, LEARNED_PLAN_HISTORY, g->result.key, memory, NULL, 0);
    return plan_freely(task, g, out, err);
}

static void mark_as_formulas(struct guarded_planning *g)
{
    g->result.kinds = 1u << CANDIDATE_FORMULAS;
    g->remark = "the plan of the cost formulas, which was measured to be faster";
    if (g->judge->judge.choice.reason != CHOICE_NONE)
        g->judge->judge.choice.reason = CHOICE_REMEMBERED;
}

/* On entry, *out is the proposal. It stays if the formulas agree with it. */
static int plan_by_formulas(struct task *task, struct guarded_planning *g, struct plan *out,
                            struct err *err)
{
    struct session_judge proposed = *g->judge;
    struct plan plan;
    session_judge_use_formulas(g->judge);
    if (run_planner(task, g, &plan, err))
        return err->code;
    if (g->judge->judge.taken.id == g->result.proposal &&
        plan_head(&plan)->n_ops == plan_head(out)->n_ops) {
        g->judge->judge = proposed.judge;
        g->judge->learning = proposed.learning;
        g->result.kinds |= 1u << CANDIDATE_FORMULAS;
        return 0;
    }
    mark_as_formulas(g);
    *out = plan;
    return 0;
}

static bool is_worth_guarding(const struct guarded_planning *g)
{
    const struct cost_judge *judge = &g->judge->judge;
    return (g->judge->learning.result.has_large_table || judge->choice.dispute) &&
           judge->taken.id && !judge->is_point_query && !g->options->for_cursor &&
           !g->options->tables_only && !is_only_described(g) &&
           OPTIMIZATION(plan_trial_rows) != OPTIMIZATION_NEVER;
}

static void load_memory(struct guarded_planning *g)
{
    const struct session *s = g->judge->session;
    if (g->memory)
        return;
    if (!g->result.query_id)
        g->result.query_id = measurement_query_id(s, g->text, g->len);
    g->memory = arena_alloc(g->arena, sizeof *g->memory);
    g->result.store_version = version_of(s->node, LEARNED_PLAN_HISTORY);
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, memory_key(s, g->result.query_id), g->memory);
}

/* The planner asks this before it searches for a join order, which saves a second search. */
static bool prefers_formulas(void *arg)
{
    struct guarded_planning *g = arg;
    load_memory(g);
    return plan_memory_prefers_formulas(g->memory);
}

static int consult_memory(struct task *task, struct guarded_planning *g, struct plan *out,
                          struct err *err)
{
    load_memory(g);
    struct plan_memory *memory = g->memory;
    g->result.key = memory_key(g->judge->session, g->result.query_id);
    if (g->judge->learning.only_observes) {
        g->result.proposal = memory->trials->candidates[CANDIDATE_PROPOSED].guide.id;
        g->result.is_timed = true;
        mark_as_formulas(g);
        return 0;
    }
    g->result.proposal = g->judge->judge.taken.id;
    g->result.kinds = 1u << CANDIDATE_PROPOSED;
    g->result.is_disputed = g->judge->judge.choice.dispute != 0;
    struct plan_trial *trial = plan_memory_find(memory, g->result.proposal);
    g->result.is_timed = plan_trial_wants_times(trial);
    if (!trial)
        return 0;
    enum candidate_kind kind = g->is_explain ? trial->winner : plan_trial_next(trial);
    if (kind == CANDIDATE_EARLIER)
        return plan_earlier(task, g, memory, trial, out, err);
    return kind == CANDIDATE_FORMULAS ? plan_by_formulas(task, g, out, err) : 0;
}

int plan_guard_plan(struct task *task, struct guarded_planning *g, struct plan *out,
                    struct err *err)
{
    const struct session *s = g->judge->session;
    g->pins_version = version_of(s->node, LEARNED_PLAN_PINS);
    if (!g->text || g->options->seed || g->judge->judge.given || !learning_store(s->node))
        return run_planner(task, g, out, err);
    if (g->pins_version && !g->ignores_pin) {
        struct plan_memory *pin = arena_alloc(g->arena, sizeof *pin);
        g->result.query_id = measurement_query_id(s, g->text, g->len);
        if (plan_guard_load(s->node, LEARNED_PLAN_PINS,
                            plan_guard_pin_key(s->db_oid, g->result.query_id), pin))
            return plan_pinned(task, g, &pin->trials->candidates->guide, out, err);
    }
    g->judge->learning.prefers_formulas = prefers_formulas;
    g->judge->learning.ctx = g;
    int rc = run_planner(task, g, out, err);
    g->judge->learning.prefers_formulas = NULL;
    return rc || !is_worth_guarding(g) ? rc : consult_memory(task, g, out, err);
}

void plan_guard_keep(const struct guarded_planning *g, struct cached_plan *plan)
{
    plan->pins_version = g->pins_version;
    if (!g->result.key)
        return;
    plan->guarded = arena_memdup(&plan->arena, &g->result, sizeof g->result);
    plan->guarded->guide = g->judge->judge.taken;
}

static bool is_next(const struct sql_node *node, struct guarded_plan *guarded)
{
    struct plan_memory memory;
    uint64_t version = version_of(node, LEARNED_PLAN_HISTORY);
    if (!version || version == guarded->store_version)
        return true;
    guarded->store_version = version;
    plan_guard_load(node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    return guarded->kinds >> plan_trial_next(plan_memory_find(&memory, guarded->proposal)) & 1;
}

bool plan_guard_is_current(const struct sql_node *node, const struct cached_plan *plan)
{
    return plan->pins_version == version_of(node, LEARNED_PLAN_PINS) &&
           (!plan->guarded || !plan->guarded->is_timed || is_next(node, plan->guarded));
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

/* Returns a number that changes when this node has written a good part of one of the tables. */
static uint64_t find_data_version(const struct sql_node *node, const struct cached_plan *plan)
{
    uint32_t count;
    uint64_t version = 0;
    const struct kv_schema *const *schemas = exec_plan_schemas(plan->exec, &count);
    for (uint32_t i = 0; i < count; i++) {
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
    uint64_t proposed_us = (uint64_t)plan_trial_us(trial, CANDIDATE_PROPOSED);
    uint64_t winner_us = (uint64_t)plan_trial_us(trial, trial->winner);
    if (trial->winner == CANDIDATE_FORMULAS)
        log_event(s->node->log, LOG_INFO, "plan_pinned", LOG_U64("dispute", guarded->proposal),
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", "the trained model's plan was slower than the analytic one"),
                  LOG_U64("learned_us", proposed_us), LOG_U64("analytic_us", winner_us));
    if (trial->winner == CANDIDATE_EARLIER)
        log_event(s->node->log, LOG_INFO, "plan_reverted",
                  LOG_I64("queryid", (int64_t)guarded->query_id),
                  LOG_TEXT("why", "the new plan was slower than an earlier one"),
                  LOG_I64("new_planid", (int64_t)all[CANDIDATE_PROPOSED].plan_id),
                  LOG_I64("earlier_planid", (int64_t)all[CANDIDATE_EARLIER].plan_id),
                  LOG_U64("new_us", proposed_us), LOG_U64("earlier_us", winner_us));
    if (guarded->is_disputed)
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
    struct plan_run run = {.proposal = guarded->proposal,
                           .kinds = guarded->kinds,
                           .guide = &guarded->guide,
                           .plan_id = plan->outline->id,
                           .data_version = find_data_version(s->node, plan),
                           .now_us = env_wall_us(s->node->env),
                           .node_id = store_node_id(s->node->store),
                           .us = measure_us(plan, exec_actuals(p->exec)),
                           .is_expensive = is_expensive,
                           .is_failed = failure != NULL,
                           .is_canceled = failure && is_in_class(failure, "57")};
    guarded->is_timed = true;
    if (run.us <= 0 && (!failure || run.is_canceled)) /* It started without timing. */
        return;
    run.weight = draw_weight(s, run.us);
    struct plan_memory memory;
    plan_guard_load(s->node, LEARNED_PLAN_HISTORY, guarded->key, &memory);
    memory.query_id = guarded->query_id;
    enum memory_change change = plan_memory_note(&memory, &run);
    guarded->is_timed =
        is_expensive || plan_trial_wants_times(plan_memory_find(&memory, run.proposal));
    if (change == MEMORY_UNCHANGED)
        return;
    bool may_be_listed = p->prepared && (memory.trial_count > 1 || change == MEMORY_DECIDED);
    plan_guard_save(s, LEARNED_PLAN_HISTORY, guarded->key, &memory,
                    may_be_listed ? p->prepared->text : NULL, may_be_listed ? p->prepared->len : 0);
    if (change == MEMORY_DECIDED)
        report_decision(task, s, guarded, memory.trials);
}

void plan_guard_note(struct task *task, struct portal *p, const struct err *failure)
{
    if (!p->exec || !p->plan->guarded || !learning_store(p->host.session->node))
        return;
    if (failure && !may_depend_on_plan(failure))
        return;
    task_mask(task);
    exec_stop(p->exec);
    uint64_t rows = row_counts_total(exec_plan_bytes(p->plan->exec), exec_actuals(p->exec));
    bool is_expensive = rows >= (uint64_t)OPTIMIZATION(plan_trial_rows);
    if (is_expensive || p->plan->guarded->is_timed || failure)
        record(task, p, is_expensive, failure);
    task_unmask(task);
}
