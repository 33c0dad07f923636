/* Checks that a journal log stays bounded, and what it keeps when it is full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/monitor/history/journal_log.h"

#define SECOND UINT64_C(1000000)

static void add(struct journal_log *log, uint64_t second, uint64_t sampled_us, uint64_t pid)
{
    struct buf fields = {0};
    journal_put_number(&fields, FIELD_pid, pid);
    journal_log_add(log, &(struct journal_entry){second * SECOND, second * SECOND, sampled_us,
                                                 fields.data, fields.len});
    assert_true(log->size_bytes <= log->bytes_max);
    buf_done(&fields);
}

static void test_oldest_events_go_first(void **state)
{
    struct journal_log log = {.bytes_max = 4096};
    for (uint64_t second = 0; second < 1000; second++)
        add(&log, second, 0, 1);
    assert_in_range(journal_log_count(&log), 80, 100);
    assert_int_equal(journal_log_at(&log, 0)->first_us, (1000 - journal_log_count(&log)) * SECOND);
    journal_log_done(&log);
}

static void test_long_wait_outlasts_brief_ones(void **state)
{
    struct journal_log log = {.bytes_max = 4096, .gap_us = 5 * SECOND};
    for (uint64_t second = 0; second < 86400; second++)
        add(&log, second, SECOND, second < 60 ? 1 : second);
    assert_int_equal(journal_log_at(&log, 0)->sampled_us, 60 * SECOND);
    assert_int_equal(journal_log_at(&log, 0)->last_us, 59 * SECOND);
    journal_log_done(&log);
}

static void test_longer_steps_keep_the_sum(void **state)
{
    struct journal_log log = {.bytes_max = 65536, .step_us = 10 * SECOND};
    uint64_t sum_us = 0;
    for (uint64_t second = 0; second < 86400; second++)
        add(&log, second, SECOND, 1 + second % 5);
    for (size_t i = 0; i < journal_log_count(&log); i++)
        sum_us += journal_log_at(&log, i)->sampled_us;
    assert_int_equal(sum_us, 86400 * SECOND);
    journal_log_done(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_oldest_events_go_first),
        cmocka_unit_test(test_long_wait_outlasts_brief_ones),
        cmocka_unit_test(test_longer_steps_keep_the_sum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
