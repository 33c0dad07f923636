/* A pool trims the stacks that a burst has left, and reuses the others first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/stack_int.h"

enum { BURST = 100, WARM = 64 };

/* The mark is on the stack's lowest page, and so disappears when the stack is trimmed. */
static struct stack *take_and_mark(struct stack_pool *pool, uint32_t *marked_count)
{
    struct stack *stack = stack_take(pool, STACK_BYTES);
    assert_non_null(stack);
    *marked_count += stack->lo[0];
    stack->lo[0] = 1;
    return stack;
}

/* Returns how many of the stacks still had their pages. */
static uint32_t run_burst(struct stack_pool *pool, uint32_t count)
{
    struct stack *stacks[BURST];
    uint32_t marked_count = 0;
    for (uint32_t i = 0; i < count; i++)
        stacks[i] = take_and_mark(pool, &marked_count);
    for (uint32_t i = 0; i < count; i++)
        stack_give(pool, stacks[i]);
    return marked_count;
}

static void test_after_burst(void **state)
{
    struct stack_pool pool = {.keep_max = BURST};
    assert_int_equal(run_burst(&pool, BURST), 0);

    for (uint32_t count = 1; count <= WARM; count++)
        assert_int_equal(run_burst(&pool, count), count);
    assert_int_equal(run_burst(&pool, BURST), WARM);

    assert_int_equal(pool.count, BURST);
    stack_pool_empty(&pool);
    assert_int_equal(run_burst(&pool, 1), 0);
    stack_pool_empty(&pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_after_burst)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
