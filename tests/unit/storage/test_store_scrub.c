/* Tests that each file is due for scrubbing exactly once a week, however time is divided into
 * intervals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/tablet/store_int.h"

enum { WEEK = 7 * 24 * 60 };

static void test_once_a_week(void **state)
{
    for (uint64_t uid = 1; uid < 300; uid++) {
        uint64_t at = 29000000 + uid * 37, end = at + 3 * WEEK, times = 0, step = 1 + uid % 50;
        for (; at < end; at += step)
            times += store_scrub_is_due(uid, at, at + step < end ? at + step : end);
        assert_int_equal(times, 3);
        assert_true(store_scrub_is_due(uid, end, end + WEEK));
        assert_false(store_scrub_is_due(uid, end, end));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_once_a_week)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
