/* The cache of a call site keeps the patterns that recur, within its share of memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "types/func/string/regex_cache.h"

struct outcome {
    uint64_t compile_count, peak_bytes;
};

/* Looks up `pattern_count` patterns in turn, `round_count` times, and checks each one. */
static struct outcome cycle(uint32_t pattern_count, uint32_t round_count, uint64_t limit_bytes)
{
    struct mem_account account = {.limit_bytes = limit_bytes};
    struct arena keep;
    struct func_state *site = NULL;
    struct func_call call = {.keep = &keep, .state = &site};
    arena_init(&keep, &account);
    for (uint32_t i = 0; i < pattern_count * round_count; i++) {
        char text[32];
        uint32_t len = (uint32_t)snprintf(text, sizeof text, "<word %u>", i % pattern_count);
        struct bytes_view pattern = view_of(text, len);
        struct regex *regex;
        struct err err;
        bool is_found;
        assert_int_equal(regex_cache_get(&call, &pattern, REGEX_ARE, &regex, &err), 0);
        assert_int_equal(regex_find(regex, (const uint8_t *)text, len, 0, NULL, 0, &is_found, &err),
                         0);
        assert_true(is_found);
    }

    struct outcome outcome = {regex_cache_compile_count(site), account.peak_bytes};
    site->done(site);
    arena_done(&keep);
    assert_int_equal(account.used_bytes, 0);
    return outcome;
}

static void test_recurring_patterns_stay(void **state)
{
    assert_int_equal(cycle(32, 20, 0).compile_count, 32);
    assert_in_range(cycle(500, 20, 0).compile_count, 500, 3 * 500);
}

static void test_single_patterns_take_no_memory(void **state)
{
    assert_in_range(cycle(2000, 1, 0).peak_bytes, 1, 2 * cycle(32, 1, 0).peak_bytes);
}

static void test_memory_is_limited(void **state)
{
    enum { LIMIT_BYTES = 8 << 20 };
    assert_true(cycle(1000, 3, 0).peak_bytes > LIMIT_BYTES / 4);
    assert_in_range(cycle(1000, 3, LIMIT_BYTES).peak_bytes, 1, LIMIT_BYTES / 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_recurring_patterns_stay),
        cmocka_unit_test(test_single_patterns_take_no_memory),
        cmocka_unit_test(test_memory_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
