/* Tests when a node counts as starved of CPU, and the timeout extension ("patience") that it
 * requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/tablet/starvation.h"

struct core_clock {
    struct starvation starvation;
    uint64_t now_us;
    uint64_t waited_us;
};

/* Takes `count` samples that are `step_ms` apart, and returns the patience after the last. */
static uint32_t run(struct core_clock *c, int count, uint64_t step_ms, uint64_t wait_ms)
{
    uint32_t patience_ms = 0;
    for (int i = 0; i < count; i++) {
        c->now_us += step_ms * 1000;
        c->waited_us += wait_ms * 1000;
        patience_ms = starvation_sample(&c->starvation, c->now_us, c->waited_us);
    }
    return patience_ms;
}

static void test_a_busy_or_stopped_node_is_not_starved(void **state)
{
    struct core_clock c = {.waited_us = 5000000};
    assert_int_equal(run(&c, 100, 50, 25), 0);
    assert_int_equal(run(&c, 1, 12000, 0), 0);
}

static void test_steady_waits_count_until_they_are_forgotten(void **state)
{
    struct core_clock c = {0};
    assert_int_equal(run(&c, 21, 50, 45), STARVATION_PATIENCE_MS_MIN + 8 * 45);
    assert_int_not_equal(run(&c, STARVATION_MEMORY_MS / 50 - 1, 50, 0), 0);
    assert_int_equal(run(&c, 1, 50, 0), 0);
}

static void test_patience_follows_the_longest_recent_wait(void **state)
{
    struct core_clock c = {0};
    assert_int_equal(run(&c, 1, 50, 0), 0);
    assert_int_equal(run(&c, 1, 300, 250), STARVATION_PATIENCE_MS_MIN + 8 * 250);
    assert_int_equal(run(&c, 1, 4000, 3900), STARVATION_PATIENCE_MS_MAX);
    assert_int_equal(run(&c, 20, 50, 45), STARVATION_PATIENCE_MS_MAX);
    assert_int_equal(run(&c, STARVATION_MEMORY_MS / 50, 50, 45),
                     STARVATION_PATIENCE_MS_MIN + 8 * 45);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_busy_or_stopped_node_is_not_starved),
        cmocka_unit_test(test_steady_waits_count_until_they_are_forgotten),
        cmocka_unit_test(test_patience_follows_the_longest_recent_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
