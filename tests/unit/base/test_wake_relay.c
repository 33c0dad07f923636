/* Counts the wake-ups between cores that take turns in one thread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/core_int.h"

enum { CORES = 97 };

static struct world {
    struct env env;
    struct runtime *runtime;
    struct core_msg messages[CORES][2];
    bool is_woken[CORES];
    int wake_counts[CORES]; /* By the core that has made the system call. */
    int received_count;
} world;

static uint64_t read_clock(struct env *env)
{
    return 1;
}

static int start_core(struct env *env, struct core *core, struct err *err)
{
    return core->index && !core_prepare_sleep(core);
}

static void wake_core(struct env *env, struct core *core)
{
    assert_false(world.is_woken[core->index]);
    world.is_woken[core->index] = true;
    world.wake_counts[core_running()->index]++;
}

static void do_nothing(struct task *task, void *arg)
{
}

static void receive(struct core *core, struct core_msg *msg)
{
    world.received_count++;
}

static void post(int target, int slot)
{
    core_post(world.runtime->cores[target], &world.messages[target][slot], receive);
}

static void run_on(int index, core_msg_fn *fn)
{
    struct core *core = world.runtime->cores[index];
    core_woke(core);
    core_post(core, &world.messages[index][0], fn);
    core_turn(core);
}

/* Runs the woken cores, and returns the length of the longest chain of wake-ups. A relay wakes only
 * cores with higher numbers, so each pass runs one level of the tree. */
static int run_woken(int message_count)
{
    int depth = 0;
    for (; world.received_count < message_count; depth++) {
        assert_true(depth < CORES);
        for (int i = CORES - 1; i > 0; i--)
            if (world.is_woken[i])
                core_turn(world.runtime->cores[i]);
    }
    return depth;
}

static void post_to_all(struct core *core, struct core_msg *msg)
{
    for (int i = 1; i < CORES; i++) {
        post(i, 0);
        if (i % 2)
            post(i, 1);
    }
}

static void idle_core_wakes_directly(void **state)
{
    world.runtime->cores[0]->load.is_busy = false;
    run_on(0, post_to_all);
    assert_int_equal(world.wake_counts[0], CORES - 1);
}

static void busy_core_wakes_through_a_tree(void **state)
{
    run_on(0, post_to_all);
    assert_int_equal(run_woken((CORES - 1) * 3 / 2), 4);

    assert_int_equal(world.wake_counts[0], (CORES - 1) / WAKE_RELAY_CORES_MAX);
    for (int i = 1; i < CORES; i++)
        assert_in_range(world.wake_counts[i], 0, 4);
}

static void post_from_other_core(struct core *core, struct core_msg *msg)
{
    post(1, 1);
}

static void post_and_stall(struct core *core, struct core_msg *msg)
{
    post(1, 0);
    post(2, 0);
    assert_false(world.is_woken[1]);

    run_on(3, post_from_other_core);
    assert_true(world.is_woken[1]);
}

/* Core 1 is awake by the end of the stall, so it must not become the relay either. */
static void stalled_core_delays_no_other_sender(void **state)
{
    run_on(0, post_and_stall);
    assert_true(world.is_woken[2]);
}

static int open_world(void **state)
{
    static const struct env_ops ops = {
        .mono_ns = read_clock, .core_start = start_core, .core_wake = wake_core};
    struct runtime_config config = {.core_count = CORES};
    world = (struct world){.env.ops = &ops};
    assert_int_equal(runtime_start(&world.env, &config, do_nothing, NULL, &world.runtime, NULL), 0);
    world.runtime->cores[0]->load.is_busy = true;
    return 0;
}

static int close_world(void **state)
{
    runtime_abandon(world.runtime);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(idle_core_wakes_directly),
        TEST(busy_core_wakes_through_a_tree),
        TEST(stalled_core_delays_no_other_sender),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
