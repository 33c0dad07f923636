/* Tests the syntax of pg_cron's schedules, and their due times, also when a zone's offset changes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "extensions/pg_cron/schedule.h"
#include "types/type/datetime/datetime.h"
#include "types/type/datetime/tz.h"

enum { DAY_S = 86400, HOUR_S = 3600 };

static int64_t day_start(int32_t month, int32_t day)
{
    return (int64_t)date_from_ymd(2024, month, day) * DAY_S;
}

/* Counts the due times from `from_s` on, by walking backward from the end of the period. */
static int count_due(const char *text, const struct tz *zone, int64_t from_s, int days)
{
    struct cron_schedule schedule;
    int count = 0;
    assert_true(cron_schedule_parse(text, &schedule));
    for (int64_t day_s = from_s; day_s < from_s + ((int64_t)days * DAY_S); day_s += DAY_S)
        for (int64_t at_s = day_s + DAY_S;
             (at_s = cron_schedule_find_due(&schedule, zone, day_s - 1, at_s - 1));)
            count++;
    return count;
}

static void test_invalid(void **state)
{
    static const char *const texts[] = {"",
                                        "* * * *",
                                        "* * * * * *",
                                        "60 * * * *",
                                        "*/0 * * * *",
                                        "*/60 * * * *",
                                        "1/2 * * * *",
                                        "-1 * * * *",
                                        "* * 0 * *",
                                        "* * * 13 *",
                                        "* * * * 8",
                                        "* * $x * *",
                                        "$ * * * *",
                                        "1, * * * *",
                                        "* * * mon *",
                                        "0 seconds",
                                        "60 seconds",
                                        "5 secondc",
                                        "5 seconds c",
                                        "4294967297 seconds",
                                        "@restar",
                                        "@daily 1"};
    struct cron_schedule schedule;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(cron_schedule_parse(texts[i], &schedule));
}

static void test_calendar(void **state)
{
    static const struct {
        const char *text;
        int count; /* In 2024. */
    } cases[] = {{"@yearly", 1},       {"@monthly", 12},       {"@weekly", 52},
                 {"@daily", 366},      {"0 0 * * 7", 52},      {"0 0 * * MON-fri", 262},
                 {"0 12 $ * *", 12},   {"0 0 29 feb *", 1},    {"0 0 31 * *", 7},
                 {"0 0 13 * fri", 62}, {"0 0 */2 jan mon", 3}, {"1-10/4,30 */12 1 1 *", 8},
                 {"@reboot", 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(count_due(cases[i].text, NULL, day_start(1, 1), 366), cases[i].count);
}

static void test_interval(void **state)
{
    struct cron_schedule schedule;
    assert_true(cron_schedule_parse(" 30 sEcOnDs ", &schedule));
    assert_int_equal(cron_schedule_find_due(&schedule, NULL, 1000, 1029), 0);
    assert_int_equal(cron_schedule_find_due(&schedule, NULL, 1000, 1030), 1030);
    assert_int_equal(cron_schedule_find_due(&schedule, NULL, 1000, 1100), 1090);
    assert_int_equal(cron_schedule_find_due(&schedule, NULL, 1000, 900), 0);
}

static void test_daylight_saving(void **state)
{
    static const char rule[] = "CET-1CEST,M3.5.0,M10.5.0/3";
    struct cron_schedule schedule;
    struct arena arena;
    arena_init(&arena, NULL);
    const struct tz *zone = tz_posix(rule, strlen(rule), &arena);
    int64_t spring_s = day_start(3, 31), fall_s = day_start(10, 27);
    assert_int_equal(count_due("30 2 * * *", zone, spring_s, 1), 1);
    assert_int_equal(count_due("30 2 * * *", zone, fall_s, 1), 1);
    assert_int_equal(count_due("*/30 2 * * *", zone, spring_s, 1), 0);
    assert_int_equal(count_due("*/30 2 * * *", zone, fall_s, 1), 4);
    assert_int_equal(count_due("@hourly", zone, fall_s, 1), 24);
    assert_true(cron_schedule_parse("30 2 * * *", &schedule));
    assert_int_equal(cron_schedule_find_due(&schedule, zone, spring_s, spring_s + (DAY_S / 2)),
                     spring_s + HOUR_S);
    assert_int_equal(cron_schedule_find_due(&schedule, zone, fall_s, fall_s + (DAY_S / 2)),
                     fall_s + (HOUR_S / 2));
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_invalid), cmocka_unit_test(test_calendar),
        cmocka_unit_test(test_interval), cmocka_unit_test(test_daylight_saving)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
