/* memory_watch.c: shrinks caches and starts the last defense when the node is short of memory. */
#include "server/node/memory_watch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/periodic.h"
#include "server/node/memory_defense.h"
#include "server/query/plan/cache_shrink.h"
#include "storage/lsm/lsm_cache_size.h"
#include "storage/tablet/store_lsm.h"

#define MS UINT64_C(1000000)

enum { CACHE_PERCENT_MIN = 12 };

struct memory_watch {
    struct sql_node *node;
    struct task *task;
    struct budget_alarm alarm;
    struct core_msg alarm_msg;
    bool is_armed; /* The alarm is set, or its message has not arrived yet. */
    uint32_t cache_percent;
    struct memory_defense defense;
    uint64_t withheld_bytes; /* The part of the statements' pool that other accounts use. */
};

/* ---- caches and statements ---- */

static void shrink_core_caches(struct task *task, void *arg)
{
    plan_cache_shrink(sql_core_of(task->core)->plans);
    stat_cache_shrink(sql_core_of(task->core)->stats);
}

/* The block cache halves under pressure, and grows back in steps. */
static void size_caches(struct task *task, struct memory_watch *watch)
{
    bool is_short = mem_budget_pressure() != MEM_PRESSURE_NONE;
    uint32_t percent =
        is_short ? watch->cache_percent / 2 : watch->cache_percent + CACHE_PERCENT_MIN;
    percent = percent < CACHE_PERCENT_MIN ? CACHE_PERCENT_MIN : percent;
    percent = percent > 100 ? 100 : percent;
    if (is_short || percent != watch->cache_percent)
        lsm_cache_size_set(store_lsm_node(watch->node->store), percent);
    watch->cache_percent = percent;
    /* The last defense must not wait for busy cores more often than it has to. */
    struct runtime *runtime = task->core->runtime;
    if (is_short && mem_budget_pressure() < MEM_PRESSURE_CANCEL)
        for (uint32_t i = 0; i < runtime->core_count; i++)
            core_call(task, runtime->cores[i], TASK_CONSENSUS, shrink_core_caches, NULL);
}

/* Counts the memory that other accounts have taken from statements as used in their pool. The
 * statements then wait and spill by the rules of admit_queue.h. They keep a third of the pool. */
static void size_statement_pool(struct memory_watch *watch)
{
    struct mem_pool *pool = &watch->node->memory;
    uint64_t wanted = pool->limit_bytes, room = mem_budget_threshold(MEM_PRESSURE_SHRINK);
    uint64_t most = pool->limit_bytes / 3 * 2;
    for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++)
        if (account != BUDGET_STATEMENTS && account != BUDGET_BLOCK_CACHE)
            wanted += mem_budget_used(account);
    uint64_t withheld = wanted > room ? wanted - room : 0;
    withheld = withheld < most ? withheld : most;
    atomic_fetch_add(&pool->used_bytes, withheld - watch->withheld_bytes);
    watch->withheld_bytes = withheld;
}

/* ---- the fiber ---- */

static void wake_watch(struct core *core, struct core_msg *msg)
{
    struct memory_watch *watch = container_of(msg, struct memory_watch, alarm_msg);
    watch->is_armed = false;
    task_wake(watch->task);
}

static void ring(struct budget_alarm *alarm)
{
    struct memory_watch *watch = container_of(alarm, struct memory_watch, alarm);
    core_post(watch->task->core, &watch->alarm_msg, wake_watch);
}

static uint64_t period_ns(const struct memory_watch *watch)
{
    if (mem_budget_pressure() >= MEM_PRESSURE_CANCEL)
        return 5 * MS;
    return mem_budget_pressure() || watch->withheld_bytes ? 100 * MS : 1000 * MS;
}

static void run_watch(struct task *task, void *arg)
{
    struct memory_watch *watch = arg;
    do {
        mem_budget_measure(0);
        size_caches(task, watch);
        size_statement_pool(watch);
        memory_defense_run(task, &watch->defense);
        if (!watch->is_armed)
            mem_budget_set_alarm(&watch->alarm);
        watch->is_armed = true;
    } while (task_park(task, periodic_next(task->env, period_ns(watch))) != PARK_CANCELED);
    if (!mem_budget_set_alarm(NULL))
        while (watch->is_armed)
            task_park_always(task);
}

struct memory_watch *memory_watch_start(struct task *task, struct sql_node *node)
{
    if (!mem_budget_limit())
        return NULL;
    struct memory_watch *watch = mem_alloc(sizeof *watch);
    *watch = (struct memory_watch){.node = node, .alarm.ring = ring, .cache_percent = 100};
    watch->task = task_spawn_joinable(task->core, TASK_CONSENSUS, "memory_watch", run_watch, watch);
    return watch;
}

void memory_watch_stop(struct task *task, struct memory_watch *watch)
{
    if (!watch)
        return;
    task_shut_down(task, watch->task);
    free(watch);
}
