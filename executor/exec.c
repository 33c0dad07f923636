#include "executor/exec_int.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/env.h"
#include "base/runtime/stack.h"
#include "executor/batch_store.h"
#include "executor/birth_order.h"
#include "executor/exec_limit.h"
#include "executor/exec_timing.h"
#include "executor/parallel.h"
#include "executor/trigger_host.h"
#include "planner/plan/plan_unread.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_retry.h"
#include "storage/kv_write_many.h"

/* ---- plans ---- */

static int decode_schemas(struct exec_plan *p, struct err *err)
{
    p->n_schemas = p->head->schemas.n;
    p->schemas = arena_array(&p->arena, const struct kv_schema *, p->n_schemas + 1);
    for (uint32_t i = 0; i < p->n_schemas; i++) {
        const struct plan_bytes *b =
            plan_at(&p->plan, plan_list_get(&p->plan, p->head->schemas, i), struct plan_bytes);
        struct kv_schema *schema;
        int rc = kv_schema_decode(p->plan.data + b->at, b->len, &p->arena, &schema, err);
        if (rc)
            return rc;
        schema->unread_columns = plan_unread_decode(p->plan.data + b->at, b->len);
        p->schemas[i] = schema;
    }
    return 0;
}

int exec_plan_load(const struct plan *plan, struct exec_plan **out, struct err *err)
{
    int rc = plan_check(plan, err);
    if (rc)
        return rc;
    struct exec_plan *p = mem_zalloc(1, sizeof *p);
    arena_init(&p->arena, NULL);
    p->refs = 1;
    p->plan = *plan;
    uint8_t *data = arena_alloc(&p->arena, plan->size);
    compute_copy(data, plan->data, plan->size);
    p->plan.data = data;
    p->head = plan_head(&p->plan);
    p->n_ops = p->head->n_ops;
    rc = decode_schemas(p, err);
    if (rc) {
        exec_plan_unref(p);
        return rc;
    }
    *out = p;
    return 0;
}

struct exec_plan *exec_plan_ref(struct exec_plan *p)
{
    p->refs++;
    return p;
}

void exec_plan_unref(struct exec_plan *p)
{
    if (!p || --p->refs > 0)
        return;
    arena_done(&p->arena);
    free(p);
}

uint64_t exec_plan_memory(const struct exec_plan *p)
{
    return sizeof *p + p->arena.total_bytes;
}

const struct plan *exec_plan_bytes(const struct exec_plan *p)
{
    return &p->plan;
}

const struct kv_schema *const *exec_plan_schemas(const struct exec_plan *p, uint32_t *n)
{
    *n = p->n_schemas;
    return p->schemas;
}

/* ---- operators ---- */

void *op_alloc(struct exec *x, size_t bytes)
{
    return arena_zalloc(&x->arena, bytes);
}

struct spool *exec_spool(struct exec *x, uint32_t slot)
{
    if (slot >= x->n_spools)
        return NULL;
    if (!x->spools[slot])
        x->spools[slot] = op_alloc(x, sizeof *x->spools[slot]);
    return x->spools[slot];
}

struct op *op_original(const struct op *op)
{
    const struct op *top = op->x->env.lane_of;
    return top ? top->x->ops[op->plan->id] : NULL;
}

int op_new(struct exec *x, const struct plan_op *plan, size_t bytes, const struct op_vtable *vt,
           struct op **out, struct err *err)
{
    struct op *op = op_alloc(x, bytes);
    op->vt = vt;
    op->plan = plan;
    op->x = x;
    op->pure = true;
    op->stays = plan->by_birth.rows_max != 0;
    uint32_t n_children = plan->n_children;
    if (x->env.lane_of && plan->kind != PLAN_OP_APPEND) /* a lane has only what streams */
        n_children = n_children && plan != x->fed;
    for (uint32_t i = 0; i < n_children; i++) {
        int rc = op_create(x, plan->children[i], &op->child[i], err);
        if (rc)
            return rc;
        op->pure &= op->child[i]->pure;
        op->in_turn |= op->child[i]->in_turn;
    }
    const struct op *original = op_original(op);
    if (original) { /* Each parallel worker gets the whole budget. */
        op->is_metered = original->is_metered;
        op->rows_left = original->rows_left;
    }
    x->ops[plan->id] = op;
    *out = op;
    return 0;
}

struct create_args {
    struct exec *x;
    plan_off at;
    struct op **out;
    struct err *err;
};

static int create_here(void *arg)
{
    struct create_args *a = arg;
    const struct plan_op *op = plan_at(&a->x->plan->plan, a->at, struct plan_op);
    switch ((enum plan_op_kind)op->kind) {
#define PLAN_OP(name, struct_name)                                                                 \
    case PLAN_OP_##name:                                                                           \
        return op_##struct_name(a->x, (const struct struct_name *)(const void *)op, a->out, a->err);
#include "planner/plan/plan_op.def"
#undef PLAN_OP
    case PLAN_OP_COUNT:
        break;
    }
    return err_set(a->err, ERR_INTERNAL_ERROR, "unknown operator %u", op->kind);
}

int op_create(struct exec *x, plan_off at, struct op **out, struct err *err)
{
    struct create_args args = {x, at, out, err};
    return stack_call(create_here, &args, err);
}

static void keep_retry_error(struct exec *x, const struct err *err)
{
    if (x->env.txn && !x->retry_error && (x->retry = kv_txn_retry(x->env.txn)) != KV_RETRY_NONE)
        x->retry_error = arena_memdup(&x->arena, err, sizeof *err);
}

/* An expression defers the error of a subquery while it finishes the earlier rows. */
static int call_subplan(struct task *task, void *exec, uint32_t index, const struct vec *args,
                        uint32_t n_args, const uint16_t *sel, uint32_t n, struct vec *out,
                        struct arena *arena, uint32_t *failed, struct err *err)
{
    int rc = exec_subplan_call(task, exec, index, args, n_args, sel, n, out, arena, failed, err);
    if (rc)
        keep_retry_error(exec, err);
    return rc;
}

void op_fail_later(struct op *op, const struct err *err)
{
    if (!op->stop)
        op->stop = op_alloc(op->x, sizeof *op->stop);
    *op->stop = *err;
    op->failed = true;
    keep_retry_error(op->x, err);
}

/* At most rows_max of a batch; the rest stays pending. */
static struct batch *take_rows(struct op *op, struct batch *b, uint32_t rows_max)
{
    uint32_t live = batch_count(b);
    if (live <= rows_max) {
        op->pending = NULL;
        return b;
    }
    /* The rest is not copied: a cursor may ask for a thousand rows one by one. */
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    struct batch *first = batch_slice(op->x, b, 0, rows_max);
    if (!b->sel) {
        uint16_t *all = arena_alloc(b->arena, live * sizeof *all);
        for (uint32_t i = 0; i < live; i++)
            all[i] = (uint16_t)i;
        b->sel = all;
    }
    b->sel += rows_max;
    b->n_sel = live - rows_max;
    op->pending = b;
    return first;
}

enum { RELEASE_DEPTH_MAX = 64 };

static void release_tree(struct op *op, uint32_t depth)
{
    switch (op->plan->kind) {
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_LOOKUP_JOIN:
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_DISTINCT:
    case PLAN_OP_SORT:
    case PLAN_OP_SETOP:
    case PLAN_OP_WINDOW:
    case PLAN_OP_FILTER:
    case PLAN_OP_PROJECT:
    case PLAN_OP_APPEND:
    case PLAN_OP_LIMIT:
        break;
    default: /* It may write, serve other readers, or keep rows for its next run. */
        return;
    }
    parallel_close(op);
    if (op->vt->rewind)
        op->vt->rewind(op);
    op->ended = true;
    /* An input has not ended if a LIMIT stopped it, or if parallel workers ran it. */
    for (int i = 0; i < 2 && depth < RELEASE_DEPTH_MAX; i++)
        if (op->child[i] && !op->child[i]->ended)
            release_tree(op->child[i], depth + 1);
}

/* Frees the rows and tables of an operator that has ended, and of the inputs that only it reads.
 * They would otherwise make the statement's later operators spill or fail. */
static void release_ended(struct op *op)
{
    const struct exec_env *env = &op->x->env;
    if (env->account && !env->lane_of &&
        env->account->used_bytes >= (uint64_t)OPTIMIZATION(release_operators_bytes))
        release_tree(op, 0);
}

static int run_operator(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    uint16_t kind = op->plan->kind;
    bool is_join =
        kind == PLAN_OP_HASH_JOIN || kind == PLAN_OP_NESTED_JOIN || kind == PLAN_OP_SETOP;

    op->x->write_order.join_depth += is_join;
    int rc = op->plan->by_birth.rows_max ? birth_order_next(op, rows_max, out, err)
                                         : op->vt->next(op, rows_max, out, err);
    op->x->write_order.join_depth -= is_join;
    return rc;
}

struct pull_args {
    struct op *op;
    uint32_t rows_max;
    struct batch **out;
    struct err *err;
};

static int pull_here(void *arg)
{
    struct pull_args *a = arg;
    struct op *op = a->op;
    uint32_t rows_max = a->rows_max;
    struct batch **out = a->out;
    struct err *err = a->err;
    if (!op->pending && op->read_ahead) {
        op->pending = op->read_ahead;
        op->read_ahead = NULL;
    }
    if (op->pending) {
        *out = take_rows(op, op->pending, rows_max);
        return 0;
    }
    for (;;) {
        *out = NULL;
        if (op->failed) {
            op->failed = false;
            op->ended = true;
            *err = *op->stop;
            return err->code;
        }
        if (op->ended)
            return 0;
        struct batch *b = NULL;
        int rc = op->drained && !op->lanes_tried ? parallel_try(op, err) : 0;
        if (!rc)
            rc = op->lanes ? parallel_next(op, &b, err) : run_operator(op, rows_max, &b, err);
        if (rc) {
            batch_destroy(b);
            op->ended = true;
            return rc;
        }
        if (!b) {
            if (!op->failed) {
                op->ended = true;
                release_ended(op);
            }
            continue;
        }
        if (batch_count(b) == 0) {
            batch_destroy(b);
            compute_tick(10);
            rc = task_check(op->x->env.task, err);
            if (rc)
                return rc;
            continue;
        }
        *out = take_rows(op, b, rows_max);
        return 0;
    }
}

/* Operators pull from operators as deep as the statement nests. */
static int pull(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct pull_args args = {op, rows_max, out, err};
    return stack_call(pull_here, &args, err);
}

/* A breaker takes in its rows within its first call: all of it, or, when the rows of another child
 * pass by afterwards, until that child is first asked. */
static void note_build(struct op *op, uint64_t now, uint64_t cpu)
{
    const struct op *passing = op->child[0];
    uint16_t kind = op->plan->kind;
    if (!cost_is_breaker(kind, 0) && !cost_is_breaker(kind, 1))
        return;
    if (op->actual.build_ns && !op->actual.loops) /* parallel.c has timed the build. */
        return;
    if (!cost_is_breaker(kind, 0) && passing && passing->started) {
        now = passing->began_ns;
        cpu = passing->began_cpu_ns;
    }
    op->actual.build_ns += now - op->began_ns;
    op->actual.build_cpu_ns += cpu - op->began_cpu_ns;
}

static void note_time(struct op *op, uint64_t start, uint64_t start_cpu, bool first)
{
    const struct task *task = op->x->env.task;
    uint64_t now = env_mono_ns(task->env), cpu = cpu_clock_read(&op->x->cpu, task, now);
    op->actual.time_ns += now - start;
    op->actual.cpu_ns += cpu - start_cpu;
    if (first && op->plan->kind != PLAN_OP_WITH)
        note_build(op, now, cpu);
}

/* Returns the most rows that the next batch may have. Wide rows come in shorter batches, because
 * the consumer takes in a whole batch before it can spill. */
static uint64_t limit_batch_rows(const struct op *op)
{
    enum { WIDE_ROW_BYTES = 1024, BATCHES_IN_LIMIT = 8 };
    uint64_t rows = (uint64_t)OPTIMIZATION(first_batch_rows) + op->actual.batches;
    if (op->plan->work.width < WIDE_ROW_BYTES)
        return rows;
    const struct exec_env *env = &op->x->env;
    const struct mem_account *account = env->lane_of ? env->lane_of->x->env.account : env->account;
    if (!account || !account->limit_bytes)
        return rows;
    double fitting = (double)account->limit_bytes / BATCHES_IN_LIMIT / (double)op->plan->work.width;
    /* Cutting a batch copies its rows, which is not worth the memory if even one is too long. */
    return fitting >= 1 && fitting < (double)rows ? (uint64_t)fitting : rows;
}

/* Fails if a metered operator has no rows left. Whoever set the meter catches the error. */
static int check_meter(struct op *op, struct err *err)
{
    if (op->rows_left > 0)
        return 0;

    op->is_over_budget = true;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a plan on trial has exceeded its budget");
}

int op_next(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct exec *x = op->x;
    bool timing = x->timing || op->started, first = timing && !op->started;
    uint64_t start = timing ? env_mono_ns(x->env.task->env) : 0,
             start_cpu = timing ? cpu_clock_read(&x->cpu, x->env.task, start) : 0;
    if (first) {
        op->started = true;
        op->began_ns = start;
        op->began_cpu_ns = start_cpu;
    }
    compute_tick(10);
    *out = NULL;
    int rc = task_check(x->env.task, err); /* cancelled, or out of time */
    if (!rc && x->limit)
        rc = exec_limit_check(x, err);
    if (!rc && op->is_metered)
        rc = check_meter(op, err);
    if (rc)
        return rc;
    uint64_t batch_rows = limit_batch_rows(op);
    /* The batches of a COPY into a partitioned table decide the order of its AFTER triggers. */
    bool is_routed_copy = x->env.source && x->root->plan->kind != PLAN_OP_INSERT;
    if (batch_rows < rows_max && !x->asked.is_running && !is_routed_copy)
        rows_max = (uint32_t)batch_rows;
    rc = pull(op, rows_max, out, err);
    op->actual.executed = true;
    op->actual.batches++;
    op->has_returned_all = !rc && !*out;
    if (*out) {
        op->actual.rows += batch_count(*out);
        op->rows_left -= op->is_metered ? (int32_t)batch_count(*out) : 0;
        /* An estimate: it looks at the clock now and then. */
        int over = compute_check(batch_count(*out) / 20, err);
        if (over) {
            batch_destroy(*out);
            *out = NULL;
            return over;
        }
    }
    if (timing)
        note_time(op, start, start_cpu, first);
    if (rc == 0 && mem_is_over(x->env.account)) {
        batch_destroy(*out);
        *out = NULL;
        return exec_no_memory(x, "a query", err);
    }
    return rc;
}

static void drop_batches(struct op *op)
{
    batch_destroy(op->pending);
    batch_destroy(op->read_ahead);
    op->pending = op->read_ahead = NULL;
    op->has_read_ahead = false;
}

static void reset_tree(struct op *op, bool counts_loop)
{
    drop_batches(op);
    parallel_close(op);
    op->ended = op->failed = op->started = op->lanes_tried = false;
    op->actual.loops += counts_loop && op->actual.executed; /* exec_actuals adds the first run. */
    op->has_returned_all &= !counts_loop;
    if (op->owns_values)
        exec_outdate_values(op);
    if (op->vt->rewind)
        op->vt->rewind(op);
    for (int i = 0; i < 2; i++)
        if (op->child[i] && !(i == 0 && op->keeps_first))
            reset_tree(op->child[i], counts_loop);
}

void op_rewind(struct op *op)
{
    reset_tree(op, true);
}

void op_release(struct op *op)
{
    reset_tree(op, false);
}

void op_close(struct op *op)
{
    if (!op)
        return;
    drop_batches(op);
    parallel_close(op);
    if (op->vt->close)
        op->vt->close(op);
    op_close(op->child[0]);
    op_close(op->child[1]);
}

/* ---- executions ---- */

static int build(struct exec *x, struct err *err)
{
    const struct exec_plan *p = x->plan;
    x->n_ops = p->n_ops;
    x->ops = op_alloc(x, sizeof *x->ops * (p->n_ops + 1));
    x->n_outer = p->head->n_outer;
    x->outer = op_alloc(x, sizeof *x->outer * (x->n_outer + 1));
    for (uint32_t i = 0; i < x->n_outer; i++)
        x->outer[i] = (struct datum){.null = true, .dec_scale = -1};
    x->n_spools = p->head->n_ctes;
    x->spools = op_alloc(x, sizeof *x->spools * (x->n_spools + 1));
    x->subplans = op_alloc(x, sizeof *x->subplans * (p->head->subplans.n + 1));
    for (uint32_t i = 0; i < p->head->subplans.n; i++)
        x->subplans[i].plan =
            plan_at(&p->plan, plan_list_get(&p->plan, p->head->subplans, i), struct plan_subplan);
    x->limit = x->env.lane_of ? x->env.lane_of->x->limit : NULL;
    if (x->env.lane_of)
        return op_create(x, (plan_off)((const uint8_t *)x->env.lane_of->plan - p->plan.data),
                         &x->root, err);
    if (x->env.fragment >= p->head->fragments.n)
        return err_set(err, ERR_INTERNAL_ERROR, "the plan has no fragment %u", x->env.fragment);
    const struct plan_fragment *f =
        plan_at(&p->plan, plan_list_get(&p->plan, p->head->fragments, x->env.fragment),
                struct plan_fragment);
    return op_create(x, f->root, &x->root, err);
}

static struct exec *create_exec(struct exec_plan *plan, const struct exec_env *env)
{
    struct arena first;
    arena_init(&first, env->account);
    struct exec *x = arena_new(&first, struct exec);
    x->arena = first;
    x->env = *env;
    x->plan = exec_plan_ref(plan);
    x->recorded =
        env->log && (env->timing || cost_log_wants(env->log, (double)x->plan->head->cost_est));
    x->timing = env->timing || x->recorded;
    if (env->read)
        x->read = *env->read;
    x->expr_env = (struct expr_env){.host = env->host,
                                    .env = env->host ? &env->host->env : env->types,
                                    .params = env->params,
                                    .n_params = env->n_params,
                                    .subplan = call_subplan,
                                    .subplan_ctx = x};
    return x;
}

struct exec *exec_open_context(struct exec_plan *plan, const struct exec *like)
{
    struct exec_env env = like->env;
    env.read = &like->read;
    env.params = NULL;
    env.n_params = 0;
    env.log = NULL;
    return create_exec(plan, &env);
}

int exec_open(struct exec_plan *plan, const struct exec_env *env, struct exec **out,
              struct err *err)
{
    struct exec *x = create_exec(plan, env);
    if (env->before && !env->lane_of)
        x->affected = x->source_affected = env->before->source_affected;
    bool computes = compute_open(env->task);
    int rc = build(x, err);
    compute_close(env->task, computes);
    if (rc) {
        exec_close(x);
        return rc;
    }
    *out = x;
    return 0;
}

/* The scans and writes for the rows before a deferred error have made the transaction forget that
 * the error calls for a retry. Returning those rows could also make the retry impossible. */
static int next_or_retry(struct exec *x, uint32_t rows_max, struct batch **out, struct err *err)
{
    int rc = op_next(x->root, rows_max, out, err);
    if (!x->retry_error || (rc && rc != x->retry_error->code))
        return rc;
    if (!rc)
        batch_destroy(*out);
    *out = NULL;
    kv_txn_restore_retry(x->env.txn, x->retry);
    *err = *x->retry_error;
    return err->code;
}

/* Pulls from the root. A deferred snapshot is acquired by the first scan, or else before the first
 * rows are returned, because other statements may run before the next call. */
static int pull_root(struct exec *x, uint32_t rows_max, struct batch **out, struct err *err)
{
    if (!x->defers_snapshot)
        return next_or_retry(x, rows_max, out, err);
    x->defers_snapshot = false;
    kv_snapshot_defer(x->env.txn, &x->read);
    int rc = next_or_retry(x, rows_max, out, err);
    if (!rc && (rc = kv_snapshot_acquire(x->env.task, x->env.txn, err))) {
        batch_destroy(*out);
        *out = NULL;
    }
    if (rc)
        kv_snapshot_abandon(x->env.txn);
    return rc;
}

static bool is_caused_by_data(int rc)
{
    return rc == ERR_CARDINALITY_VIOLATION || !strncmp(err_sqlstate(rc), "22", 2);
}

/* Rows from a lease that has ended may be inconsistent, and may also have caused the error `rc`. */
static int confirm_snapshot(struct exec *x, int rc, struct batch **out, struct err *err)
{
    if (x->env.lane_of || (rc && !is_caused_by_data(rc)))
        return rc;
    int lost = kv_snapshot_confirm(x->env.txn, &x->read, err);
    if (lost && !rc) {
        batch_destroy(*out);
        *out = NULL;
    }
    return lost ? lost : rc;
}

int exec_next(struct exec *x, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct task *task = x->env.task;
    bool computes = compute_open(task);
    if (!x->root->actual.executed) /* who begins with a few rows may stop there */
        x->root->drained = rows_max >= BATCH_ROWS && (x->plan->head->flags & PLAN_READ_ONLY);
    /* Statements that a referential action's triggers and functions run have their own queues. */
    struct trigger_host *host = x->env.lane_of ? NULL : x->env.triggers;
    struct after_queue *action_queue = host ? host->action_queue : NULL;
    if (action_queue)
        host->action_queue = NULL;
    int64_t announced_rows = kv_announced_rows(x->env.txn);
    int rc = pull_root(x, rows_max > BATCH_ROWS ? BATCH_ROWS : rows_max, out, err);
    rc = confirm_snapshot(x, rc, out, err);
    if (!rc && !*out && x->finish_writers)
        rc = x->finish_writers(x, err);
    if (!rc)
        kv_withdraw_announcements(task, x->env.txn, announced_rows);
    if (action_queue)
        host->action_queue = action_queue;
    if (!rc && (rc = compute_check(0, err))) {
        batch_destroy(*out);
        *out = NULL;
    }
    compute_close(task, computes);
    bool has_result = !rc;
    if (x->limit && (rc = exec_limit_end(x, rc, err)) && has_result) {
        batch_destroy(*out);
        *out = NULL;
    }
    return rc;
}

uint64_t exec_affected(const struct exec *x)
{
    return x->affected;
}

const struct plan_actual *exec_actuals(struct exec *x)
{
    if (!x->actuals)
        x->actuals = op_alloc(x, sizeof *x->actuals * (x->n_ops + 1));
    for (uint32_t i = 0; i < x->n_ops; i++) {
        if (x->ops[i]) {
            x->actuals[i] = x->ops[i]->actual;
            x->actuals[i].loops++;
        } else if (x->remote_actuals) {
            x->actuals[i] = x->remote_actuals[i];
            x->actuals[i].elsewhere = true;
        }
    }
    return x->actuals;
}

void exec_measure_total(struct exec *x)
{
    x->timing |= x->env.remote != NULL;
    /* op_next continues to time an operator that is marked as started. */
    x->root->started = !x->timing;
}

void exec_set_task(struct exec *x, struct task *task)
{
    x->env.task = task;
}

void exec_stop(struct exec *x)
{
    if (x->is_stopped)
        return;
    x->is_stopped = true;
    struct task *task = x->env.task;
    bool computes = compute_open(task); /* much may have to be freed */
    op_close(x->root);                  /* a scan that was stopped counts its rows now */
    if (x->recorded && x->root && x->root->actual.executed)
        cost_log_add(x->env.log, &x->plan->plan, exec_actuals(x),
                     (int64_t)(env_wall_us(x->env.task->env) - ACTUAL_EPOCH_US));
    if (x->close_writers)
        x->close_writers(x);
    for (uint32_t i = 0; x->subplans && i < x->plan->head->subplans.n; i++) {
        op_close(x->subplans[i].root);
        memo_close(x->subplans[i].memo);
        in_set_close(x->subplans[i].set);
    }
    for (uint32_t i = 0; i < x->n_spools; i++)
        if (x->spools && x->spools[i])
            batch_store_destroy(task, x->spools[i]->store);
    for (struct program *p = x->programs; p; p = p->next)
        expr_exec_destroy(p->exec);
    compute_close(task, computes);
}

void exec_close(struct exec *x)
{
    if (!x)
        return;
    exec_stop(x);
    exec_plan_unref(x->plan);
    struct arena last = x->arena;
    arena_done(&last);
}
