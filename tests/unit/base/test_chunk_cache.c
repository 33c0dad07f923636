/* test_chunk_cache.c: tests the cache's bounds, and arenas that get used chunks from it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/chunk_cache.h"
#include "base/mem.h"

#if defined(__SANITIZE_ADDRESS__)
enum { KEPT_BYTES = 0 };
#else
enum { KEPT_BYTES = CHUNK_CACHE_LIST_BYTES };
#endif

/* Offers chunks until one is refused, and returns the bytes that were accepted. */
static size_t fill_list(size_t size)
{
    for (size_t kept = 0;; kept += size) {
        void *chunk = mem_alloc(size);
        if (!chunk_cache_offer(chunk, size)) {
            free(chunk);
            return kept;
        }
    }
}

static void test_bounds(void **state)
{
    assert_int_equal(fill_list(1024), 0);

    chunk_cache_open();
    assert_int_equal(fill_list(1024), KEPT_BYTES);
    assert_int_equal(fill_list(8192), KEPT_BYTES);
    assert_int_equal(fill_list(2064) + fill_list(3072) + fill_list(16384), 0);
    assert_null(chunk_cache_take(1040));
    assert_null(chunk_cache_take(2048));

    chunk_cache_close();
    assert_null(chunk_cache_take(1024));
    assert_int_equal(fill_list(1024), 0);
}

static void test_arenas_zero_and_charge_used_chunks(void **state)
{
    enum { COUNT = 150, FIRST_BYTES_MAX = 5000 };
    static const uint8_t zeros[FIRST_BYTES_MAX];
    uint8_t ones[FIRST_BYTES_MAX], *blocks[COUNT];
    struct mem_account top = {0}, account = {.parent = &top};
    struct arena arena;
    memset(ones, 1, sizeof ones);
    arena_init(&arena, &account);
    chunk_cache_open();

    for (size_t first = 0; first < FIRST_BYTES_MAX; first += 15) {
        for (size_t i = 0; i < COUNT; i++) {
            blocks[i] = arena_zalloc(&arena, i ? i : first);
            assert_int_equal(memcmp(blocks[i], zeros, i ? i : first), 0);
            memset(blocks[i], 1, i ? i : first);
        }
        for (size_t i = 0; i < COUNT; i++)
            assert_int_equal(memcmp(blocks[i], ones, i ? i : first), 0);
        assert_int_equal(top.used_bytes, arena.total_bytes);

        arena_reset(&arena);
        assert_int_equal(top.used_bytes, arena.total_bytes);
        arena_done(&arena);
        assert_int_equal(top.used_bytes + account.used_bytes, 0);
    }
    chunk_cache_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_bounds),
                                       cmocka_unit_test(test_arenas_zero_and_charge_used_chunks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
