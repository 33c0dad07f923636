/* learning.c: learns from finished executions, and schedules the background work. */
#include "server/query/learn/learning.h"

#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "executor/exec_progress.h"
#include "server/query/learn/cost_training.h"
#include "server/query/learn/learned_sync.h"

enum {
    /* The work between two fits doubles this many times. */
    FIT_DOUBLINGS_MAX = 6,
    /* After this many executions, a cached plan is learned from once in this many. */
    SAMPLE_INTERVAL = 8,
    WARNING_SLOTS = 256,
    ROWS_PER_US = 1, /* A low rate, which converts an estimated cost to rows. */
};

struct learning {
    struct learned_store *store;
    struct learned_sync *sync;
    _Atomic uint64_t processed_rows;
    _Atomic uint64_t warnings[WARNING_SLOTS];
    /* Only core 0 uses the remaining fields. */
    uint64_t fitted_at_rows;
    uint32_t fit_doublings;
    struct task *worker;
    bool is_working;
};

struct learned_plan {
    const struct plan *plan;
    /* It is set if the counts belong to one execution (struct plan_learning). */
    struct learned_store *own_store;
    /* The plan is made again when the store's costs or row counts have changed enough. */
    bool follows_costs, follows_rows;
    uint64_t rows_version, costs_version, execution_count;
    struct row_model model;
    const struct op_relations *relations;
};

void learning_open(struct task *task, struct sql_node *node)
{
    struct learning *learning = mem_zalloc(1, sizeof *learning);
    learning->store = learned_store_create();
    learning->sync = learned_sync_open(task, node, learning->store);
    node->learning = learning;
}

static bool is_fit_due(const struct learning *learning)
{
    return learning->processed_rows - learning->fitted_at_rows >=
           (uint64_t)OPTIMIZATION(cost_fit_rows) << learning->fit_doublings;
}

static void run_worker(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    struct learning *learning = node->learning;
    if (is_fit_due(learning)) {
        learning->fitted_at_rows = learning->processed_rows;
        learning->fit_doublings += learning->fit_doublings < FIT_DOUBLINGS_MAX;
        cost_training_run(task, node, learning->store);
    }
    learned_sync_run(task, learning->sync);
    learning->is_working = false;
}

void learning_tick(struct task *task, struct sql_node *node)
{
    struct learning *learning = node->learning;
    if (!learning || learning->is_working)
        return;
    if (learning->worker)
        task_join(task, learning->worker);
    learning->worker = NULL;
    learning->is_working = is_fit_due(learning) || learned_sync_is_due(learning->sync);
    if (learning->is_working)
        learning->worker =
            task_spawn_joinable(task->core, TASK_BACKGROUND, "learning", run_worker, node);
}

void learning_close(struct task *task, struct sql_node *node)
{
    struct learning *learning = node->learning;
    if (!learning)
        return;
    if (learning->worker) {
        task_cancel(learning->worker, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
        task_join(task, learning->worker);
    }
    node->learning = NULL;
    learned_sync_close(task, learning->sync);
    learned_store_destroy(learning->store);
    free(learning);
}

struct learned_store *learning_store(const struct sql_node *node)
{
    const struct learning *learning = node->learning;
    return learning ? learning->store : NULL;
}

struct learned_sync *learning_sync(const struct sql_node *node)
{
    const struct learning *learning = node->learning;
    return learning ? learning->sync : NULL;
}

struct saving {
    struct learned_sync *sync;
    struct err *err;
    int rc;
};

static void save_on_first_core(struct task *task, void *arg)
{
    struct saving *saving = arg;
    saving->rc = learned_sync_save(task, saving->sync, saving->err);
}

int learning_save(struct task *task, struct sql_node *node, struct err *err)
{
    struct saving saving = {.sync = learning_sync(node), .err = err};
    core_call(task, node->runtime->cores[0], TASK_BACKGROUND, save_on_first_core, &saving);
    return saving.rc;
}

bool learning_is_new_warning(const struct sql_node *node, uint64_t hash)
{
    struct learning *learning = node->learning;
    return atomic_exchange(&learning->warnings[hash % WARNING_SLOTS], hash) != hash;
}

struct learned_plan *learning_keep(const struct plan_learning *planning, const struct plan *plan,
                                   struct arena *arena)
{
    const struct learning_result *result = &planning->result;
    if (!result->is_qualified)
        return NULL;
    struct learned_plan *learned = arena_new(arena, struct learned_plan);
    learned->plan = plan;
    learned->own_store = result->rows_store == planning->store ? NULL : result->rows_store;
    learned->follows_costs = planning->store != NULL;
    learned->follows_rows = !planning->only_observes;
    if (planning->store)
        learned->costs_version = learned_store_version(planning->store, LEARNED_COSTS);
    if (!result->model.estimate_count || result->op_count != plan_head(plan)->n_ops)
        return learned;
    learned->model = row_model_copy(&result->model, arena);
    learned->relations =
        arena_memdup(arena, result->relations, result->op_count * sizeof *result->relations);
    return learned;
}

bool learning_applies(const struct learned_plan *learned)
{
    return learned && learned->follows_costs;
}

const struct row_model *learning_estimates(const struct learned_plan *learned)
{
    return learned && learned->model.estimate_count ? &learned->model : NULL;
}

void learning_revise_estimates(const struct plan_learning *planning, struct plan *plan,
                               struct arena *arena)
{
    const struct row_model *model = &planning->result.model;
    if (!model->estimate_count || planning->result.op_count != plan_head(plan)->n_ops)
        return;
    plan->data = arena_memdup(arena, plan->data, plan->size);
    struct cost_shape shape;
    cost_shape_init(plan, arena, &shape);
    const double *changes = row_model_find_changes(planning->store, model, arena);
    for (uint32_t i = 0; i < model->estimate_count; i++) {
        struct plan_op *op = (struct plan_op *)shape.nodes[model->estimates[i].op_id].op;
        double log_rows = model->estimates[i].log_rows;
        if (op)
            op->rows_est = (float)fmax(
                (double)op->rows_est * exp(fmax(log_rows + changes[i], 0) - fmax(log_rows, 0)), 1);
    }
    plan->hash = hash_bytes(plan->data, plan->size, 0);
}

bool learning_plan_is_current(const struct sql_node *node, struct learned_plan *learned)
{
    struct learned_store *store = learned && learned->follows_costs ? learning_store(node) : NULL;
    if (!store)
        return true;
    if (learned->costs_version != learned_store_version(store, LEARNED_COSTS))
        return false;
    uint64_t version = learned_store_version(store, LEARNED_ROWS);
    if (learned->follows_rows && learned->model.estimate_count &&
        version != learned->rows_version && row_model_has_moved(store, &learned->model))
        return false;
    learned->rows_version = version;
    return true;
}

static bool may_teach(const struct err *failure)
{
    return !failure || failure->code == ERR_QUERY_CANCELED ||
           strncmp(err_sqlstate(failure->code), "53", 2) == 0;
}

void learning_note_execution(struct task *task, struct sql_node *node, struct learned_plan *learned,
                             struct exec *x, const struct err *failure)
{
    struct learning *learning = node->learning;
    if (!x || !learning || !learning_estimates(learned) || learned->own_store ||
        !may_teach(failure))
        return;
    exec_set_task(x, task);
    task_mask(task);
    exec_stop(x);
    task_unmask(task);
    const struct plan *bytes = learned->plan;
    const struct plan_actual *actual = exec_actuals(x);
    uint64_t rows = row_counts_total(bytes, actual);
    /* A plan that was expected to be expensive must also learn that it is not. */
    double expected_rows = fmin((double)plan_head(bytes)->cost_est * ROWS_PER_US, UINT32_MAX);
    if (fmax((double)rows, expected_rows) < (double)OPTIMIZATION(learning_execution_rows))
        return;
    rows += atomic_fetch_add(&learning->processed_rows, rows);
    if (rows < (uint64_t)OPTIMIZATION(learning_warmup_rows) &&
        !learned_store_version(learning->store, LEARNED_ROWS))
        return;
    if (!failure && ++learned->execution_count > SAMPLE_INTERVAL &&
        learned->execution_count % SAMPLE_INTERVAL)
        return;
    struct arena arena;
    arena_init(&arena, NULL);
    struct plan_progress progress = exec_progress(x, &arena);
    struct row_counts counts =
        row_counts_of(bytes, learned->relations, &progress, !failure, &arena);
    row_model_learn(learning->store, &learned->model, counts.ops, env_wall_us(node->env), &arena);
    arena_done(&arena);
}

bool learning_is_worth_review(const struct plan *plan, struct exec *x)
{
    struct arena arena;
    arena_init(&arena, NULL);
    int64_t rows = (int64_t)row_counts_total(plan, exec_progress(x, &arena).actual);
    arena_done(&arena);
    return rows >= OPTIMIZATION(plan_budget_rows) && rows >= OPTIMIZATION(learning_execution_rows);
}

struct overrun_counts learning_note_overrun(struct sql_node *node,
                                            const struct learned_plan *learned, struct exec *x)
{
    struct overrun_counts result = {.done_share = 1};
    if (!learning_estimates(learned))
        return result;
    struct arena arena;
    arena_init(&arena, NULL);
    struct plan_progress progress = exec_progress(x, &arena);
    struct row_counts counts =
        row_counts_of(learned->plan, learned->relations, &progress, false, &arena);
    struct row_errors errors = row_model_find_errors(&learned->model, counts.ops);
    if (errors.worst) {
        row_model_learn(learned->own_store ? learned->own_store : learning_store(node),
                        &learned->model, counts.ops, env_wall_us(node->env), &arena);
        result = (struct overrun_counts){.done_share = counts.done_share,
                                         .plan = learned->plan,
                                         .op = counts.ops[errors.worst->op_id].op,
                                         .estimated_rows = fmax(exp(errors.worst->log_rows), 1),
                                         .found_rows = errors.rows};
    }
    arena_done(&arena);
    return result;
}
