/* window_tasks.c: computes the partitions of a window on all cores.
 *
 * If the input was sorted in memory, each task takes a range of whole partitions from the sort and
 * runs a private copy of the operator on it. Tasks run in rounds, and their batches leave in order.
 * If a partition is too large for a round, or a task fails, the operator itself continues from
 * there. It then spills, or raises the error after the rows that precede it.
 */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "executor/op/sort.h"
#include "executor/parallel_tasks.h"
#include "executor/window/window_int.h"
#include "types/func/aggregate/agg.h"

enum { TASKS_MAX = 128, TASKS_PER_WORKER = 4, ROOM_SHARE = 4, RESULT_BYTES = 16 };

struct window_task {
    struct window_range range;
    struct mem_account account;
    struct batch **batches;
    uint32_t batch_count, next_batch;
    bool is_complete;
};

struct window_tasks {
    struct sorter *sorter; /* Its position is that of the first row that no task has computed. */
    bool is_last_round;
    uint32_t count, next;
    struct window_task items[TASKS_MAX];
};

/* Tasks run no programs or kernels, and no aggregates that may format values for the session. */
static bool may_run_in_tasks(const struct window_op *w)
{
    for (uint32_t i = 0; i < w->call_count; i++) {
        const struct plan_window_call *call = w->calls[i].plan;
        if (w->calls[i].kernel)
            return false;
        if (call->filter || (call->is_aggregate && agg_info(call->func_oid)->order_matters))
            return false;
    }
    return w->input.keys[WINDOW_PARTITION].count > 0;
}

void window_tasks_open(struct window_op *w)
{
    struct op *child = w->op.child[0];
    struct sorter *sorter = sort_rows_in_memory(child);
    if (!sorter || sorter->position != w->input.row_count ||
        sorter->rows.n < 2 * OPTIMIZATION(window_task_rows) || !may_run_in_tasks(w) ||
        parallel_tasks_worker_count(w->op.x, sorter->rows.n) < 2)
        return;
    child->actual.rows -= sorter->position;
    sorter->position = 0;
    window_input_clear(&w->input);
    w->tasks = mem_zalloc(1, sizeof *w->tasks);
    w->tasks->sorter = sorter;
}

static void drop_tasks(struct window_tasks *tasks, uint32_t first)
{
    while (tasks->count > first) {
        struct window_task *task = &tasks->items[--tasks->count];
        for (; task->next_batch < task->batch_count; compute_tick(20))
            batch_destroy(task->batches[task->next_batch++]);
        free(task->batches);
    }
}

void window_tasks_close(struct window_op *w)
{
    if (w->tasks)
        drop_tasks(w->tasks, 0);
    free(w->tasks);
    w->tasks = NULL;
}

/* ---- one task ---- */

static int open_copy(const struct window_op *w, struct window_op *copy, struct err *err)
{
    struct exec *x = copy->op.x;
    copy->call_count = w->call_count;
    copy->calls = op_alloc(x, w->call_count * sizeof *w->calls);
    window_init(copy, w->input.keys[WINDOW_PARTITION], w->input.keys[WINDOW_PEERS]);
    for (uint32_t i = 0; i < w->call_count; i++) {
        copy->calls[i] = w->calls[i];
        if (w->calls[i].aggregate && window_aggregate_open(copy, &copy->calls[i], err))
            return err->code;
    }
    return 0;
}

static bool compute_range(struct window_op *copy, struct window_task *task, struct err *err)
{
    uint32_t count = (task->range.end - task->range.first + BATCH_ROWS - 1) / BATCH_ROWS;
    copy->input.range = task->range;
    task->batches = mem_zalloc(count, sizeof(struct batch *));
    while (task->batch_count < count)
        if (window_step(copy, BATCH_ROWS, &task->batches[task->batch_count++], err) ||
            copy->op.failed || mem_is_over(&task->account))
            return false;
    return true;
}

static int run_task(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    const struct window_op *w = ctx;
    struct window_task *task = &w->tasks->items[index];
    struct exec x = {.plan = w->op.x->plan, .env.account = &task->account};
    struct window_op copy = {.op = {.plan = w->op.plan, .x = &x}};
    struct err task_err = {0};
    x.expr_env.env = w->op.x->expr_env.env;
    arena_init(&x.arena, &task->account);
    task->is_complete = !open_copy(w, &copy, &task_err) && compute_range(&copy, task, &task_err);
    w->op.vt->close(&copy.op);
    arena_done(&x.arena);
    return compute_check(0, err);
}

/* ---- rounds ---- */

static bool is_same_partition(const struct window_op *w, uint32_t a, uint32_t b)
{
    const struct sorter *sorter = w->tasks->sorter;
    struct sort_keys keys = w->input.keys[WINDOW_PARTITION];
    for (uint32_t k = 0; k < keys.count; k++) {
        const struct vec *values = &sorter->rows.cols[keys.items[k].column].values;
        struct datum x = vec_datum(values, row_order_at(&sorter->order, a));
        struct datum y = vec_datum(values, row_order_at(&sorter->order, b));
        if (sort_key_compare(&keys.items[k], &x, &y) != 0)
            return false;
    }
    return true;
}

/* Returns the first position after `position` that starts a partition, or the number of rows. */
static uint32_t find_partition_end(const struct window_op *w, uint32_t position)
{
    uint32_t low = position + 1, high = w->tasks->sorter->rows.n;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (is_same_partition(w, position, middle))
            low = middle + 1;
        else
            high = middle;
    }
    return high;
}

/* Each task gets a part of the round's memory in proportion to its rows. */
static void plan_round(struct window_op *w, uint32_t worker_count)
{
    struct window_tasks *tasks = w->tasks;
    const struct sorter *sorter = tasks->sorter;
    uint64_t room = mem_room(w->op.x->env.account), admitted = admit_room_bytes(w->op.x->env.task);
    uint64_t bytes = (room < admitted ? room : admitted) / ROOM_SHARE;
    /* A task may hold its input beside its output. */
    uint64_t row_bytes =
        2 * (row_store_bytes(&sorter->rows) / sorter->rows.n + w->call_count * RESULT_BYTES);
    uint32_t first = sorter->position;
    while (first < sorter->rows.n && tasks->count < TASKS_MAX &&
           tasks->count < worker_count * TASKS_PER_WORKER) {
        uint32_t end = find_partition_end(w, first + (uint32_t)OPTIMIZATION(window_task_rows) - 1);
        if ((end - sorter->position) * row_bytes > bytes)
            break;
        tasks->items[tasks->count++] = (struct window_task){.range = {sorter, first, end}};
        first = end;
    }
    for (uint32_t i = 0; i < tasks->count; i++) {
        struct window_task *task = &tasks->items[i];
        task->account.limit_bytes =
            bytes / (first - sorter->position) * (task->range.end - task->range.first);
    }
}

static int run_round(struct window_op *w, struct err *err)
{
    struct window_tasks *tasks = w->tasks;
    struct exec *x = w->op.x;
    uint32_t worker_count = parallel_tasks_worker_count(x, tasks->sorter->rows.n), complete = 0;
    drop_tasks(tasks, 0);
    tasks->next = 0;
    plan_round(w, worker_count);
    if (tasks->count > 1 && parallel_tasks_run(x, worker_count, tasks->count, run_task, w, err))
        return err->code;
    uint64_t bytes = 0;
    for (; complete < tasks->count && tasks->items[complete].is_complete; complete++) {
        const struct window_task *task = &tasks->items[complete];
        for (uint32_t i = 0; i < task->batch_count; i++) {
            task->batches[i]->arena->account = x->env.account;
            bytes += task->batches[i]->arena->total_bytes;
        }
        w->op.child[0]->actual.rows += task->range.end - task->range.first;
        tasks->sorter->position = task->range.end;
    }
    mem_charge_always(x->env.account, bytes);
    if (bytes > w->op.actual.memory_bytes)
        w->op.actual.memory_bytes = bytes;
    tasks->is_last_round = !complete || complete < tasks->count;
    drop_tasks(tasks, complete);
    return 0;
}

int window_tasks_next(struct window_op *w, struct batch **out, struct err *err)
{
    struct window_tasks *tasks = w->tasks;
    if (tasks->next == tasks->count && !tasks->is_last_round && run_round(w, err))
        return err->code;
    if (tasks->next == tasks->count) {
        window_tasks_close(w);
        return 0;
    }
    struct window_task *task = &tasks->items[tasks->next];
    *out = task->batches[task->next_batch++];
    tasks->next += task->next_batch == task->batch_count;
    return 0;
}
