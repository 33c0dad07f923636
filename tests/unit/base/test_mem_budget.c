/* test_mem_budget.c: the accounts, shares and levels of pressure of the node's memory budget. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"

#define MB (INT64_C(1) << 20)

static void test_no_limit(void **state)
{
    mem_budget_set_limit(0);
    mem_budget_set_resident(100000 * MB);
    assert_true(mem_budget_has_room(BUDGET_LOCKS, 100000 * MB));
    assert_false(mem_budget_should_shrink(BUDGET_LOCKS));
}

static void test_share(void **state)
{
    struct err err;
    uint64_t charged = 0;
    mem_budget_set_limit(100 * MB);
    mem_budget_set_resident(0);
    mem_budget_track(BUDGET_LOCKS, &charged, mem_budget_share(BUDGET_LOCKS) - MB);
    assert_true(mem_budget_should_shrink(BUDGET_LOCKS));
    assert_true(mem_budget_has_room(BUDGET_LOCKS, MB));
    assert_int_equal(mem_budget_check(BUDGET_LOCKS, MB + 1, "locks", &err), ERR_OUT_OF_MEMORY);
    assert_int_equal(mem_budget_refusals(BUDGET_LOCKS), 1);
    assert_false(mem_budget_should_shrink(BUDGET_RPC));
    mem_budget_track(BUDGET_LOCKS, &charged, 0);
    assert_int_equal(mem_budget_used(BUDGET_LOCKS), 0);
}

static void test_blocks(void **state)
{
    void *block = mem_budget_resize(BUDGET_RPC, mem_budget_alloc(BUDGET_RPC, 100), MB);
    assert_in_range(mem_budget_used(BUDGET_RPC), MB, 2 * MB);
    mem_budget_free(BUDGET_RPC, block);
    assert_int_equal(mem_budget_used(BUDGET_RPC), 0);
}

static void test_tagged_buffer_counts_once(void **state)
{
    struct buf buf = {.data = aligned_alloc(MEM_TAG_ALIGNMENT, MB), .cap = MB};
    mem_tag_open();
    mem_tag_buf(BUDGET_STATEMENTS, &buf);
    mem_tag_buf(BUDGET_RPC, &buf);
    mem_tag_buf(BUDGET_STATEMENTS, &buf);
    assert_int_equal(mem_budget_used(BUDGET_STATEMENTS), 0);
    assert_in_range(mem_budget_used(BUDGET_RPC), MB, 2 * MB - 1);
    mem_untag_buf(&buf);
    assert_int_equal(mem_budget_used(BUDGET_RPC), 0);
    buf_done(&buf);
}

static void test_unexplained_memory_causes_pressure(void **state)
{
    mem_budget_set_limit(100 * MB);
    for (enum mem_pressure level = MEM_PRESSURE_SHRINK; level <= MEM_PRESSURE_CANCEL; level++) {
        mem_budget_set_resident(mem_budget_threshold(level) - 1);
        assert_int_equal(mem_budget_pressure(), level - 1);
        mem_budget_set_resident(mem_budget_threshold(level));
        assert_int_equal(mem_budget_pressure(), level);
        assert_true(mem_budget_should_shrink(BUDGET_PLANS));
        assert_int_equal(mem_budget_has_room(BUDGET_PLANS, 0), level == MEM_PRESSURE_SHRINK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_limit),
        cmocka_unit_test(test_share),
        cmocka_unit_test(test_blocks),
        cmocka_unit_test(test_tagged_buffer_counts_once),
        cmocka_unit_test(test_unexplained_memory_causes_pressure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
