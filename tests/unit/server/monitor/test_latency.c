/* Tests the percentiles of statement records that were merged from several nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "server/monitor/latency.h"
#include "server/monitor/record_codec.h"

static const struct record_key key = {RECORD_STATEMENT, .id = 1};

/* Merges a node that has one call for each millisecond from `first` to `last`. */
static void merge_node(struct record_set *sum, uint64_t first, uint64_t last, const char *plan)
{
    struct record_set node;
    struct buf bytes = {0};
    record_set_init(&node, NULL);
    struct stat_record *record = record_get(&node, key);
    for (uint64_t ms = first; ms <= last; ms++)
        latency_add(record, ms * 1000000);
    record->values[STATEMENT_SAMPLED_US] = (double)last;
    record_set_string(&node, &record->plan, plan, strlen(plan));
    record_codec_put(&bytes, record, true, true);
    struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
    record_codec_merge(&in, 0, sum);
    assert_false(in.bad);
    buf_done(&bytes);
    record_set_done(&node);
}

static void merges_nodes(void **state)
{
    struct record_set sum;
    record_set_init(&sum, NULL);
    merge_node(&sum, 101, 900, "old");
    merge_node(&sum, 901, 1000, "newest");
    merge_node(&sum, 1, 100, "oldest");
    const struct stat_record *record = record_find(&sum, key);
    assert_string_equal(record->plan, "newest");
    assert_true(record->values[STATEMENT_CALLS] == 1000);
    assert_true(record->values[STATEMENT_MIN_MS] == 1 && record->values[STATEMENT_MAX_MS] == 1000);
    for (int percent = 1; percent <= 100; percent++) {
        double error = latency_percentile(record, percent / 100.0) - percent * 10;
        assert_true(error > -2 && error < 2);
    }
    record_set_done(&sum);
}

static void is_exact_for_one_call(void **state)
{
    for (uint64_t ns = 1; ns < UINT64_MAX / 3; ns *= 3) {
        struct record_set set;
        record_set_init(&set, NULL);
        latency_add(record_get(&set, key), ns);
        assert_true(latency_percentile(record_find(&set, key), 0.5) == (double)ns / 1e6);
        record_set_done(&set);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(merges_nodes),
                                       cmocka_unit_test(is_exact_for_one_call)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
