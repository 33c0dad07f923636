/* Tests that a table becomes hot or cold only under sustained load, and not through a short pause
 * or burst. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/placement/table_load.h"

#define SECOND UINT64_C(1000000000)
enum { TABLE = 7, IDLE = 8, LIMIT = 1000, HOT_S = 30, COLD_S = 600 };

static struct table_load_map map;
static struct table_load_limits limits;
static mono_ns now;

static int begin(void **state)
{
    table_load_reset(&map);
    limits = (struct table_load_limits){LIMIT, HOT_S * SECOND, COLD_S * SECOND};
    return 0;
}

/* Simulates a request rate, split between two tablets, for some seconds. Returns the table's load
 * class. */
static enum heat run(uint32_t seconds, uint64_t per_second)
{
    for (uint32_t i = 0; i < seconds; i++) {
        table_load_count(&map, TABLE, per_second / 2);
        table_load_count(&map, TABLE, per_second / 2);
        now += SECOND;
        table_load_end_round(&map, &limits, now);
    }
    return table_load_of(&map, TABLE);
}

static void test_hot_after_a_while(void **state)
{
    assert_int_equal(table_load_of(&map, TABLE), TABLE_LOAD_NORMAL);
    assert_int_equal(run(1, 1000000000), TABLE_LOAD_NORMAL);
    assert_int_equal(run(100, 900), TABLE_LOAD_NORMAL);
    assert_int_equal(run(5, 10000), TABLE_LOAD_NORMAL);
    assert_int_equal(run(100, 900), TABLE_LOAD_NORMAL);
    assert_int_equal(run(20, 2000), TABLE_LOAD_NORMAL);
    assert_int_equal(run(1, 0), TABLE_LOAD_NORMAL);
    assert_int_equal(run(15, 2000), TABLE_LOAD_HOT);
    assert_int_equal(run(10, 0), TABLE_LOAD_NORMAL);
}

static void test_cold_after_a_long_while(void **state)
{
    assert_int_equal(run(COLD_S - 10, 200), TABLE_LOAD_NORMAL);
    assert_int_equal(table_load_of(&map, IDLE), TABLE_LOAD_NORMAL);
    assert_int_equal(run(20, 200), TABLE_LOAD_NORMAL);
    assert_int_equal(table_load_of(&map, IDLE), TABLE_LOAD_COLD);
    assert_int_equal(run(COLD_S - 10, 0), TABLE_LOAD_NORMAL);
    assert_int_equal(run(20, 100), TABLE_LOAD_COLD);
    assert_int_equal(run(50, 0), TABLE_LOAD_COLD);
    assert_int_equal(map.tables.count, 0);
    table_load_reset(&map);
    assert_int_equal(run(10, 0), TABLE_LOAD_NORMAL);
}

static void test_switched_off(void **state)
{
    limits.per_second = 0;
    assert_int_equal(run(2 * COLD_S, 1000000), TABLE_LOAD_COLD);
    limits = (struct table_load_limits){LIMIT, TABLE_LOAD_NEVER, TABLE_LOAD_NEVER};
    assert_int_equal(run(2 * COLD_S, 1000000), TABLE_LOAD_NORMAL);
    assert_int_equal(run(2 * COLD_S, 0), TABLE_LOAD_NORMAL);
    assert_int_equal(map.tables.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_hot_after_a_while, begin, begin),
        cmocka_unit_test_setup_teardown(test_cold_after_a_long_while, begin, begin),
        cmocka_unit_test_setup_teardown(test_switched_off, begin, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
