/* cost_training.c: samples the recorded pipelines of all cores, and fits on a worker thread. */
#include "server/query/learn/cost_training.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/os/cpu_clock.h"
#include "executor/remote.h"
#include "planner/learn/cost_fit.h"

enum { EXAMPLES_MAX = 1024 };

struct training {
    struct sql_node *node;
    struct cost_scales scales;
    struct network_waits waits;
    struct live_times live;
    bool is_improved;
    uint32_t offered_count, count;
    struct cost_example examples[EXAMPLES_MAX];
};

/* Keeps a uniform sample by reservoir sampling. */
static void offer(void *arg, uint64_t shape, const char *operators, uint64_t seen,
                  const struct cost_actual *row)
{
    struct training *t = arg;
    cost_fit_add_live(&t->live, row, &t->scales);
    if (!cost_example_counts(&row->example))
        return;
    /* An exchange also waits for the work of other nodes, and a write for its replication. */
    const float *amounts = row->example.amounts;
    if (amounts[COST_FRAGMENT] + amounts[COST_WRITE] + amounts[COST_LOCK] == 0)
        cost_fit_add_wait(&t->waits, row->predicted.network, row->measured.network);
    t->offered_count++;
    uint64_t at =
        t->count < EXAMPLES_MAX ? t->count++ : hash_u64(t->offered_count, 0) % t->offered_count;
    if (at < EXAMPLES_MAX)
        t->examples[at] = row->example;
}

static void sample_core(struct task *task, void *arg)
{
    struct training *t = arg;
    struct exec_remote *remote = t->node->remote;
    cost_log_each(sql_core_of(task->core)->pipelines, offer, t);
    if (remote)
        cost_log_each(exec_remote_log(remote, task), offer, t);
}

static void fit(struct task *task, void *arg)
{
    struct training *t = arg;
    t->is_improved = cost_fit_improve(t->examples, t->count, &t->scales);
    t->is_improved |= cost_fit_improve_network(&t->waits, &t->scales);
    t->is_improved |= cost_fit_improve_live(&t->live, &t->scales);
}

void cost_training_run(struct task *task, struct sql_node *node, struct learned_store *store)
{
    if (!env_thread_cpu_ns(node->env))
        return;
    struct training *t = mem_zalloc(1, sizeof *t);
    t->node = node;
    cost_fit_load(store, &t->scales);
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_BACKGROUND, sample_core, t);
    job_run(task, fit, t);
    if (t->is_improved) {
        cost_fit_adopt(store, &(struct fitted_model){t->scales, t->count}, env_wall_us(node->env));
        log_event(node->log, LOG_INFO, "cost_model_fitted", LOG_U64("pipelines", t->count),
                  LOG_U64("network_percent", (uint64_t)(100 * t->scales.network)),
                  LOG_U64("disk_percent", (uint64_t)(100 * t->scales.live[LIVE_DISK_READ])),
                  LOG_U64("spill_percent", (uint64_t)(100 * t->scales.live[LIVE_SPILLED_BYTE])),
                  LOG_U64("receive_percent", (uint64_t)(100 * t->scales.live[LIVE_RECEIVED_BYTE])));
    }
    free(t);
}
