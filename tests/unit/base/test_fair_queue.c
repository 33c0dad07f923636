/* Tests how cores divide their time among tenants. The cores take turns in one thread, and each has
 * a virtual clock that advances only when a fiber works. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/core_int.h"
#include "base/runtime/sync.h"
#include "base/runtime/tenant.h"

enum { US = 1000, MS = 1000 * US, STEP_US = 10, CORES_MAX = 2, OIDS_MAX = 16, LONG_US = 5000000 };
enum { SHOP = 1, REPORTS, THIRD, MAIN_DB = 10, OTHER_DB };

struct world {
    struct env env;
    struct runtime *runtime;
    mono_ns clocks[CORES_MAX];
    uint32_t weights[OIDS_MAX]; /* 0 is the default. Objects with higher OIDs do not exist. */
    bool is_over;
};

/* Sessions that repeat one statement. */
struct load {
    uint32_t role, database, work_us, pause_us;
    bool holds_locks, is_parallel, is_raft;
    struct mutex *mutex;
    uint64_t worked_us;
};

static struct world *world_of(struct env *env)
{
    return container_of(env, struct world, env);
}

static uint64_t read_clock(struct env *env)
{
    return world_of(env)->clocks[core_running() ? core_running()->index : 0];
}

static int start_core(struct env *env, struct core *core, struct err *err)
{
    return 0;
}

static void do_nothing(struct task *task, void *arg)
{
}

static bool read_weight(void *ctx, uint64_t id, enum tenant_scope scope,
                        struct tenant_config *config)
{
    const struct world *world = ctx;
    uint32_t oid = tenant_oid(id, scope);
    if (oid < OIDS_MAX && world->weights[oid])
        config->weight = world->weights[oid];
    return oid < OIDS_MAX;
}

static void set_weight(struct world *world, uint32_t oid, uint32_t weight)
{
    world->weights[oid] = weight;
    tenant_registry_configure(world->runtime->tenants, read_weight, world);
}

static void open_world(struct world *world, uint32_t core_count)
{
    static const struct env_ops ops = {.mono_ns = read_clock, .core_start = start_core};
    struct runtime_config config = {.core_count = core_count};
    struct err err;
    *world = (struct world){.env.ops = &ops};
    assert_int_equal(runtime_start(&world->env, &config, do_nothing, NULL, &world->runtime, &err),
                     0);
    set_weight(world, SHOP, 0);
}

static void run_for(struct world *world, uint64_t ms)
{
    for (mono_ns end = world->clocks[0] + (ms * MS); world->clocks[0] < end;) {
        uint32_t i = world->runtime->core_count > 1 && world->clocks[1] < world->clocks[0];
        core_turn(world->runtime->cores[i]);
        world->clocks[i] += US;
    }
}

static void finish(struct world *world, uint64_t ms)
{
    run_for(world, ms);
    world->is_over = true;
    run_for(world, 5);
    for (uint32_t i = 0; i < world->runtime->core_count; i++)
        assert_int_equal(world->runtime->cores[i]->stats.tasks_live, 0);
    runtime_abandon(world->runtime);
}

static void work(struct task *task, void *arg)
{
    struct load *load = arg;
    struct world *world = world_of(task->env);
    for (uint32_t us = 0; us < load->work_us && !world->is_over; us += STEP_US) {
        world->clocks[task->core->index] += (uint64_t)STEP_US * US;
        load->worked_us += STEP_US;
        task_tick(task, STEP_US * 10);
    }
}

static void work_on_other_core(struct task *task, void *arg)
{
    core_call(task, task->core->runtime->cores[!task->core->index], TASK_ANALYTICS, work, arg);
}

static void run_session(struct task *task, void *arg)
{
    struct load *load = arg;
    while (!world_of(task->env)->is_over) {
        struct task_group workers;
        task_group_init(&workers, task->core);
        if (load->is_parallel)
            task_group_spawn(&workers, TASK_ANALYTICS, "worker", work_on_other_core, load);
        if (load->mutex)
            mutex_lock_always(task, load->mutex);
        work(task, load);
        if (load->mutex)
            mutex_unlock(task, load->mutex);
        (void)!task_group_wait(task, &workers, NULL);
        task->tag.recent_ns = fair_queue_decay(task->tag.recent_ns);
        (void)!task_sleep(task, (uint64_t)load->pause_us * US, NULL);
    }
}

static void start(struct world *world, struct load *load, uint32_t count)
{
    struct task_tag tag = {tenant_id(load->role, load->database ? load->database : MAIN_DB),
                           .holds_locks = load->holds_locks};
    for (uint32_t i = 0; i < count; i++)
        task_spawn_tagged(world->runtime->cores[i % world->runtime->core_count],
                          load->is_raft ? TASK_CONSENSUS : TASK_TXN, "session", run_session, load,
                          load->is_raft ? (struct task_tag){0} : tag);
}

static uint64_t percent(const struct load *load, const struct load *other)
{
    return 100 * load->worked_us / (load->worked_us + other->worked_us);
}

static uint64_t measure_lookups(uint32_t core_count, uint32_t count, struct load reports)
{
    struct world world;
    struct load lookups = {SHOP, .work_us = 20, .pause_us = 40};
    open_world(&world, core_count);
    start(&world, &lookups, count);
    start(&world, &reports, reports.role ? 24 : 0);
    finish(&world, 200);
    return lookups.worked_us;
}

static void test_lookups_keep_their_rate(void **state)
{
    static const uint32_t lengths_us[] = {1000, 5000, 70000, LONG_US};
    for (uint32_t cores = 1; cores <= CORES_MAX; cores++)
        for (uint32_t count = 1; count <= 4; count += 3) {
            uint64_t alone = measure_lookups(cores, count, (struct load){0});
            struct load other_lookups = {REPORTS, .work_us = 50};
            assert_in_range(100 * measure_lookups(cores, count, other_lookups) / alone, 35, 100);
            for (uint32_t i = 0; i < 8; i++) {
                struct load reports = {i < 4 ? REPORTS : SHOP, .work_us = lengths_us[i % 4]};
                assert_in_range(100 * measure_lookups(cores, count, reports) / alone, 40, 100);
            }
        }
}

static void test_weights_apply_to_running_statements(void **state)
{
    for (uint32_t cores = 1; cores <= CORES_MAX; cores++) {
        struct world world;
        struct load few = {SHOP, .work_us = LONG_US};
        struct load many = {REPORTS, .work_us = 5000, .is_parallel = cores > 1};
        open_world(&world, cores);
        start(&world, &few, 2);
        start(&world, &many, 24);
        run_for(&world, 500);
        assert_in_range(percent(&few, &many), 48, 52);
        set_weight(&world, SHOP, 300);
        few.worked_us = many.worked_us = 0;
        finish(&world, 1000);
        assert_in_range(percent(&few, &many), 73, 77);
    }
}

static void test_databases_share_before_roles(void **state)
{
    struct world world;
    struct load a = {SHOP, .work_us = LONG_US}, b = {REPORTS, .work_us = LONG_US};
    struct load other = {THIRD, OTHER_DB, .work_us = LONG_US};
    open_world(&world, 1);
    set_weight(&world, OTHER_DB, 200);
    start(&world, &a, 3);
    start(&world, &b, 9);
    start(&world, &other, 1);
    finish(&world, 500);
    assert_in_range(percent(&a, &b), 48, 52);
    assert_in_range(percent(&other, &a), 78, 82);
}

/* Equal shares of each core would give the single session 25%. */
static void test_shares_span_cores(void **state)
{
    struct world world;
    struct load one = {SHOP, .work_us = LONG_US}, many = {REPORTS, .work_us = LONG_US};
    open_world(&world, 2);
    start(&world, &one, 1);
    start(&world, &many, 24);
    finish(&world, 2000);
    assert_in_range(percent(&one, &many), 40, 47);
}

static void test_idleness_saves_no_time(void **state)
{
    struct world world;
    struct load early = {SHOP, .work_us = LONG_US}, late = {REPORTS, .work_us = LONG_US};
    open_world(&world, 1);
    start(&world, &early, 1);
    run_for(&world, 1000);
    early.worked_us = 0;
    start(&world, &late, 1);
    finish(&world, 100);
    assert_in_range(percent(&early, &late), 47, 51);
}

static void test_background_work_leaves_no_debt(void **state)
{
    struct world world;
    struct load upkeep = {.work_us = LONG_US};
    struct load own = {SHOP, .work_us = LONG_US}, other = {REPORTS, .work_us = LONG_US};
    open_world(&world, 1);
    task_spawn_tagged(world.runtime->cores[0], TASK_BACKGROUND, "upkeep", work, &upkeep,
                      (struct task_tag){.tenant_id = tenant_id(SHOP, MAIN_DB)});
    run_for(&world, 1000);
    start(&world, &other, 1);
    start(&world, &own, 1);
    finish(&world, 200);
    assert_in_range(percent(&own, &other), 42, 52);
}

static void test_raft_and_lock_holders_go_first(void **state)
{
    struct world world;
    struct load raft = {.work_us = LONG_US, .is_raft = true}, crowd = {SHOP, .work_us = LONG_US};
    struct load holder = {SHOP, .work_us = LONG_US, .holds_locks = true};
    open_world(&world, 1);
    set_weight(&world, SHOP, TENANT_WEIGHT_MAX);
    start(&world, &crowd, 24);
    start(&world, &holder, 1);
    run_for(&world, 2000);
    assert_in_range(percent(&holder, &crowd), 50, 75);
    start(&world, &raft, 1);
    finish(&world, 100);
    assert_in_range(raft.worked_us, 60000, 70000);
}

static void test_mutex_holder_is_not_held_up(void **state)
{
    struct world world;
    struct mutex mutex;
    struct load low = {THIRD, .work_us = 5000, .mutex = &mutex};
    struct load high = {SHOP, .work_us = 5000, .mutex = &mutex};
    struct load crowd = {REPORTS, .work_us = LONG_US};
    mutex_init(&mutex);
    open_world(&world, 1);
    set_weight(&world, THIRD, 1);
    start(&world, &low, 1);
    start(&world, &high, 1);
    start(&world, &crowd, 24);
    finish(&world, 500);
    assert_in_range(percent(&high, &crowd), 45, 52);
}

static void test_dropped_tenants_are_freed(void **state)
{
    struct world world;
    open_world(&world, 1);
    struct core *core = world.runtime->cores[0];
    struct tenant *in_use = tenant_ref(core, tenant_id(SHOP, OIDS_MAX));
    for (uint32_t oid = OIDS_MAX; oid < 5000; oid++)
        tenant_unref(tenant_ref(core, tenant_id(oid, oid)));
    assert_in_range(core->fair->tenants.count, 2, 50);
    assert_ptr_equal(tenant_ref(core, in_use->id), in_use);
    finish(&world, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lookups_keep_their_rate),
        cmocka_unit_test(test_weights_apply_to_running_statements),
        cmocka_unit_test(test_databases_share_before_roles),
        cmocka_unit_test(test_shares_span_cores),
        cmocka_unit_test(test_idleness_saves_no_time),
        cmocka_unit_test(test_background_work_leaves_no_debt),
        cmocka_unit_test(test_raft_and_lock_holders_go_first),
        cmocka_unit_test(test_mutex_holder_is_not_held_up),
        cmocka_unit_test(test_dropped_tenants_are_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
