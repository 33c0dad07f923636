/* Tests how the nodes' reports become CPU times, busy nodes and samples. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/table_load.h"
#include "storage/placement/workload.h"

#define MS UINT64_C(1000000)
#define SECOND (1000 * MS)

static struct workload workload;

/* The report of a node with one core that has sampled 2 of 100 transactions. */
static struct buf make_report(uint64_t now, uint64_t cpu_ns, uint32_t millicores)
{
    struct buf out = {0};
    buf_put_le64(&out, now);
    buf_put_le64(&out, cpu_ns);
    buf_put_le32(&out, millicores);
    buf_put_le16(&out, 1);
    buf_put_le64(&out, cpu_ns);
    buf_put_le32(&out, 100);
    buf_put_le32(&out, 2);
    buf_put_le32(&out, 16);
    buf_put_u8(&out, 1);
    buf_put_le64(&out, 20000);
    buf_put_le16(&out, 2);
    buf_put_le16(&out, 7);
    buf_put_le16(&out, 3);
    buf_put_u8(&out, KV_ACCESS_WRITES);
    return out;
}

static void report(uint32_t node, uint64_t now, uint64_t cpu_ns, uint32_t millicores)
{
    struct buf bytes = make_report(now, cpu_ns, millicores);
    assert_true(workload_add_report(&workload, node, buf_reader_of(bytes.data, bytes.len)));
    buf_done(&bytes);
}

static void test_busy_is_relative_to_capacity(void **state)
{
    for (uint64_t second = 1; second <= 40; second++) {
        report(1, second * SECOND, second * 140 * MS, 150);
        report(2, second * SECOND, second * 140 * MS, 1000);
        report(3, second * SECOND, second * 900 * MS, 16000);
        workload_end_round(&workload, 0.7, second * SECOND);
    }
    assert_int_equal(workload.nodes[1].busy_since, 2 * SECOND);
    assert_int_equal(workload.nodes[2].busy_since, 0);
    assert_int_equal(workload.nodes[3].busy_since, 2 * SECOND);
    for (uint64_t second = 41; second <= 46; second++) {
        report(1, second * SECOND, 40 * (140 * MS), 150);
        workload_end_round(&workload, 0.7, second * SECOND);
    }
    assert_int_equal(workload.nodes[1].busy_since, 0);
    workload_reset(&workload);
}

static void test_first_report_has_no_samples(void **state)
{
    size_t count;
    for (uint64_t second = 1; second <= 2; second++) {
        report(1, second * SECOND, 0, 1000);
        workload_end_round(&workload, 0.7, second * SECOND);
    }
    (void)workload_samples(&workload.rounds[1], &count);
    assert_int_equal(count, 0);
    const struct workload_sample *sample = workload_samples(&workload.rounds[0], &count);
    assert_int_equal(count, 1);
    assert_true(sample->weight == 50 && sample->accesses[0].requests == 3);
    assert_true(workload_has_one_key(sample));
    workload_restart(&workload);
    (void)workload_samples(&workload.rounds[0], &count);
    assert_int_equal(count, 0);
    workload_reset(&workload);
}

static void test_malformed_reports(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (uint64_t i = 1; i < 3000; i++) {
        struct buf bytes = make_report(i * SECOND, i * MS, 1000);
        size_t len = prng_below(&prng, bytes.len);
        assert_false(workload_add_report(&workload, 1, buf_reader_of(bytes.data, len)));
        bytes.data[len] = (uint8_t)prng_below(&prng, 256);
        (void)workload_add_report(&workload, 2, buf_reader_of(bytes.data, bytes.len));
        workload_end_round(&workload, 0.7, i * SECOND);
        buf_done(&bytes);
    }
    workload_reset(&workload);
}

static void test_costly_table_is_not_cold(void **state)
{
    struct table_load_map map = {0};
    const struct table_load_limits limits = {20000, 30 * SECOND, 10 * SECOND};
    for (uint64_t second = 1; second <= 20; second++) {
        table_load_count_cpu(&map, 1, 0.2);
        table_load_count_cpu(&map, 2, 0.01);
        table_load_end_round(&map, &limits, second * SECOND);
    }
    assert_int_equal(table_load_of(&map, 1), TABLE_LOAD_NORMAL);
    assert_int_equal(table_load_of(&map, 2), TABLE_LOAD_COLD);
    table_load_reset(&map);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_busy_is_relative_to_capacity),
        cmocka_unit_test(test_first_report_has_no_samples),
        cmocka_unit_test(test_malformed_reports),
        cmocka_unit_test(test_costly_table_is_not_cold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
