/* Compares the overlaps that column_oid.h computes with the OIDs that columns get. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "planner/catalog/column_oid.h"
#include "planner/catalog/dependency.h"

static void test_every_overlap_is_found(void **state)
{
    const struct cat_column column = {0};
    struct cat_object newer = {.oid = 5000000}, older = {0};
    uint32_t last = cat_default_oid(&newer, &column) + COLUMN_OID_STRIDE - 1, count = 0;
    for (older.oid = newer.oid - 1; older.oid; older.oid--)
        if (last - cat_default_oid(&older, &column) < 2 * COLUMN_OID_STRIDE - 1)
            assert_int_equal(column_oid_find_overlap(newer.oid, count++), older.oid);
    assert_int_equal(count, 6);
    assert_int_equal(column_oid_find_overlap(newer.oid, count), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_overlap_is_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
