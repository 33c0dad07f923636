/* parallel.c: starts parallel workers for a pipeline, runs them and gathers their rows.
 *
 * The scan is split into morsels (`struct part`), which the workers (`lane`) take one at a time. A
 * round is a period in which the workers run and the statement's own fiber waits for them.
 */
#include "executor/parallel.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "executor/exec_limit.h"
#include "executor/fragment.h"
#include "executor/portable_env.h"
#include "planner/plan/plan_progress.h"
#include "storage/kv_retry.h"
#include "storage/kv_write_many.h"
#include "types/type/type.h"

enum {
    /* The free memory that the statement needs for each worker. With less, it starts fewer workers
     * or runs serially. */
    WORKER_BYTES_MIN = 4 * 1024 * 1024,
    /* How much a worker's memory may grow before it must pause and report to the statement. A
     * worker that feeds its own instance of the consuming operator, and already uses more than
     * this, may double its memory instead. */
    GRANT_BYTES_FIRST = 4 * 1024 * 1024,
    PART_ROWS = 32 * 1024,
    PARTS_A_WORKER_MIN = 8,
    PARTS_MAX = 1 << 14,
    /* A worker passes all branches for each morsel. Larger APPENDs are divided into pipelines. */
    SCANS_MAX = 32,
};

/* A pipeline has one branch for each scan. A branch starts at the top or at the second child of an
 * APPEND, and follows the first children from there. */
struct pipeline {
    uint32_t count;
    struct op *starts[SCANS_MAX], *scans[SCANS_MAX];
};

struct exec_worker {
    struct lanes *all;
    uint32_t index;
    struct core *core;
    struct exec *x;
    struct pipeline pipeline;
    struct op *twin;
    parallel_change_fn *change; /* The requested change of `changed`, or NULL. */
    struct op *changed;
    struct mem_account account;
    uint64_t charged_bytes; /* The worker's memory that is currently charged to the statement. */
    uint64_t kept_bytes;    /* The size of the gathered rows that the consumer has not taken yet. */
    uint64_t kept_rows;     /* The total number of rows that this worker has gathered. */
    uint64_t grant_bytes;
    uint64_t round_cpu_ns;
    uint32_t part;
    bool in_part;
    struct err err; /* The worker's error. Its code is 0 if there is none. */
};

/* One morsel (a piece of the scan) and its result rows. While the workers run, only the worker that
 * took the morsel writes this struct. The statement's fiber reads it while they are paused. */
struct part {
    struct exec_worker *lane; /* The worker that took the morsel, or NULL if none has yet. */
    struct batch_list rows;
    uint32_t taken;
    bool done;
};

struct lanes {
    struct op *top;
    struct pipeline pipeline;
    uint32_t part_ends[SCANS_MAX]; /* For each scan, the number after that of its last morsel. */
    uint32_t n, n_parts;
    struct exec_worker **lanes;
    struct part *parts;
    /* A copy of the statement's type environment, without the callbacks that only the statement's
     * core may call. */
    struct type_env types;
    struct type_names names;
    uint32_t at_part;       /* The first morsel that is unfinished or still has rows to return. */
    parallel_take_fn *take; /* The consumer's callback, or NULL if rows are gathered. */
    void *ctx;
    bool has_partitions; /* Some morsels are the partitions of a join. */
    uint64_t cpu_ns;
    _Atomic uint32_t next_part;
    _Atomic bool pause;  /* Tells all workers to pause and return control to the statement. */
    _Atomic bool failed; /* A worker has failed, so no further morsel is started. */
};

/* ---- running one worker ---- */

static bool begin_part(struct exec_worker *lane)
{
    struct lanes *all = lane->all;
    if (atomic_load(&all->failed) || atomic_load(&all->next_part) >= all->n_parts)
        return false;
    lane->part = atomic_fetch_add(&all->next_part, 1);
    if (lane->part >= all->n_parts)
        return false;
    all->parts[lane->part].lane = lane;
    for (uint32_t i = 0, first = 0; i < lane->pipeline.count; first = all->part_ends[i++]) {
        struct op *scan = lane->pipeline.scans[i];
        scan->ended = lane->part < first || lane->part >= all->part_ends[i];
        if (!scan->ended)
            scan->vt->set_part(scan, lane->part - first);
    }
    return lane->in_part = true;
}

static int keep_batch(struct exec_worker *lane, struct batch *take_batch, struct err *err)
{
    struct batch_list *rows = &lane->all->parts[lane->part].rows;
    uint64_t before = rows->bytes;
    int rc = batch_list_add(lane->x, rows, take_batch, "a query", err);
    lane->kept_rows += batch_count(take_batch);
    batch_destroy(take_batch);
    lane->kept_bytes += rows->bytes - before;
    return rc;
}

static int step_worker(struct task *task, struct exec_worker *lane, bool *enough, struct err *err)
{
    struct lanes *all = lane->all;
    struct batch *b;
    int rc = op_next(lane->x->root, BATCH_ROWS, &b, err);
    if (rc)
        return rc;
    if (b)
        return all->take ? all->take(task, all->ctx, lane->index, b, enough, err)
                         : keep_batch(lane, b, err);
    op_rewind(lane->x->root);
    all->parts[lane->part].done = true;
    lane->in_part = false;
    return 0;
}

/* Runs one parallel worker until the workers are paused or no work is left (one round). Rows are
 * returned in scan order, so a worker's rows may have to wait for earlier morsels. If such rows use
 * up its memory allowance, the worker skips the round. The worker with the earliest morsel never
 * skips, and it takes at least one step even if another worker has ended the round, which
 * guarantees progress. */
static void run_lane(struct task *task, void *arg)
{
    struct exec_worker *lane = arg;
    struct lanes *all = lane->all;
    uint64_t before = lane->account.used_bytes;
    bool computes = compute_open(task), enough = false;
    struct cpu_clock clock = {0};
    cpu_clock_read(&clock, task, env_mono_ns(task->env));
    exec_set_task(lane->x, task);
    while (!lane->err.code && lane->kept_bytes < lane->grant_bytes &&
           (lane->in_part || begin_part(lane))) {
        struct err err = {0};
        if (step_worker(task, lane, &enough, &err) || compute_check(0, &err)) {
            lane->err = err;
            atomic_store(&all->failed, true);
        }
        /* Statements that start together are all granted the same free memory. */
        bool is_short = lane->account.used_bytes > before + ADMIT_BUFFER_BYTES_MIN &&
                        mem_budget_pressure() != MEM_PRESSURE_NONE;
        if (enough || is_short || lane->kept_bytes >= lane->grant_bytes ||
            (all->take && lane->account.used_bytes > before + lane->grant_bytes))
            atomic_store(&all->pause, true);
        if (atomic_load_explicit(&all->pause, memory_order_relaxed))
            break;
    }
    if (lane->x->limit)
        exec_limit_pause(lane->x);
    lane->round_cpu_ns = cpu_clock_read(&clock, task, env_mono_ns(task->env));
    compute_close(task, computes);
}

static void call_worker(struct task *task, void *arg)
{
    struct exec_worker *lane = arg;
    core_call_cancelable(task, lane->core, TASK_ANALYTICS, run_lane, lane);
}

/* ---- memory ---- */

uint64_t parallel_free_bytes(const struct exec *x)
{
    uint64_t room = mem_room(x->env.account), admitted = admit_room_bytes(x->env.task);
    return room < admitted ? room : admitted;
}

static void charge_statement(struct exec_worker *lane)
{
    struct mem_account *account = lane->all->top->x->env.account;
    mem_release(account, lane->charged_bytes);
    /* The node's budget has seen this memory grow, and must not count it twice. */
    mem_budget_add(BUDGET_STATEMENTS, (int64_t)(lane->charged_bytes - lane->account.used_bytes));
    lane->charged_bytes = lane->account.used_bytes;
    mem_charge_always(account, lane->charged_bytes);
}

static void grant_memory(struct lanes *all, struct exec_worker *lane, uint64_t share)
{
    uint64_t used = lane->account.used_bytes;
    uint64_t wanted = all->take && used > GRANT_BYTES_FIRST ? used : GRANT_BYTES_FIRST;
    /* A partition is much larger than other morsels, and so are its hash table and its rows. */
    if (all->has_partitions)
        wanted = share;
    lane->account.limit_bytes = used + share + 1;
    lane->grant_bytes = (wanted < share / 8 ? wanted : share / 8) + 1;
}

/* ---- rounds ---- */

void parallel_request_change(const struct op *op, parallel_change_fn *change)
{
    struct lanes *all = op->x->env.lane_of->lanes;
    for (uint32_t i = 0; i < all->n; i++) {
        if (all->lanes[i]->x != op->x)
            continue;
        all->lanes[i]->change = change;
        all->lanes[i]->changed = op_original(op);
    }
    atomic_store(&all->pause, true);
}

static int make_changes(struct lanes *all, struct err *err)
{
    for (uint32_t i = 0; i < all->n; i++) {
        struct exec_worker *lane = all->lanes[i];
        if (lane->change && lane->change(lane->changed, err))
            return err->code;
        lane->change = NULL;
    }
    return 0;
}

static int run_round(struct lanes *all, struct err *err)
{
    struct exec *x = all->top->x;
    struct task_group group;
    if (admit_check(x->env.task, 0, err) || make_changes(all, err))
        return err->code;
    if (mem_is_over(x->env.account))
        return exec_no_memory(x, "a query", err);
    uint64_t share = parallel_free_bytes(x) / all->n;
    atomic_store(&all->pause, false);
    task_group_init(&group, task_core(x->env.task));
    /* Start worker 0 last, so that the other cores are notified before this core gets busy. */
    for (uint32_t i = all->n; i-- > 0;) {
        grant_memory(all, all->lanes[i], share > WORKER_BYTES_MIN ? share : WORKER_BYTES_MIN);
        task_group_spawn(&group, TASK_ANALYTICS, "lane", call_worker, all->lanes[i]);
    }
    admit_set_delegating(x->env.task, true);
    int rc = task_group_wait(x->env.task, &group, err);
    admit_set_delegating(x->env.task, false);
    for (uint32_t i = 0; i < all->n; i++) {
        exec_set_task(all->lanes[i]->x, x->env.task);
        charge_statement(all->lanes[i]);
        /* The workers' CPU time counts for the operators that have waited for them. */
        x->cpu.ns += all->lanes[i]->round_cpu_ns;
        all->cpu_ns += all->lanes[i]->round_cpu_ns;
    }
    return rc;
}

static int raise_error(struct lanes *all, const struct exec_worker *lane, struct err *err)
{
    struct exec *x = all->top->x;
    if (lane->err.code == ERR_OUT_OF_MEMORY) {
        if (mem_blame_owner(x->env.account, err))
            return err->code;
        exec_no_memory(x, "A query that runs on several cores", err);
        return err_hint(err,
                        "Raise statement_mem_limit, or lower max_parallel_workers_per_gather.");
    }
    *err = lane->err;
    if (x->env.txn)
        kv_txn_note_error(x->env.txn, err);
    return err->code;
}

/* Advances all->at_part to the first morsel that has rows to return or is unfinished. If that
 * morsel has no rows left and its worker has failed, returns the worker's error. */
static int skip_finished_parts(struct lanes *all, struct err *err)
{
    for (; all->at_part < all->n_parts; all->at_part++) {
        struct part *part = &all->parts[all->at_part];
        if (part->taken < part->rows.n)
            return 0;
        if (!part->done)
            return part->lane && part->lane->err.code ? raise_error(all, part->lane, err) : 0;
    }
    return 0;
}

/* Removes the morsel's next batch and moves its memory charge from the worker's account to the
 * statement's account. */
static struct batch *take_batch(struct lanes *all, struct part *part)
{
    struct batch *b = part->rows.batches[part->taken];
    struct exec_worker *lane = part->lane;
    part->rows.batches[part->taken++] = NULL;
    lane->kept_bytes -= b->arena->total_bytes;
    lane->charged_bytes -= b->arena->total_bytes;
    mem_release(&lane->account, b->arena->total_bytes);
    mem_charge_always(lane->account.parent, b->arena->total_bytes);
    b->arena->account = all->top->x->env.account;
    return b;
}

/* Passes on the rows that were gathered before the consumer switched to parallel_feed. */
static int feed_gathered(struct lanes *all, bool *enough, struct err *err)
{
    for (uint32_t i = all->at_part; i < all->n_parts && all->parts[i].lane; i++) {
        struct part *part = &all->parts[i];
        while (!*enough && part->taken < part->rows.n) {
            struct batch *b = take_batch(all, part);
            all->top->actual.rows += batch_count(b);
            if (all->take(all->top->x->env.task, all->ctx, 0, b, enough, err))
                return err->code;
        }
    }
    return 0;
}

int parallel_feed(struct lanes *lanes, parallel_take_fn *take, void *ctx, bool *ended,
                  struct err *err)
{
    bool enough = false;
    lanes->take = take;
    lanes->ctx = ctx;
    int rc = feed_gathered(lanes, &enough, err);
    if (!rc && !enough)
        rc = run_round(lanes, err);
    lanes->take = NULL;
    if (!rc)
        rc = skip_finished_parts(lanes, err);
    *ended = lanes->at_part == lanes->n_parts;
    return rc;
}

int parallel_next(struct op *op, struct batch **out, struct err *err)
{
    struct lanes *all = op->lanes;
    int rc;
    while (!(rc = skip_finished_parts(all, err)) && all->at_part < all->n_parts) {
        struct part *part = &all->parts[all->at_part];
        if (part->taken < part->rows.n) {
            *out = take_batch(all, part);
            return 0;
        }
        rc = run_round(all, err);
        if (rc)
            break;
    }
    parallel_close(op);
    return rc;
}

/* ---- per-worker instances of the consumer ---- */

uint32_t parallel_worker_count(const struct lanes *lanes)
{
    return lanes->n;
}

int parallel_open_instance(struct lanes *lanes, uint32_t lane, const struct op *consumer,
                           struct op **out, struct err *err)
{
    struct exec_worker *l = lanes->lanes[lane];
    const uint8_t *plan = l->x->plan->plan.data;
    l->x->fed = consumer->plan;
    int rc = op_create(l->x, (plan_off)((const uint8_t *)consumer->plan - plan), &l->twin, err);
    *out = l->twin;
    return rc;
}

void parallel_close_instance(struct lanes *lanes, uint32_t lane)
{
    struct exec_worker *l = lanes->lanes[lane];
    if (!l->twin)
        return;
    l->x->ops[l->twin->plan->id] = NULL;
    op_close(l->twin);
    l->twin = NULL;
    charge_statement(l);
}

/* ---- opening and closing ---- */

/* Returns true if the join's output for one left row does not depend on any other left row. */
static bool streams(uint16_t join_type)
{
    return join_type != PLAN_JOIN_FULL && join_type != PLAN_JOIN_RIGHT_SEMI &&
           join_type != PLAN_JOIN_RIGHT_ANTI;
}

static bool groups_by_morsel(struct op *aggregate);

/* Returns the operator whose rows stream through `op`, or NULL if `op` cannot run in a worker. */
static struct op *find_source(struct op *op)
{
    if (op->stays || op->vt->cut)
        return NULL;
    switch (op->plan->kind) {
    case PLAN_OP_FILTER:
        return ((const struct plan_filter *)op->plan)->once ? NULL : op->child[0];
    case PLAN_OP_PROJECT:
        return op->child[0];
    /* The joins of the second branch are built early, which must have no side effects. */
    case PLAN_OP_APPEND:
        return op->in_turn ? NULL : op->child[0];
    /* Workers read outside the transaction, but SERIALIZABLE must track every read. */
    case PLAN_OP_LOOKUP_JOIN:
        return op->x->read.isolation == KV_SERIALIZABLE ? NULL : op->child[0];
    case PLAN_OP_HASH_JOIN:
        return streams(((const struct plan_hash_join *)op->plan)->join_type) ? op->child[0] : NULL;
    case PLAN_OP_NESTED_JOIN:
        return streams(((const struct plan_nested_join *)op->plan)->join_type) ? op->child[0]
                                                                               : NULL;
    case PLAN_OP_AGGREGATE:
        return op->x->env.lane_of || groups_by_morsel(op) ? op->child[0] : NULL;
    case PLAN_OP_EXCHANGE:
        return op->vt->in_place(op);
    default:
        return NULL;
    }
}

static bool groups_by_morsel(struct op *aggregate)
{
    struct op *op = aggregate->child[0];
    while (op && !op->vt->cut && op->plan->kind != PLAN_OP_AGGREGATE &&
           op->plan->kind != PLAN_OP_APPEND)
        op = find_source(op);
    return op && op->plan->kind == PLAN_OP_SCAN && aggregate->vt->follows_key(aggregate, op);
}

/* Returns the aggregation in a branch, or NULL. There is at most one. */
static struct op *find_aggregate(struct op *op)
{
    while (op && op->plan->kind != PLAN_OP_AGGREGATE)
        op = find_source(op);
    return op;
}

static bool is_join(const struct op *op)
{
    return op->vt->build != NULL;
}

/* Adds the branches below `start` in the order of their rows. `*room` is the number of further
 * branches that fit. Returns false if the operators cannot run in a worker. */
static bool add_branches(struct pipeline *pipeline, struct op *start, uint32_t *room)
{
    struct op *later[SCANS_MAX], *op = start;
    uint32_t later_count = 0;
    for (; op && !op->failed && !op->vt->cut; op = find_source(op)) {
        if (op->plan->kind != PLAN_OP_APPEND)
            continue;
        if (!*room)
            return false;
        --*room;
        later[later_count++] = op->child[1];
    }
    if (!op || op->failed || op->stays)
        return false;
    pipeline->starts[pipeline->count] = start;
    pipeline->scans[pipeline->count++] = op;
    while (later_count)
        if (!add_branches(pipeline, later[--later_count], room))
            return false;
    return true;
}

static bool find_pipeline(struct op *top, struct pipeline *pipeline)
{
    uint32_t room = SCANS_MAX - 1;
    pipeline->count = 0;
    return add_branches(pipeline, top, &room);
}

static bool is_worth_workers(const struct pipeline *pipeline)
{
    const struct op *top = pipeline->starts[0];
    double cost = (double)top->plan->cost_est;
    for (uint32_t i = 0; i < pipeline->count; i++)
        for (struct op *op = pipeline->starts[i]; op; op = find_source(op))
            if (is_join(op))
                cost -= (double)op->child[1]->plan->cost_est;
    return OPTIMIZATION_CHOOSES(parallel_scan, cost >= top->x->env.lanes.cost_min);
}

/* The join's own calls of op_next will not include its build, so that is timed here. */
static int build_join(struct op *op, bool *shared, struct err *err)
{
    struct exec *x = op->x;
    const struct task *task = x->env.task;
    if (!x->timing)
        return op->vt->build(op, shared, err);
    uint64_t start = env_mono_ns(task->env), start_cpu = cpu_clock_read(&x->cpu, task, start);
    int rc = op->vt->build(op, shared, err);
    uint64_t end = env_mono_ns(task->env);
    op->actual.build_ns += end - start;
    op->actual.build_cpu_ns += cpu_clock_read(&x->cpu, task, end) - start_cpu;
    return rc;
}

/* Builds the pipeline's joins from the top down, as a serial execution does, so that each join's
 * runtime filters reach the joins below it. Clears *shared if a build side cannot be shared with
 * the workers. */
static int build_joins(struct op *top, bool *shared, struct err *err)
{
    int rc = 0;
    *shared = true;
    for (struct op *op = top; op && !rc && *shared; op = find_source(op))
        if (is_join(op))
            rc = build_join(op, shared, err);
    return rc;
}

uint32_t parallel_workers_available(const struct exec *x)
{
    const struct core *core = task_core(x->env.task);
    uint64_t n = core ? core->runtime->core_count : 1;
    uint64_t fitting = parallel_free_bytes(x) / WORKER_BYTES_MIN;
    n = n < x->env.lanes.count_max ? n : x->env.lanes.count_max;
    return (uint32_t)(n < fitting ? n : fitting);
}

static int open_lane(struct lanes *all, uint32_t index, struct err *err)
{
    struct exec *x = all->top->x;
    struct core *own = task_core(x->env.task);
    uint32_t cores = own->runtime->core_count;
    struct exec_worker *lane = all->lanes[index] = mem_zalloc_apart(sizeof *lane);
    lane->all = all;
    lane->index = index;
    lane->account.parent = mem_budget_for_arena(BUDGET_STATEMENTS);
    lane->core = own->runtime->cores[(own->index + cores - index) % cores];
    all->n++;
    struct exec_env env = {.task = x->env.task,
                           .kv = x->env.kv,
                           .read = &x->read,
                           .params = x->env.params,
                           .n_params = x->env.n_params,
                           .types = &all->types,
                           .account = &lane->account,
                           .spill = x->env.spill,
                           .timing = x->env.timing,
                           .lane_of = all->top};
    int rc = exec_open(x->plan, &env, &lane->x, err);
    if (rc)
        return rc;
    /* The worker's batches may be passed to expressions of the main execution, so the worker must
     * also know if those call functions with side effects. */
    lane->x->has_impure |= x->has_impure;
    bool is_same = find_pipeline(lane->x->root, &lane->pipeline) &&
                   lane->pipeline.count == all->pipeline.count;
    /* An EXCHANGE builds its operators in that search, which cannot report an interruption. */
    if (!is_same && (task_check(x->env.task, err) || admit_check(x->env.task, 0, err)))
        return err->code;
    return bug_if(!is_same, err) ? err->code : 0;
}

/* The plan's estimate covers all instances of a fragment. Returns this instance's part of it. */
static double estimate_rows_scanned(const struct op *scan)
{
    const struct exec *x = scan->x;
    double rows = (double)scan->plan->work.scanned;
    if (!x->instance || !x->instance->layout || scan->plan->kind != PLAN_OP_SCAN ||
        ((const struct plan_scan *)scan->plan)->reads_all_shards)
        return rows;
    return rows * x->env.n_shards / x->instance->layout->shard_count;
}

/* Builds a branch's joins and splits its scan. Sets *n_parts to 0 if it cannot run in workers. */
static int prepare_branch(struct op *start, struct op *scan, uint32_t *n_parts, struct err *err)
{
    bool shared;
    *n_parts = 0;
    int rc = build_joins(start, &shared, err);
    uint32_t n = parallel_workers_available(start->x);
    if (rc || !shared || n < 2)
        return rc;
    double by_rows = estimate_rows_scanned(scan) / PART_ROWS;
    uint32_t wanted = by_rows < PARTS_MAX ? (uint32_t)by_rows : PARTS_MAX;
    rc = scan->vt->cut(scan, wanted > n * PARTS_A_WORKER_MIN ? wanted : n * PARTS_A_WORKER_MIN,
                       n_parts, err);
    struct op *aggregate = find_aggregate(start);
    if (!rc && aggregate && *n_parts)
        *n_parts = scan->vt->align_parts(scan);
    return rc;
}

/* Returns the number of morsels, or 0 if the pipeline cannot run in workers. The error of a branch
 * is raised when serial execution reaches the branch. */
static uint32_t prepare_branches(const struct pipeline *pipeline, uint32_t *part_ends)
{
    uint32_t total = 0, count;
    for (uint32_t i = 0; i < pipeline->count; i++) {
        struct err err = {0};
        if (prepare_branch(pipeline->starts[i], pipeline->scans[i], &count, &err)) {
            op_fail_later(pipeline->starts[i], &err);
            return 0;
        }
        if (!count)
            return 0;
        part_ends[i] = total += count;
    }
    return total;
}

static int open_workers(struct op *top, const struct pipeline *pipeline, struct err *err)
{
    uint32_t part_ends[SCANS_MAX] = {0}, n_parts = prepare_branches(pipeline, part_ends);
    uint32_t n = parallel_workers_available(top->x);
    int rc = 0;
    if (top->failed) {
        top->failed = false;
        *err = *top->stop;
        return err->code;
    }
    if (n < 2 || n_parts < 2)
        return 0;
    /* The workers run on other cores, where their scans cannot carry buffered writes. */
    if (kv_flush_writes(top->x->env.task, top->x->env.txn, err))
        return err->code;
    struct lanes *all = top->lanes = mem_zalloc(1, sizeof *all);
    all->top = top;
    all->pipeline = *pipeline;
    memcpy(all->part_ends, part_ends, sizeof part_ends);
    for (uint32_t i = 0; i < pipeline->count; i++)
        all->has_partitions |= pipeline->scans[i]->plan->kind == PLAN_OP_HASH_JOIN;
    all->n_parts = n_parts;
    all->parts = mem_zalloc(n_parts, sizeof *all->parts);
    all->lanes = mem_zalloc(n, sizeof(struct exec_worker *));
    portable_env_copy(top->x->expr_env.env, &all->names, &all->types);
    for (uint32_t i = 0; !rc && i < n && i < n_parts; i++)
        rc = open_lane(all, i, err);
    return rc;
}

/* Marks the children whose rows will all be read, given that all rows of `op` will be read. */
static void drain_sources(struct op *op)
{
    uint16_t kind = op->plan->kind;
    struct op *local = op->vt->in_place ? op->vt->in_place(op) : NULL;
    if (local)
        local->drained = true;
    if (kind == PLAN_OP_FILTER || kind == PLAN_OP_PROJECT || kind == PLAN_OP_APPEND ||
        kind == PLAN_OP_DISTINCT || kind == PLAN_OP_LOOKUP_JOIN || is_join(op))
        op->child[0]->drained = true;
    if (kind == PLAN_OP_APPEND)
        op->child[1]->drained = true;
}

int parallel_try(struct op *op, struct err *err)
{
    struct exec *x = op->x;
    bool tried = op->lanes_tried;
    op->lanes_tried = true;
    if (tried || op->ended ||
        !OPTIMIZATION_CHOOSES(parallel_scan, (double)op->plan->cost_est >= x->env.lanes.cost_min) ||
        parallel_workers_available(x) < 2 || x->sees_writes)
        return 0;
    struct pipeline pipeline, before = {0};
    /* A join that spills while it is built becomes the start of a shorter pipeline. */
    while (find_pipeline(op, &pipeline) && is_worth_workers(&pipeline)) {
        if (pipeline.count == before.count &&
            memcmp(pipeline.scans, before.scans, pipeline.count * sizeof(struct op *)) == 0) {
            /* Single branches, or the input of an aggregation, may still run in parallel. */
            if (pipeline.count > 1 || find_aggregate(op))
                break;
            return 0;
        }
        int rc = open_workers(op, &pipeline, err);
        if (rc || op->lanes)
            return rc;
        before = pipeline;
    }
    drain_sources(op);
    return 0;
}

/* The cost model counts the time below an aggregation as the time to build it. */
static void add_build_time(const struct lanes *all)
{
    for (uint32_t i = 0; i < all->pipeline.count; i++) {
        struct op *aggregate = find_aggregate(all->pipeline.starts[i]);
        if (!aggregate)
            continue;
        struct plan_actual *actual = &aggregate->actual;
        actual->build_cpu_ns = all->cpu_ns / all->pipeline.count;
        actual->build_ns = actual->build_cpu_ns / all->n;
        for (struct op *op = aggregate->child[0]; op; op = find_source(op)) {
            actual->build_cpu_ns += op->actual.build_cpu_ns;
            actual->build_ns += op->actual.build_ns;
        }
    }
}

static void add_actuals(const struct lanes *all, const struct exec_worker *lane)
{
    const struct exec *x = all->top->x;
    for (uint32_t id = 0; id < x->n_ops; id++) {
        if (!lane->x->ops[id] || !x->ops[id])
            continue;
        const struct plan_actual *from = &lane->x->ops[id]->actual;
        struct plan_actual *to = &x->ops[id]->actual;
        if (x->ops[id] != all->top || !lane->kept_rows)
            to->time_ns += from->time_ns / all->n;
        /* The pipeline's top operator in the main execution has already counted the rows gathered
         * from this worker and the time spent waiting for them, so do not add them again. */
        to->rows += x->ops[id] == all->top ? from->rows - lane->kept_rows : from->rows;
        to->scanned += from->scanned;
        to->asked += from->asked;
        to->key_filtered += from->key_filtered;
        to->blocks_read += from->blocks_read;
        to->blocks_from_disk += from->blocks_from_disk;
        to->blocks_pruned += from->blocks_pruned;
        to->values_decoded += from->values_decoded;
        to->network_bytes += from->network_bytes;
        to->remote_requests += from->remote_requests;
        if (from->columns_decoded > to->columns_decoded)
            to->columns_decoded = from->columns_decoded;
        if (from->tablets > to->tablets)
            to->tablets = from->tablets;
        to->spilled_bytes += from->spilled_bytes;
        if (from->memory_bytes > to->memory_bytes)
            to->memory_bytes = from->memory_bytes;
        to->executed |= from->executed;
    }
}

void parallel_add_progress(const struct lanes *all, struct plan_progress *progress)
{
    for (uint32_t i = 0; i < all->n; i++) {
        const struct exec_worker *lane = all->lanes[i];
        for (uint32_t id = 0; id < lane->x->n_ops; id++) {
            const struct op *op = lane->x->ops[id];
            if (!op)
                continue;
            /* The statement's own top operator counts the gathered rows. */
            progress->actual[id].rows += op->actual.rows - (op == lane->x->root) * lane->kept_rows;
            progress->actual[id].scanned += op->actual.scanned;
            progress->actual[id].key_filtered += op->actual.key_filtered;
            progress->actual[id].executed |= op->actual.executed;
        }
    }
    for (uint32_t i = 0, first = 0; i < all->pipeline.count; first = all->part_ends[i++]) {
        double read = 0;
        for (uint32_t k = first; k < all->part_ends[i]; k++)
            read += all->parts[k].done ? 1 : all->parts[k].lane ? 0.5 : 0;
        progress->ops[all->pipeline.scans[i]->plan->id].read_share =
            read / (all->part_ends[i] - first);
    }
}

/* Abandons a worker's unfinished morsel. This must run on the worker's core, because the scan may
 * have a request in progress there. */
static void leave_part(struct task *task, void *arg)
{
    struct exec_worker *lane = arg;
    exec_set_task(lane->x, task);
    op_rewind(lane->x->root);
}

static void close_lane(struct lanes *all, struct exec_worker *lane)
{
    struct task *task = all->top->x->env.task;
    if (lane->x) {
        if (lane->in_part)
            core_call(task, lane->core, TASK_TXN, leave_part, lane);
        exec_set_task(lane->x, task);
        parallel_close_instance(all, lane->index);
        add_actuals(all, lane);
        exec_close(lane->x);
    }
    mem_release(all->top->x->env.account, lane->charged_bytes);
    mem_charge_always(lane->account.parent, lane->charged_bytes);
    mem_release(lane->account.parent, lane->account.used_bytes);
    free(lane);
}

void parallel_close(struct op *op)
{
    struct lanes *all = op->lanes;
    if (!all)
        return;
    for (uint32_t i = 0; i < all->n_parts; i++)
        batch_list_clear(&all->parts[i].rows);
    for (uint32_t i = 0; i < all->n; i++)
        close_lane(all, all->lanes[i]);
    if (op->x->timing)
        add_build_time(all);
    for (uint32_t i = 0; i < all->pipeline.count; i++) {
        struct op *scan = all->pipeline.scans[i];
        scan->vt->rewind(scan);
        scan->actual.lanes = all->n;
    }
    free(all->parts);
    free(all->lanes);
    free(all);
    op->lanes = NULL;
}
