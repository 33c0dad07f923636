/* Counts the polls and flushes of a core. Its clock advances only when a fiber works. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/core_int.h"

enum { REQUEST_NS = 50 * 1000, REQUESTS = 120 };

static struct world {
    struct env env;
    struct runtime *runtime;
    struct core *core;
    mono_ns now;
    struct core_defer outputs[IDLE_FLUSH_KIND_COUNT];
    int flush_counts[IDLE_FLUSH_KIND_COUNT];
    bool is_over;
} world;

static uint64_t read_clock(struct env *env)
{
    return world.now;
}

static int start_core(struct env *env, struct core *core, struct err *err)
{
    world.core = core;
    return 0;
}

static void do_nothing(struct task *task, void *arg)
{
}

static void count_flush(struct core *core, struct core_defer *defer)
{
    world.flush_counts[defer - world.outputs]++;
}

static void serve_request(struct task *task, void *arg)
{
    world.now += REQUEST_NS;
    for (int kind = 0; kind < IDLE_FLUSH_KIND_COUNT; kind++) {
        if (!idle_flush_is_wanted(task->core))
            core_defer(task->core, &world.outputs[kind], count_flush);
        else if (!world.outputs[kind].queued)
            idle_flush_hold(task->core, kind, &world.outputs[kind], count_flush);
    }
}

/* Runs the iteration after a poll that has found `count` requests. Returns true if the core wants
 * to poll again without sleeping. */
static bool receive(int count, task_fn *fn)
{
    for (int i = 0; i < count; i++)
        task_spawn(world.core, TASK_TXN, "request", fn, NULL);
    return core_turn(world.core);
}

static void make_busy(void)
{
    for (int i = 0; i < REQUESTS; i++)
        receive(2, do_nothing);
}

static void lone_client_causes_no_poll(void **state)
{
    for (int i = 1; i <= REQUESTS; i++) {
        assert_false(receive(1, serve_request));
        assert_int_equal(world.flush_counts[IDLE_FLUSH_SEND], i);
    }
}

static void read_messages(struct task *task, void *arg)
{
    for (int i = 0; i < REQUESTS; i++) {
        task_park_always(task);
        serve_request(task, NULL);
    }
}

/* Both followers answer each commit of a lone client. */
static void simultaneous_answers_cause_no_poll(void **state)
{
    struct task *first = task_spawn(world.core, TASK_CONSENSUS, "reader", read_messages, NULL);
    struct task *second = task_spawn(world.core, TASK_CONSENSUS, "reader", read_messages, NULL);
    core_turn(world.core);

    for (int i = 0; i < REQUESTS; i++) {
        task_wake(first);
        task_wake(second);
        assert_false(core_turn(world.core));
    }
}

static void one_burst_causes_no_poll(void **state)
{
    receive(REQUESTS, do_nothing);
    assert_false(receive(1, serve_request));
}

static void empty_poll_flushes(void **state)
{
    make_busy();
    for (int i = 0; i < 3; i++)
        assert_true(receive(1, serve_request));

    assert_false(receive(0, NULL));
    assert_int_equal(world.flush_counts[IDLE_FLUSH_SEND], 1);
    assert_int_equal(world.flush_counts[IDLE_FLUSH_SYNC], 1);
}

static void steady_input_flushes_at_the_bounds(void **state)
{
    make_busy();
    for (int i = 0; i < REQUESTS; i++)
        receive(1, serve_request);

    assert_int_equal(world.flush_counts[IDLE_FLUSH_SEND], REQUESTS * REQUEST_NS / 300000);
    assert_int_equal(world.flush_counts[IDLE_FLUSH_SYNC], REQUESTS * REQUEST_NS / 1000000);
}

static void polls_end_with_the_load(void **state)
{
    make_busy();
    for (int polls = 0; receive(1, serve_request); polls++) {
        assert_false(receive(0, NULL));
        assert_true(polls < 36);
    }
}

/* Otherwise, sends and syncs that become due in alternation could starve all fibers. */
static void overdue_output_lets_one_fiber_run(void **state)
{
    make_busy();
    receive(1, serve_request);
    world.now = idle_flush_deadline(&world.core->flush, TASK_FOREVER);

    receive(2, serve_request);
    assert_int_equal(world.core->ready_count, 1);
    assert_int_equal(world.flush_counts[IDLE_FLUSH_SEND], 1);
}

static void compute(struct task *task, void *arg)
{
    while (!world.is_over) {
        world.now += REQUEST_NS;
        task_yield(task);
    }
}

static void long_statement_holds_nothing_up(void **state)
{
    make_busy();
    receive(1, compute);
    for (int i = 1; i <= REQUESTS; i++) {
        receive(2, serve_request);
        assert_int_equal(world.flush_counts[IDLE_FLUSH_SYNC], i);
    }
}

static int open_world(void **state)
{
    static const struct env_ops ops = {.mono_ns = read_clock, .core_start = start_core};
    struct runtime_config config = {.core_count = 1};
    world = (struct world){.env.ops = &ops};
    return runtime_start(&world.env, &config, do_nothing, NULL, &world.runtime, NULL);
}

static int close_world(void **state)
{
    world.is_over = true;
    core_turn(world.core);
    runtime_abandon(world.runtime);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(lone_client_causes_no_poll),         TEST(simultaneous_answers_cause_no_poll),
        TEST(one_burst_causes_no_poll),           TEST(empty_poll_flushes),
        TEST(steady_input_flushes_at_the_bounds), TEST(polls_end_with_the_load),
        TEST(long_statement_holds_nothing_up),    TEST(overdue_output_lets_one_fiber_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
