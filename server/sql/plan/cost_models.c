/* cost_models.c: loads, saves and switches a node's cost models, and records the results of trials,
 * which time a model's plan against that of the cost formulas. */
#include "server/sql/plan/cost_models.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/cpu_clock.h"
#include "base/runtime/env.h"
#include "planner/cost/plan_memory.h"
#include "server/sql/learn/learning.h"
#include "server/sql/plan/statistics_keyed.h"
#include "server/sql/session/session_admission.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store.h"

/* The values of the setting cost_model. */
enum { SETTING_ANALYTIC, SETTING_DEFAULT, SETTING_LOCAL };

struct cost_models {
    struct lock lock;
    struct held_model *places[MODEL_PLACES];
    _Atomic float slower[PLAN_RESOURCES]; /* The calibration factors, as in plan_machine.slower. */
    /* Incremented whenever the local model or the calibration factors change. */
    _Atomic uint64_t stamp;
    _Atomic bool is_read, is_changing;
};

struct held_model *held_model_create(void)
{
    struct held_model *m = mem_zalloc(1, sizeof *m);
    m->refs = 1;
    return m;
}

void held_model_unref(struct held_model *m)
{
    if (m && atomic_fetch_sub(&m->refs, 1) == 1)
        free(m);
}

static struct held_model *hold(struct held_model *m)
{
    if (m)
        atomic_fetch_add(&m->refs, 1);
    return m;
}

static struct cost_models *create_models(void)
{
    struct cost_models *models = mem_zalloc(1, sizeof *models);
    lock_init(&models->lock);
    models->stamp = 1;
    models->places[MODEL_SHIPPED] = held_model_create();
    bool is_trained = cost_model_shipped(&models->places[MODEL_SHIPPED]->model);
    assert(is_trained); /* If this fails, regenerate the shipped model with `make train-default`. */
    return models;
}

void cost_models_destroy(struct cost_models *models)
{
    if (!models)
        return;
    for (int i = 0; i < MODEL_PLACES; i++)
        held_model_unref(models->places[i]);
    lock_done(&models->lock);
    free(models);
}

static void put(struct cost_models *models, enum model_place place, struct held_model *take_model)
{
    lock_take(&models->lock);
    struct held_model *old = models->places[place];
    models->places[place] = take_model;
    models->stamp += place == MODEL_LOCAL;
    lock_give(&models->lock);
    held_model_unref(old);
}

static struct held_model *get(struct cost_models *models, enum model_place place)
{
    lock_take(&models->lock);
    struct held_model *m = hold(models->places[place]);
    lock_give(&models->lock);
    return m;
}

static void put_machine(struct cost_models *models, const struct plan_machine *machine)
{
    for (int i = 0; i < PLAN_RESOURCES; i++)
        models->slower[i] = machine->slower[i];
    models->stamp++;
}

/* ---- the files ---- */

static bool use_model(struct cost_models *models, const struct buf *bytes)
{
    struct held_model *m = held_model_create();
    bool is_good = cost_model_decode(bytes->data, bytes->len, &m->model);
    if (is_good)
        put(models, MODEL_LOCAL, hold(m));
    held_model_unref(m);
    return is_good;
}

static bool use_machine(struct cost_models *models, const struct buf *bytes)
{
    struct plan_machine machine;
    bool is_good = cost_machine_decode(bytes->data, bytes->len, &machine);
    if (is_good)
        put_machine(models, &machine);
    return is_good;
}

/* Reads a file from the store and passes its contents to `use`. An unreadable file is only logged
 * and does not fail the statement, because the shipped defaults can still be used for planning. */
static void read_file(struct task *task, struct sql_node *node, const char *name,
                      bool (*use)(struct cost_models *models, const struct buf *bytes))
{
    struct buf path = {0}, bytes = {0};
    enum fs_result result = FS_OK;
    struct err err;
    buf_printf(&path, "%s/%s", node->store_path, name);
    task_mask(task);
    int rc = file_read_all(task, buf_text(&path), &bytes, &result, &err);
    task_unmask(task);
    if (rc)
        log_event(node->log, LOG_WARN, "cost_model_not_read", LOG_ERR(&err));
    else if (bytes.len && !use(node->models, &bytes))
        log_event(
            node->log, LOG_WARN, "cost_model_not_read", LOG_TEXT("file", name),
            LOG_TEXT("why", "the file is corrupt or from another version: train the model again"));
    buf_done(&path);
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
        read_file(task, node, "cost_machine", use_machine);
    if (!models->is_read)
        read_file(task, node, "cost_model", use_model);
    models->is_read = true;
    models->is_changing = false;
}

static int write_file(struct task *task, struct sql_node *node, const char *name,
                      struct buf *take_bytes, struct err *err)
{
    struct buf path = {0};
    buf_printf(&path, "%s/%s", node->store_path, name);
    int rc = file_replace(task, buf_text(&path), buf_text(take_bytes), take_bytes->len, err);
    buf_done(&path);
    buf_done(take_bytes);
    return rc;
}

/* Saves the local model. If `m` is NULL, it writes an empty file, which means that there is no
 * local model. */
static int write_model(struct task *task, struct sql_node *node, const struct held_model *m,
                       struct err *err)
{
    struct buf bytes = {0};
    if (m)
        cost_model_encode(&m->model, &bytes);
    return write_file(task, node, "cost_model", &bytes, err);
}

/* ---- changing ---- */

struct held_model *cost_models_get(struct task *task, struct sql_node *node, enum model_place place,
                                   uint32_t *kept, uint32_t *pinned)
{
    read_files(task, node);
    struct held_model *m = get(node->models, place);
    *kept = m ? m->won_count : 0;
    *pinned = m ? m->lost_count : 0;
    return m;
}

void cost_models_propose(struct sql_node *node, struct held_model *take_candidate)
{
    put(node->models, MODEL_CANDIDATE, take_candidate);
}

static int begin_change(struct task *task, struct sql_node *node, struct err *err)
{
    read_files(task, node);
    if (!atomic_exchange(&node->models->is_changing, true))
        return 0;
    return err_set(err, ERR_OBJECT_IN_USE, "another session is changing the cost model");
}

int cost_models_promote(struct task *task, struct sql_node *node, struct held_model *candidate,
                        struct err *err)
{
    struct cost_models *models = node->models;
    if (begin_change(task, node, err))
        return err->code;
    int rc = write_model(task, node, candidate, err);
    if (!rc) {
        put(models, MODEL_FORMER, get(models, MODEL_LOCAL));
        put(models, MODEL_LOCAL, hold(candidate));
        put(models, MODEL_CANDIDATE, NULL);
        log_event(node->log, LOG_INFO, "cost_model_promoted",
                  LOG_U64("pipelines", candidate->model.n_examples));
    }
    models->is_changing = false;
    return rc;
}

int cost_models_roll_back(struct task *task, struct sql_node *node, const char *why,
                          struct err *err)
{
    struct cost_models *models = node->models;
    if (begin_change(task, node, err))
        return err->code;
    struct held_model *local = get(models, MODEL_LOCAL), *former = get(models, MODEL_FORMER);
    int rc = local ? write_model(task, node, former, err)
                   : err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                             "this node has no local cost model");
    if (!rc) {
        put(models, MODEL_LOCAL, hold(former));
        put(models, MODEL_FORMER, NULL);
        log_event(node->log, LOG_WARN, "cost_model_rolled_back", LOG_TEXT("why", why));
    }
    models->is_changing = false;
    held_model_unref(local);
    held_model_unref(former);
    return rc;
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
    struct held_model *local = get(node->models, MODEL_LOCAL);
    struct buf bytes = {0};
    int rc = 0;
    if (local) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the local cost model was trained with the current calibration");
        rc = err_hint(err, "Roll it back with ROLLBACK COST MODEL first.");
    } else {
        cost_machine_encode(machine, &bytes);
        rc = write_file(task, node, "cost_machine", &bytes, err);
    }
    if (!rc)
        put_machine(node->models, machine);
    node->models->is_changing = false;
    held_model_unref(local);
    return rc;
}

/* ---- planning and running ---- */

static struct held_model *get_for(const struct session *s)
{
    int64_t setting = s->settings->s.cost_model;
    struct held_model *m = setting == SETTING_LOCAL ? get(s->node->models, MODEL_LOCAL) : NULL;
    return m || setting == SETTING_ANALYTIC ? m : get(s->node->models, MODEL_SHIPPED);
}

static const struct cost_model *give_model(struct cost_judge *judge)
{
    struct session_judge *j = container_of(judge, struct session_judge, judge);
    if (j->learning.only_observes)
        return NULL;
    if (!j->stamp) {
        j->stamp = j->session->node->models->stamp;
        j->held = get_for(j->session);
    }
    return j->held ? &j->held->model : NULL;
}

static float estimate_changed_share(void *session, const struct kv_schema *schema)
{
    return kv_outdated_share_est(((struct session *)session)->node->kv, schema);
}

void session_judge_open(struct task *task, struct session *s, struct session_judge *j,
                        struct planner_options *options)
{
    options->machine = cost_models_machine(task, s->node);
    *j = (struct session_judge){.judge = {session_keyed_rows, give_model, session_frequent_keys},
                                .session = s};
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

void session_judge_use_formulas(struct session_judge *j)
{
    j->learning.only_observes = true;
}

void session_judge_close(struct session_judge *j, struct cached_plan *plan)
{
    if (plan) {
        plan->models_stamp = j->stamp;
        plan->learned = learning_keep(&j->learning, exec_plan_bytes(plan->exec), &plan->arena);
    }
    held_model_unref(j->held);
}

bool cost_models_plan_is_current(const struct sql_node *node, const struct cached_plan *plan)
{
    return (!plan->models_stamp || plan->models_stamp == node->models->stamp) &&
           learning_plan_is_current(node, plan->learned);
}

void cost_models_note_trial(struct task *task, struct session *s, bool has_won)
{
    struct held_model *m = get_for(s), *local = get(s->node->models, MODEL_LOCAL);
    if (m)
        atomic_fetch_add(has_won ? &m->won_count : &m->lost_count, 1);
    bool is_rejected = m && m == local && plan_trials_reject_model(m->won_count, m->lost_count);
    held_model_unref(m);
    held_model_unref(local);
    struct err err;
    if (is_rejected && cost_models_roll_back(task, s->node, "most of its plans were slower", &err))
        log_event(s->node->log, LOG_WARN, "cost_model_not_rolled_back", LOG_ERR(&err));
}
