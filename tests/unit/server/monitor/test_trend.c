/* Feeds synthetic workloads to the metric history, and checks its bounds and the insight rules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/prng.h"
#include "server/monitor/history/history_codec.h"
#include "server/monitor/history/trend.h"

#define INTERVAL_US UINT64_C(10000000)
#define GB UINT64_C(1000000000)

static struct history_tables tables;
static struct trend_clock now;
static struct prng prng;

static int reset(void **state)
{
    history_tables_done(&tables);
    now = (struct trend_clock){INTERVAL_US * INTERVALS_PER_WEEK * 2900, INTERVAL_US};
    prng_init(&prng, 1);
    return 0;
}

/* Adds one sample, and returns the predicted days until the disk is full, or 0. */
static double sample_disk(uint64_t free_bytes)
{
    struct node_sample sample = {now.now_us, INTERVAL_US, .statements = 100,
                                 .disk_free_bytes = free_bytes, .disk_total_bytes = 1000 * GB};
    const uint64_t latencies[METRIC_BUCKETS] = {[8] = 98, [12] = 2};
    struct trend_disk disk;
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        node_series_add(&tables.tiers[tier], tier, INTERVAL_US, &sample, latencies);
    now.now_us += INTERVAL_US;
    if (!trend_find_filling_disk(tables.tiers, now, &disk))
        return 0;
    return (double)disk.free_bytes / disk.bytes_per_us / 86400e6;
}

static void test_node_series_keeps_a_week(void **state)
{
    for (int i = 0; i < 8 * INTERVALS_PER_DAY; i++)
        sample_disk(GB);
    const struct node_series *week = &tables.tiers[NODE_TIER_WEEK];
    assert_int_equal(node_series_count(&tables.tiers[NODE_TIER_HOUR]), 361);
    assert_int_equal(node_series_count(week), 7 * 48 + 1);
    assert_int_equal(node_series_at(week, 0)->statements, 18000);
    assert_in_range(node_series_at(week, 0)->p50_us, 128, 256);
    assert_in_range(node_series_at(week, 0)->p99_us, 2048, 4096);
    now.now_us -= INTERVALS_PER_DAY * INTERVAL_US;
    sample_disk(GB);
    assert_int_equal(node_series_count(week), 6 * 48 + 2);
}

static void test_disk(void **state)
{
    /* Temporary files and one large import are no trend. */
    for (int i = 0; i < INTERVALS_PER_DAY; i++)
        assert_true(sample_disk((i < 1000 ? 500 : 100) * GB - prng_below(&prng, GB)) == 0);
    double days = 0;
    for (uint64_t i = 0; i < 2 * (uint64_t)INTERVALS_PER_DAY; i++)
        days = sample_disk(100 * GB - i * 10 * GB / INTERVALS_PER_DAY - prng_below(&prng, GB / 10));
    assert_true(days > 7.5 && days < 8.5);
    for (uint64_t i = 0; i < 12; i++)
        days = sample_disk((80 - i) * GB);
    assert_in_range((uint64_t)(days * 86400), 680, 700);
}

struct alarms {
    int slower, surge;
};

/* Runs a statement on a machine whose speed varies by a factor of 1,000, and counts the alarms. */
static struct alarms run(int samples, uint64_t plan, uint64_t rows, uint64_t fastest_us)
{
    struct alarms alarms = {0};
    struct trend_change change;
    for (uint64_t load = 1; samples-- > 0;) {
        load = prng_below(&prng, 20) ? load : UINT64_C(1) << prng_below(&prng, 11);
        struct usage entry = {USAGE_STATEMENT, now.now_us, INTERVAL_US, .sub_id = plan};
        entry.first_us = now.now_us;
        entry.last_us = now.now_us += INTERVAL_US;
        entry.calls = 200000 / load;
        entry.rows = entry.peak_rows = entry.calls * rows;
        entry.peak_rows_per_call = rows;
        entry.total_us = entry.calls * fastest_us * load;
        entry.fastest_us = fastest_us;
        entry.samples = 1;
        struct usage role = entry;
        role.kind = USAGE_ROLE_READS;
        role.sub_id = 0;
        usage_log_add(&tables.usage, &entry);
        usage_log_add(&tables.usage, &role);
        usage_log_compact(&tables.usage, now.now_us, INTERVAL_US);
        usage_log_sort(&tables.usage);
        alarms.slower += trend_find_slowdown(
            &tables.usage, usage_log_find(&tables.usage, &entry, USAGE_SAME_ID), now, &change);
        alarms.surge += trend_find_read_surge(usage_log_find(&tables.usage, &role, USAGE_SAME_ID),
                                              now, &change);
    }
    return alarms;
}

static void test_load_raises_no_alarm(void **state)
{
    for (uint64_t plan = 1; plan <= 4; plan++) {
        struct alarms alarms = run(INTERVALS_PER_HOUR, plan, plan, 100);
        assert_int_equal(alarms.slower + alarms.surge, 0);
    }
}

static void test_worse_plan(void **state)
{
    run(100, 1, 1, 100);
    struct alarms alarms = run(200, 2, 50000, 4000);
    assert_int_equal(alarms.slower, 200);
    assert_int_equal(alarms.surge, 200);
    assert_int_equal(run(10, 1, 1, 100).slower, 0);
}

static void test_plan_that_depends_on_parameters(void **state)
{
    for (int i = 0; i < 20; i++) {
        run(2, 1, 1, 100);
        assert_true(!run(2, 2, 50000, 4000).slower || i < 3);
    }
}

static void test_slower_with_same_plan(void **state)
{
    run(100, 1, 1, 100);
    assert_int_equal(run(5, 1, 1, 50000).slower, 0);
    assert_int_equal(run(100, 1, 1, 50000).slower, 100);
    assert_int_equal(run(1, 1, 1, 100).slower, 0);
}

/* Runs an update whose calls all wait for a lock, and the COMMIT that releases the lock. */
static int run_queue(uint64_t update_us, uint64_t commit_us)
{
    struct trend_change change;
    int alarms = 0;
    for (int i = 0; i < 30; i++) {
        struct usage entry = {USAGE_STATEMENT, now.now_us, INTERVAL_US, .calls = 100};
        entry.first_us = now.now_us;
        entry.last_us = now.now_us += INTERVAL_US;
        entry.total_us = entry.calls * commit_us;
        usage_log_add(&tables.usage, &entry);
        entry.id = entry.sub_id = 1;
        entry.total_us = entry.calls * update_us;
        entry.fastest_us = update_us / 2;
        usage_log_add(&tables.usage, &entry);
        usage_log_sort(&tables.usage);
        struct usage_range update = usage_log_find(&tables.usage, &entry, USAGE_SAME_ID);
        alarms += trend_find_slowdown(&tables.usage, update, now, &change);
    }
    return alarms;
}

static void test_lock_queue_under_load(void **state)
{
    run_queue(4000, 500);
    assert_int_equal(run_queue(400000, 50000), 0);
    reset(state);
    run_queue(4000, 500);
    assert_int_equal(run_queue(400000, 500), 25);
}

static void test_new_role_has_no_habits(void **state)
{
    run(20, 1, 1, 100);
    assert_int_equal(run(100, 1, 50000, 100).surge, 0);
}

/* Every statement is new, except for one that is frequent but takes the least time. */
static void test_usage_is_bounded(void **state)
{
    enum { STRIDE = 10 };
    for (int i = 1; i <= 8 * INTERVALS_PER_DAY / STRIDE; i++) {
        now.now_us += STRIDE * INTERVAL_US;
        for (uint64_t k = 0; k < 30; k++)
            usage_log_add(&tables.usage,
                          &(struct usage){USAGE_STATEMENT, now.now_us, INTERVAL_US,
                                          .id = k ? prng_next(&prng) : 1, .last_us = now.now_us,
                                          .calls = k ? 1 : 9, .total_us = k});
        if (i % (INTERVALS_PER_DAY / STRIDE) == 0)
            usage_log_compact(&tables.usage, now.now_us, INTERVAL_US);
    }
    usage_log_sort(&tables.usage);
    struct usage_range kept =
        usage_log_find(&tables.usage, &(struct usage){.id = 1}, USAGE_SAME_ID);
    assert_in_range(kept.count, 56, 220);
    assert_true(usage_log_count(&tables.usage) <= kept.count * USAGE_STEP_ENTRIES_MAX);
    assert_int_equal(kept.entries[0].time_us, now.now_us - INTERVALS_PER_WEEK * INTERVAL_US);
    assert_int_equal(trend_sum_current_plan(kept).calls, 9 * (INTERVALS_PER_WEEK / STRIDE + 1));
    for (size_t i = 1; i < kept.count; i++)
        assert_true(kept.entries[i - 1].time_us + kept.entries[i - 1].step_us <=
                    kept.entries[i].time_us);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_node_series_keeps_a_week, reset),
        cmocka_unit_test_setup(test_disk, reset),
        cmocka_unit_test_setup(test_load_raises_no_alarm, reset),
        cmocka_unit_test_setup(test_worse_plan, reset),
        cmocka_unit_test_setup(test_plan_that_depends_on_parameters, reset),
        cmocka_unit_test_setup(test_slower_with_same_plan, reset),
        cmocka_unit_test_setup(test_lock_queue_under_load, reset),
        cmocka_unit_test_setup(test_new_role_has_no_habits, reset),
        cmocka_unit_test_setup(test_usage_is_bounded, reset),
    };
    return cmocka_run_group_tests(tests, NULL, reset);
}
