/* learning.c: learns from finished executions, and schedules the background work. */
#include "server/sql/learn/learning.h"

#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "executor/exec_progress.h"
#include "server/sql/learn/cost_training.h"
#include "server/sql/learn/learned_sync.h"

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
    bool follows_store; /* The plan is made again when the store has changed enough. */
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
    if (!result->has_large_table)
        return NULL;
    struct learned_plan *learned = arena_new(arena, struct learned_plan);
    learned->plan = plan;
    learned->follows_store = planning->store && !planning->only_observes;
    if (planning->store)
        learned->costs_version = learned_store_version(planning->store, LEARNED_COSTS);
    if (!result->model.estimate_count || result->op_count != plan_head(plan)->n_ops)
        return learned;
    learned->model = row_model_copy(&result->model, arena);
    learned->relations =
        arena_memdup(arena, result->relations, result->op_count * sizeof *result->relations);
    return learned;
}

bool learning_plan_is_current(const struct sql_node *node, struct learned_plan *learned)
{
    struct learned_store *store = learned && learned->follows_store ? learning_store(node) : NULL;
    if (!store)
        return true;
    if (learned->costs_version != learned_store_version(store, LEARNED_COSTS))
        return false;
    uint64_t version = learned_store_version(store, LEARNED_ROWS);
    if (learned->model.estimate_count && version != learned->rows_version &&
        row_model_has_moved(store, &learned->model))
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
    if (!x || !learning || !learned || !learned->model.estimate_count || !may_teach(failure))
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
