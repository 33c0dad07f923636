/* memory_watch.c: shrinks caches and starts the last defense when the node is short of memory. */
#include "server/node/memory_watch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/os/mem_trim.h"
#include "base/runtime/periodic.h"
#include "server/node/memory_defense.h"
#include "server/query/plan/cache_shrink.h"
#include "server/statement/statement.h"
#include "storage/lsm/lsm_cache_size.h"
#include "storage/tablet/store_lsm.h"

#define MS UINT64_C(1000000)

enum { CACHE_PERCENT_MIN = 12, LIMIT_PERIOD_MS = 500 };

struct memory_watch {
    struct sql_node *node;
    struct task *task;
    struct budget_alarm alarm;
    struct core_msg alarm_msg;
    bool is_armed; /* The alarm is set, or its message has not arrived yet. */
    mono_ns limit_due_at;
    uint64_t first_cache_bytes; /* The size of the block cache under the first limit. */
    uint32_t cache_percent;     /* Of its size under the current limit. */
    struct memory_defense defense;
    uint64_t withheld_bytes; /* The part of the statements' pool that other accounts use. */
};

/* ---- the limit ---- */

uint64_t memory_watch_read_limit(struct env *env, const struct session_settings *settings)
{
    struct env_memory memory;
    env_memory(env, &memory);

    uint64_t wanted = (uint64_t)settings->s.process_mem_limit * 1024;
    return wanted && wanted < memory.system_total_bytes ? wanted : memory.system_total_bytes;
}

static void resize_core(struct task *task, void *node)
{
    struct sql_core *core = sql_core_of(task->core);
    core->account.limit_bytes = core->account.pool->limit_bytes;
    plan_cache_resize(core->plans, node);
    stat_cache_resize(core->stats, node);
}

static void resize_block_cache(const struct memory_watch *watch)
{
    uint64_t percent =
        watch->cache_percent * session_cache_limit(watch->node) / watch->first_cache_bytes;
    lsm_cache_size_set(store_lsm_node(watch->node->store), percent ? (uint32_t)percent : 1);
}

/* The shares and thresholds of mem_budget.h follow the limit by themselves. */
static void follow_limit(struct task *task, struct memory_watch *watch)
{
    mono_ns now = env_mono_ns(task->env);
    if (now < watch->limit_due_at)
        return;
    watch->limit_due_at = now + (LIMIT_PERIOD_MS * MS);

    struct sql_node *node = watch->node;
    uint64_t limit = memory_watch_read_limit(node->env, node->defaults);
    if (limit == mem_budget_limit())
        return;

    mem_trim_set_limit(limit);
    node->memory.limit_bytes = session_pool_limit(node);
    resize_block_cache(watch);
    lsm_memtable_budget_set(store_lsm_node(node->store), session_memtable_limit(node));

    struct runtime *runtime = task->core->runtime;
    for (uint32_t i = 0; i < runtime->core_count; i++)
        core_call(task, runtime->cores[i], TASK_CONSENSUS, resize_core, node);
}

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
    bool has_changed = percent != watch->cache_percent;
    watch->cache_percent = percent;
    if (is_short || has_changed)
        resize_block_cache(watch);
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
        follow_limit(task, watch);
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
    *watch = (struct memory_watch){.node = node,
                                   .alarm.ring = ring,
                                   .first_cache_bytes = session_cache_limit(node),
                                   .cache_percent = 100};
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
