/* test_scan_memory.c: tests how readers of long values shrink, wait and fail, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "base/runtime/scan_memory.h"
#include "tests/sim/env_sim.h"
#include "tests/support/rt_test.h"

#define MB (UINT64_C(1) << 20)
#define MS UINT64_C(1000000)

static void read_value(struct task *task, void *arg)
{
    uint64_t *peak_bytes = arg, charged_bytes = 0;
    struct err err;
    rt_ok(scan_memory_reserve(task, 8 * MB, &charged_bytes, &err), &err);
    if (mem_budget_used(BUDGET_SCANS) > *peak_bytes)
        *peak_bytes = mem_budget_used(BUDGET_SCANS);
    rt_ok(task_sleep(task, 100 * MS, &err), &err);
    scan_memory_set(&charged_bytes, 0);
}

static void take_turns(struct task *task, void *arg)
{
    enum { READERS = 400 }; /* The last ones wait for longer than a stalled reader would. */
    struct task *readers[READERS];
    uint64_t peak_bytes = 0;
    for (size_t i = 0; i < READERS; i++)
        readers[i] = task_spawn_joinable(task->core, task->cls, "reader", read_value, &peak_bytes);
    for (size_t i = 0; i < READERS; i++)
        task_join(task, readers[i]);
    rt_check(peak_bytes <= mem_budget_share(BUDGET_SCANS));
    *(bool *)arg = true;
}

static void pass_paused_readers(struct task *task, void *arg)
{
    uint64_t paused_bytes = 0, bytes = 0;
    struct err err;
    rt_check(scan_memory_allowance(0) > MB && scan_memory_allowance(7) < MB / 4);
    scan_memory_set(&paused_bytes, 40 * MB);
    rt_check(scan_memory_allowance(0) == SCAN_MEMORY_BYTES_MIN);
    mono_ns start = env_mono_ns(task->env);
    rt_ok(scan_memory_reserve(task, MB / 4, &bytes, &err), &err);
    rt_check(env_mono_ns(task->env) - start < MS);
    rt_ok(scan_memory_reserve(task, 8 * MB, &bytes, &err), &err);
    rt_check(env_mono_ns(task->env) - start < 1000 * MS);
    mem_budget_set_resident(250 * MB);
    rt_check(scan_memory_reserve(task, 8 * MB, &bytes, &err) == ERR_OUT_OF_MEMORY);
    scan_memory_set(&paused_bytes, 0);
    scan_memory_set(&bytes, 0);
    *(bool *)arg = true;
}

static void run_limited(task_fn *fn)
{
    mem_budget_set_limit(256 * MB);
    mem_budget_set_resident(100 * MB);
    struct sim *sim = sim_create(&(struct sim_config){.seed = 1, .node_count = 1});
    bool is_done = false;
    sim_node_start(sim, 0, fn, &is_done);
    sim_run_for(sim, 60 * SIM_SECOND);
    sim_destroy(sim);
    assert_true(is_done);
    assert_int_equal(mem_budget_used(BUDGET_SCANS), 0);
}

static void test_readers_take_turns(void **state)
{
    run_limited(take_turns);
}

static void test_paused_readers_block_no_other(void **state)
{
    run_limited(pass_paused_readers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_readers_take_turns),
                                       cmocka_unit_test(test_paused_readers_block_no_other)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
