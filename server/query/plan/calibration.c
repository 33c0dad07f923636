/* calibration.c: the benchmark loops that calibrate the planner's cost constants, and when they
 * run. */
#include "server/query/plan/calibration.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/cpu_clock.h"
#include "planner/cost/machine_codec.h"
#include "server/query/plan/cost_models.h"

enum {
    WORDS = 4 << 20, /* Large enough not to fit in a core's private caches. */
    NEAR_WORDS = 4096,
    ROUNDS = 15,
    IDLE_SECONDS = 30,
    /* A node is idle if its cores average less busy time than this per second. */
    IDLE_BUSY_NS = 20000000,
};

#define CHANGE_LEAST 1.5

/* The benchmark loops. Each returns a result, so that the compiler cannot remove its work. */

/* Measures tight loops by filtering a column of values. */
static uint32_t select_values(const uint32_t *words)
{
    uint16_t sel[NEAR_WORDS] = {0};
    uint32_t sum = 0;
    for (uint32_t pass = 0; pass < 1000; pass++) {
        uint32_t n = 0;
        for (uint32_t i = 0; i < NEAR_WORDS; i++) {
            sel[n] = (uint16_t)i;
            n += words[i] > pass << 22;
        }
        sum += n + sel[n / 2];
    }
    return sum;
}

/* Measures unpredictable branches with insertion sorts of short runs. */
static uint32_t sort_values(const uint32_t *words)
{
    enum { RUN = 16 };
    uint32_t sum = 0;
    for (const uint32_t *from = words; from < words + WORDS / 16; from += RUN) {
        uint32_t run[RUN];
        for (uint32_t i = 0; i < RUN; i++) {
            uint32_t at = i;
            for (; at && run[at - 1] > from[i]; at--)
                run[at] = run[at - 1];
            run[at] = from[i];
        }
        sum += run[RUN / 2];
    }
    return sum;
}

/* Measures memory latency by imitating probes of a large hash table that follow two links each. */
static uint32_t probe_values(const uint32_t *words)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < WORDS / 8; i++)
        sum += words[words[words[i] % WORDS] % WORDS];
    return sum;
}

/* Each loop with its running time on the reference machine of cost.def. The `calibrated` log event
 * reports the same times for this machine. */
static const struct {
    uint32_t (*run)(const uint32_t *words);
    double us;
} loops[PLAN_RESOURCES] = {[PLAN_LOOPS] = {select_values, 1900},
                           [PLAN_BRANCHES] = {sort_values, 2700},
                           [PLAN_MEMORY] = {probe_values, 4800}};

struct timing {
    const struct env *env;
    uint64_t ns[PLAN_RESOURCES]; /* The shortest time of all rounds, for each loop. */
    volatile uint32_t found;
};

static void time_loops(struct task *task, void *arg)
{
    struct timing *t = arg;
    uint32_t *words = mem_alloc(WORDS * sizeof *words);
    uint64_t state = 1;
    for (uint32_t i = 0; i < WORDS; i++) {
        state = state * UINT64_C(6364136223846793005) + 1;
        words[i] = (uint32_t)(state >> 32);
    }
    for (int i = 0; i < PLAN_RESOURCES; i++) {
        for (int round = 0; round < ROUNDS; round++) {
            uint64_t start = env_thread_cpu_ns(t->env);
            t->found = loops[i].run(words);
            uint64_t ns = env_thread_cpu_ns(t->env) - start;
            t->ns[i] = round && t->ns[i] < ns ? t->ns[i] : ns;
        }
    }
    free(words);
}

/* ---- running a calibration ---- */

int calibration_run(struct task *task, struct sql_node *node, struct err *err)
{
    struct timing t = {.env = node->env};
    if (!env_thread_cpu_ns(node->env))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "a simulated machine is not calibrated");
    job_run(task, time_loops, &t);
    if (task_check(task, err))
        return err->code;
    struct plan_machine machine = cost_models_machine(task, node);
    for (int i = 0; i < PLAN_RESOURCES; i++) {
        double factor = (double)t.ns[i] / 1e3 / loops[i].us;
        factor = fmin(fmax(factor, 1.0 / MACHINE_FACTOR_MAX), MACHINE_FACTOR_MAX);
        if (fabs(log(factor / (1 + (double)machine.slower[i]))) >= log(CHANGE_LEAST))
            machine.slower[i] = (float)(factor - 1);
    }
    int rc = cost_models_set_machine(task, node, &machine, err);
    if (!rc)
        log_event(node->log, LOG_INFO, "calibrated", LOG_U64("loops_us", t.ns[PLAN_LOOPS] / 1000),
                  LOG_U64("branches_us", t.ns[PLAN_BRANCHES] / 1000),
                  LOG_U64("memory_us", t.ns[PLAN_MEMORY] / 1000));
    return rc;
}

static void add_busy_time(struct task *task, void *sum)
{
    *(uint64_t *)sum += task->core->stats.busy_ns;
}

void calibration_tick(struct task *task, struct sql_node *node, struct idle_watch *watch)
{
    uint32_t n_cores = node->runtime->core_count;
    uint64_t busy_ns = 0;
    struct err err;
    if (watch->is_done || !env_thread_cpu_ns(node->env))
        return;
    for (uint32_t i = 0; i < n_cores; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, add_busy_time, &busy_ns);
    bool was_idle = busy_ns - watch->busy_ns < (uint64_t)IDLE_BUSY_NS * n_cores;
    watch->busy_ns = busy_ns;
    watch->idle_seconds = was_idle ? watch->idle_seconds + 1 : 0;
    watch->is_done = watch->idle_seconds == IDLE_SECONDS;
    if (watch->is_done && calibration_run(task, node, &err))
        log_event(node->log, LOG_INFO, "not_calibrated", LOG_ERR(&err));
}
