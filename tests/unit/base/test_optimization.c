/* The modes of debug_optimizations, and the errors for a list that is not valid. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/config/optimization.h"

static void configure(const char *text)
{
    struct err err;
    assert_int_equal(optimization_configure(text, &err), 0);
}

static void test_modes_move_their_kinds(void **state)
{
    configure("eager");
    assert_int_equal(OPTIMIZATION(window_slide_rows), 1);
    assert_int_equal(OPTIMIZATION(first_batch_rows), 1);
    assert_true(OPTIMIZATION_CHOOSES(minmax_index, false));
    configure("off");
    assert_int_equal(OPTIMIZATION(window_slide_rows), OPTIMIZATION_NEVER);
    assert_int_equal(OPTIMIZATION(first_batch_rows), 2048);
    assert_false(OPTIMIZATION_CHOOSES(minmax_index, true));
    configure("");
    assert_int_equal(OPTIMIZATION(window_slide_rows), 16);
    assert_true(OPTIMIZATION_CHOOSES(minmax_index, true));
    assert_false(OPTIMIZATION_CHOOSES(minmax_index, false));
}

static void test_later_items_override_earlier_ones(void **state)
{
    configure("eager, minmax_index=off,window_slide_rows=5, first_batch_rows=normal, retry");
    assert_int_equal(OPTIMIZATION(minmax_index), 0);
    assert_int_equal(OPTIMIZATION(window_slide_rows), 5);
    assert_int_equal(OPTIMIZATION(first_batch_rows), 2048);
    assert_true(OPTIMIZATION_IS_FORCED(index_scan));
}

static void test_seeds_draw_each_entry_independently(void **state)
{
    unsigned combinations = 0;
    for (int seed = 0; seed < 200; seed++) {
        char text[16];
        snprintf(text, sizeof text, "seed=%d", seed);
        configure(text);
        combinations |= 1U << (3 * OPTIMIZATION(minmax_index) + OPTIMIZATION(index_scan));
    }
    assert_int_equal(combinations, (1U << 9) - 1);
}

static void test_an_invalid_list_changes_nothing(void **state)
{
    static const char *const lists[] = {
        "eager, fast",
        "eager, nothing=1",
        "eager, minmax_index",
        "eager, minmax_index=1",
        "window_slide_rows=0",
        "window_slide_rows=17",
        "window_slide_rows=",
        "window_slide_rows=5x",
        "scale=0",
        "scale=",
        "scale=10001",
        "scale=9x",
    };
    configure("normal");
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        struct err err;
        assert_int_equal(optimization_configure(lists[i], &err), ERR_INVALID_PARAMETER_VALUE);
        assert_int_equal(OPTIMIZATION(window_slide_rows), 16);
    }
}

static void test_a_scale_divides_sizes_down_to_their_minimums(void **state)
{
    configure("scale=1024");
    assert_int_equal(OPTIMIZATION(memtable_bytes), 32 << 10);
    assert_int_equal(OPTIMIZATION(many_groups_bytes), 256 << 10);
    assert_int_equal(OPTIMIZATION(large_snapshot_bytes), 16 << 10);
    assert_int_equal(optimization_scale(1 << 20, 1), 1024);
    assert_int_equal(optimization_scale(1 << 20, 4096), 4096);
    assert_int_equal(optimization_scale(0, 4096), 0);

    configure("eager");
    assert_int_equal(optimization_scale(1 << 20, 1), 1 << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_modes_move_their_kinds),
        cmocka_unit_test(test_later_items_override_earlier_ones),
        cmocka_unit_test(test_seeds_draw_each_entry_independently),
        cmocka_unit_test(test_an_invalid_list_changes_nothing),

        cmocka_unit_test(test_a_scale_divides_sizes_down_to_their_minimums),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
