/* exec_limit.c: counts an execution's CPU time, and has its budget reviewed. */
#include "executor/exec_limit.h"

#include <stdatomic.h>

#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "executor/parallel.h"

/* Nearly every query has a budget, so only some of its checks read the clock. */
enum { BUDGET_CHECK_INTERVAL = 4 };
/* After a review, the execution runs at least this many times as long before the next one. */
enum { REVIEW_TIME_FACTOR = 4 };

static const char message[] = "canceling statement because its plan is slower than a known plan";

struct exec_limit {
    struct exec *owner; /* The statement's execution. */
    uint64_t cpu_ns;
    struct exec_budget budget;
    uint64_t check_count; /* Of the statement's own fiber. */
    _Atomic uint64_t used_ns;
    _Atomic bool is_exceeded, has_ended;
};

void exec_limit_set_budget(struct exec *x, struct exec_budget budget)
{
    x->limit = arena_new(&x->arena, struct exec_limit);
    x->limit->owner = x;
    x->limit->cpu_ns = budget.check_count ? EXEC_LIMIT_NEVER : budget.cpu_ns;
    x->limit->budget = budget;
}

static bool has_budget(const struct exec *x)
{
    return x->limit && x == x->limit->owner && !x->limit->has_ended;
}

void exec_limit_share_budget(struct exec *instance, const struct exec *gateway)
{
    if (has_budget(gateway))
        instance->limit = gateway->limit;
}

uint64_t exec_limit_used_ns(const struct exec *x)
{
    return has_budget(x) ? x->limit->used_ns : 0;
}

uint64_t exec_limit_left_ns(const struct exec *x)
{
    if (!has_budget(x) || x->limit->cpu_ns == EXEC_LIMIT_NEVER)
        return 0;
    return x->limit->used_ns < x->limit->cpu_ns ? x->limit->cpu_ns - x->limit->used_ns : 1;
}

void exec_limit_lift(struct exec *x)
{
    if (x->limit)
        x->limit->has_ended = true;
}

bool exec_limit_is_exceeded(const struct exec *x)
{
    return x->limit && x->limit->is_exceeded;
}

/* Returns the CPU time of the execution's own fiber since the last call. */
static uint64_t read_clock(struct exec *x)
{
    uint64_t before_ns = x->limit_clock.ns;
    return cpu_clock_read(&x->limit_clock, x->env.task, env_mono_ns(x->env.task->env)) - before_ns;
}

/* Adds the time of the fiber that runs `x`. An instance stands for those on the other nodes. */
static void count_time(struct exec *x)
{
    const struct exec *origin = x->env.lane_of ? x->env.lane_of->x : x;
    x->limit->used_ns += read_clock(x->env.lane_of ? x : x->limit->owner) *
                         fragment_instance_count(origin->instance);
}

static int stop(struct exec_limit *limit, struct err *err)
{
    limit->is_exceeded = true;
    return err_set(err, ERR_QUERY_CANCELED, "%s", message);
}

int exec_limit_forbid_restart(struct exec *x, struct err *err)
{
    if (exec_limit_is_exceeded(x))
        return stop(x->limit, err);
    exec_limit_lift(x);
    return 0;
}

static int review(struct exec *x, struct err *err)
{
    struct exec_limit *limit = x->limit;
    limit->used_ns += read_clock(x) + 1; /* A simulated clock may stand still. */
    uint64_t next_ns = limit->budget.review(x->env.task, limit->budget.ctx, limit->used_ns);
    if (next_ns == EXEC_LIMIT_STOP)
        return stop(limit, err);
    uint64_t least_ns = limit->used_ns + REVIEW_TIME_FACTOR * read_clock(x);
    limit->cpu_ns = next_ns > least_ns ? next_ns : least_ns;
    return task_check(x->env.task, err);
}

/* Several workers may have asked for the same review. */
static int review_for_workers(struct op *top, struct err *err)
{
    struct exec_limit *limit = top->x->limit;
    if (limit->is_exceeded)
        return stop(limit, err);
    return limit->has_ended || limit->used_ns < limit->cpu_ns ? 0 : review(limit->owner, err);
}

int exec_limit_check(struct exec *x, struct err *err)
{
    struct exec_limit *limit = x->limit;
    if (limit->has_ended)
        return 0;
    if (limit->is_exceeded)
        return stop(limit, err);
    if (!x->env.lane_of) {
        if (++limit->check_count == limit->budget.check_count)
            return review(limit->owner, err);
        if (limit->check_count % BUDGET_CHECK_INTERVAL)
            return 0;
    }
    count_time(x);
    if (limit->used_ns < limit->cpu_ns)
        return 0;
    if (!x->env.lane_of)
        return review(limit->owner, err);
    parallel_request_change(x->root, review_for_workers);
    return 0;
}

int exec_limit_raise_used(struct exec *x, uint64_t used_ns, struct err *err)
{
    if (!has_budget(x) || used_ns <= x->limit->used_ns)
        return 0;
    x->limit->used_ns = used_ns;
    return used_ns < x->limit->cpu_ns ? 0 : review(x, err);
}

void exec_limit_pause(struct exec *x)
{
    count_time(x);
}

int exec_limit_end(struct exec *x, int rc, struct err *err)
{
    struct exec_limit *limit = x->limit;
    if (x != limit->owner || limit->has_ended)
        return rc;
    /* Even if there are rows, a worker or a fragment with later rows may have been stopped. */
    return !rc && limit->is_exceeded ? err_set(err, ERR_QUERY_CANCELED, "%s", message) : rc;
}
