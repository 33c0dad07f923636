/* Tests that a memtable finds the next key, in whatever order the versions were inserted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/lsm/memtable.h"

enum { KEYS = 20, VERSIONS = 1000 };

static void check_next_keys(const struct memtable *m)
{
    for (const struct mem_node *n = memtable_first(m); n; n = mem_node_next(n)) {
        const struct mem_node *expected = n;
        while (expected && mem_node_key(expected)[1] == mem_node_key(n)[1])
            expected = mem_node_next(expected);
        assert_ptr_equal(memtable_next_key(m, n), expected);
    }
}

static void test_next_key(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int order = 0; order < 3; order++) {
        struct memtable *m = memtable_create();
        for (hlc_time i = 1; i < VERSIONS; i++) {
            const uint8_t key[] = {1, (uint8_t)prng_below(&prng, KEYS)};
            const hlc_time times[] = {i, VERSIONS - i, 1 + prng_below(&prng, VERSIONS)};
            memtable_insert(NULL, m, key, sizeof key, times[order], true, false, NULL, 0);
            if (i % KEYS == 0)
                check_next_keys(m);
        }
        memtable_unref(m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_next_key)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
