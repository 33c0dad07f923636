/* cost_models.c: switches the cost models, keeps the calibration, and counts the results of trials,
 * which time a model's plan against the first plan. */
#include "server/query/plan/cost_models.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/cpu_clock.h"
#include "base/runtime/env.h"
#include "planner/cost/machine_codec.h"
#include "planner/cost/plan_memory.h"
#include "planner/explain_model.h"
#include "server/query/learn/learning.h"
#include "server/query/plan/statistics_keyed.h"
#include "server/session/session_admission.h"
#include "storage/kv_range_stats.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store.h"

/* The values of the setting cost_model. */
enum { SETTING_ANALYTIC, SETTING_DEFAULT, SETTING_LOCAL };

struct trial_counts {
    uint32_t won_count, lost_count;
};

struct cost_models {
    struct lock lock; /* It protects the candidate and the counts. */
    bool has_candidate;
    struct fitted_model candidate;
    struct trial_counts shipped_trials, local_trials;
    uint64_t local_version; /* The version of the stored costs to which local_trials belongs. */
    _Atomic float slower[PLAN_RESOURCES]; /* The calibration factors, as in plan_machine.slower. */
    _Atomic uint64_t stamp;               /* Incremented whenever those factors change. */
    _Atomic bool is_read, is_changing;
};

static struct cost_models *create_models(void)
{
    struct cost_models *models = mem_zalloc(1, sizeof *models);
    lock_init(&models->lock);
    models->stamp = 1;
    return models;
}

void cost_models_destroy(struct cost_models *models)
{
    if (!models)
        return;
    lock_done(&models->lock);
    free(models);
}

static void put_machine(struct cost_models *models, const struct plan_machine *machine)
{
    for (int i = 0; i < PLAN_RESOURCES; i++)
        models->slower[i] = machine->slower[i];
    models->stamp++;
}

/* ---- the files ---- */

/* An unreadable file is only logged, because the shipped defaults can still be used. */
static void read_file(struct task *task, struct sql_node *node, const char *name, struct buf *out)
{
    struct buf path = {0};
    enum fs_result result = FS_OK;
    struct err err;
    buf_printf(&path, "%s/%s", node->store_path, name);
    task_mask(task);
    int rc = file_read_all(task, buf_text(&path), out, &result, &err);
    task_unmask(task);
    if (rc) {
        log_event(node->log, LOG_WARN, "cost_model_not_read", LOG_ERR(&err));
        buf_reset(out);
    }
    buf_done(&path);
}

static void read_machine(struct task *task, struct sql_node *node)
{
    struct buf bytes = {0};
    struct plan_machine machine;
    read_file(task, node, "cost_machine", &bytes);
    if (bytes.len && cost_machine_decode(bytes.data, bytes.len, &machine))
        put_machine(node->models, &machine);
    else if (bytes.len)
        log_event(node->log, LOG_WARN, "cost_model_not_read", LOG_TEXT("file", "cost_machine"),
                  LOG_TEXT("why", "the file is corrupt or from another version"));
    buf_done(&bytes);
}

static void read_files(struct task *task, struct sql_node *node)
{
    struct cost_models *models = node->models;
    if (!models) {
        struct cost_models *made = create_models();
        if (!atomic_compare_exchange_strong(&node->models, &models, made))
            cost_models_destroy(made);
        models = node->models;
    }
    if (models->is_read || atomic_exchange(&models->is_changing, true))
        return;
    /* Without a thread CPU clock the calibration is not read (calibration.h, invariant 3). */
    if (!models->is_read && env_thread_cpu_ns(node->env))
        read_machine(task, node);
    models->is_read = true;
    models->is_changing = false;
}

static int write_machine(struct task *task, struct sql_node *node,
                         const struct plan_machine *machine, struct err *err)
{
    struct buf path = {0}, bytes = {0};
    cost_machine_encode(machine, &bytes);
    buf_printf(&path, "%s/cost_machine", node->store_path);
    int rc = file_replace(task, buf_text(&path), buf_text(&bytes), bytes.len, err);
    buf_done(&path);
    buf_done(&bytes);
    return rc;
}

/* ---- changing ---- */

/* Adds `added` to the counts of the local or the shipped model, and returns the sums. */
static struct trial_counts count_trials(const struct sql_node *node, bool is_local,
                                        struct trial_counts added)
{
    struct cost_models *models = node->models;
    uint64_t version = is_local ? learned_store_version(learning_store(node), LEARNED_COSTS) : 0;
    struct trial_counts *counts = is_local ? &models->local_trials : &models->shipped_trials;
    lock_take(&models->lock);
    if (version > models->local_version) {
        models->local_version = version;
        *counts = (struct trial_counts){0};
    }
    counts->won_count += added.won_count;
    counts->lost_count += added.lost_count;
    struct trial_counts sums = *counts;
    lock_give(&models->lock);
    return sums;
}

struct model_state cost_models_get(struct task *task, struct sql_node *node, enum model_place place)
{
    struct model_state state = {place == MODEL_SHIPPED, cost_fit_shipped_model()};
    struct learned_store *store = learning_store(node);
    read_files(task, node);
    if (place == MODEL_CANDIDATE) {
        lock_take(&node->models->lock);
        state = (struct model_state){node->models->has_candidate, node->models->candidate};
        lock_give(&node->models->lock);
    } else if (place != MODEL_SHIPPED && store) {
        state.exists = cost_fit_find(store, place == MODEL_LOCAL ? FITTED_CURRENT : FITTED_FORMER,
                                     &state.model);
    }
    if (state.exists && (place == MODEL_SHIPPED || place == MODEL_LOCAL)) {
        struct trial_counts counts =
            count_trials(node, place == MODEL_LOCAL, (struct trial_counts){0});
        state.won_count = counts.won_count;
        state.lost_count = counts.lost_count;
    }
    return state;
}

void cost_models_propose(struct sql_node *node, const struct fitted_model *candidate)
{
    struct cost_models *models = node->models;
    lock_take(&models->lock);
    models->has_candidate = candidate != NULL;
    if (candidate)
        models->candidate = *candidate;
    lock_give(&models->lock);
}

static int begin_change(struct task *task, struct sql_node *node, struct err *err)
{
    read_files(task, node);
    if (!learning_store(node))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    if (!atomic_exchange(&node->models->is_changing, true))
        return 0;
    return err_set(err, ERR_OBJECT_IN_USE, "another session is changing the cost model");
}

int cost_models_promote(struct task *task, struct sql_node *node,
                        const struct fitted_model *candidate, struct err *err)
{
    struct fitted_model promoted = *candidate;
    if (begin_change(task, node, err))
        return err->code;
    promoted.is_promoted = true;
    cost_fit_adopt(learning_store(node), &promoted, env_wall_us(node->env));
    cost_models_propose(node, NULL);
    node->models->is_changing = false;
    log_event(node->log, LOG_INFO, "cost_model_promoted",
              LOG_U64("pipelines", promoted.example_count));
    return learning_save(task, node, err);
}

int cost_models_roll_back(struct task *task, struct sql_node *node, const char *why,
                          struct err *err)
{
    if (begin_change(task, node, err))
        return err->code;
    bool had_model = cost_fit_roll_back(learning_store(node), env_wall_us(node->env));
    node->models->is_changing = false;
    if (!had_model)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "there is no local cost model");
    log_event(node->log, LOG_WARN, "cost_model_rolled_back", LOG_TEXT("why", why));
    return learning_save(task, node, err);
}

struct plan_machine cost_models_machine(struct task *task, struct sql_node *node)
{
    struct plan_machine machine;
    read_files(task, node);
    for (int i = 0; i < PLAN_RESOURCES; i++)
        machine.slower[i] = node->models->slower[i];
    return machine;
}

int cost_models_set_machine(struct task *task, struct sql_node *node,
                            const struct plan_machine *machine, struct err *err)
{
    if (begin_change(task, node, err))
        return err->code;
    int rc = 0;
    if (cost_models_get(task, node, MODEL_LOCAL).model.is_promoted) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the local cost model was trained with the current calibration");
        rc = err_hint(err, "Roll it back with ROLLBACK COST MODEL first.");
    } else {
        rc = write_machine(task, node, machine, err);
    }
    if (!rc)
        put_machine(node->models, machine);
    node->models->is_changing = false;
    return rc;
}

/* ---- planning and running ---- */

static float estimate_changed_share(void *session, const struct kv_schema *schema)
{
    return kv_outdated_share_est(((struct session *)session)->node->kv, schema);
}

static uint32_t count_ranges(void *session, const struct kv_schema *schema)
{
    return kv_range_count(((struct session *)session)->node->kv, &(struct kv_range){schema->id});
}

void session_judge_open(struct task *task, struct session *s, struct session_judge *j,
                        struct planner_options *options)
{
    options->machine = cost_models_machine(task, s->node);
    *j = (struct session_judge){.judge = {session_keyed_rows, session_frequent_keys, count_ranges},
                                .session = s,
                                .stamp = s->node->models->stamp};
    j->learning.cache_bytes = s->node->store ? store_block_cache_bytes(s->node->store) : UINT64_MAX;
    j->learning.memory_bytes = session_statement_limit(s);
    j->learning.changed_share = estimate_changed_share;
    options->judge = &j->judge;
    options->seed = (uint32_t)s->settings->s.plan_seed;
    if (s->settings->s.cost_model != SETTING_ANALYTIC)
        j->judge.learning = &j->learning;
    if (s->settings->s.cost_model == SETTING_LOCAL)
        j->learning.store = learning_store(s->node);
}

void session_judge_close(struct session_judge *j, struct cached_plan *plan)
{
    if (!plan)
        return;
    plan->learned = learning_keep(&j->learning, exec_plan_bytes(plan->exec), &plan->arena);
    plan->models_stamp = plan->learned ? j->stamp : 0;
}

void session_judge_explain(const struct session_judge *j, const struct plan *plan,
                           const struct plan_actual *actual, struct buf *out)
{
    struct cost_scales scales = *cost_fit_shipped();
    if (j->learning.store)
        cost_fit_load(j->learning.store, &scales);
    plan_explain_model(plan, actual, j->judge.learning ? &scales : NULL,
                       j->learning.result.scales != NULL, out);
    if (j->judge.joins)
        plan_explain_joins(j->judge.joins, out);
}

bool cost_models_plan_is_current(const struct sql_node *node, const struct cached_plan *plan)
{
    return (!plan->models_stamp || plan->models_stamp == node->models->stamp) &&
           learning_plan_is_current(node, plan->learned);
}

void cost_models_note_trial(struct task *task, struct session *s, bool has_won)
{
    struct model_state local = cost_models_get(task, s->node, MODEL_LOCAL);
    bool is_local = local.exists && s->settings->s.cost_model == SETTING_LOCAL;
    struct trial_counts counts =
        count_trials(s->node, is_local, (struct trial_counts){has_won, !has_won});
    /* An automatic fit has been validated, so its lost trials more likely come from row counts. */
    bool is_rejected = is_local && local.model.is_promoted &&
                       plan_trials_reject_model(counts.won_count, counts.lost_count);
    struct err err;
    if (is_rejected && cost_models_roll_back(task, s->node, "most of its plans were slower", &err))
        log_event(s->node->log, LOG_WARN, "cost_model_not_rolled_back", LOG_ERR(&err));
}
