/* test_lent_snapshots.c: tests how long an imported snapshot holds back garbage collection. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/txn/group/exported_snapshots.h"

enum { STEPS_A_PERIOD = 7, STEPS = 100 };
static const uint64_t step_ns = EXPORT_PERIOD_NS / STEPS_A_PERIOD;

static void test_oldest_counts(void **state)
{
    struct exported_snapshots lent = {0};
    assert_true(exported_snapshots_oldest(&lent, 0) == UINT64_MAX);
    exported_snapshots_add(&lent, 20, 1);
    exported_snapshots_add(&lent, 10, 2);
    exported_snapshots_add(&lent, 30, 3);
    assert_int_equal(exported_snapshots_oldest(&lent, 3 + EXPORT_PERIOD_NS), 10);
    assert_true(exported_snapshots_oldest(&lent, 2 * EXPORT_PERIOD_NS) == UINT64_MAX);
}

/* Continuous imports must not retain old versions forever. Here each snapshot's timestamp equals
 * its import time. */
static void test_lending_without_pause(void **state)
{
    struct exported_snapshots lent = {0};
    for (uint64_t now = step_ns; now < STEPS * step_ns; now += step_ns) {
        exported_snapshots_add(&lent, now, now);
        hlc_time oldest = exported_snapshots_oldest(&lent, now);
        assert_true(oldest == step_ns || oldest - step_ns + EXPORT_PERIOD_NS < now);
        assert_true(now - oldest < 2 * EXPORT_PERIOD_NS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_oldest_counts),
                                       cmocka_unit_test(test_lending_without_pause)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
