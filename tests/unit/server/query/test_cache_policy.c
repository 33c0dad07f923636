/* Counts the hits of the eviction policy for plans and statistics under typical patterns of use. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash.h"
#include "server/query/plan/cache_policy.h"

enum { KEYS = 20000, CAPACITY = 1000, ITEM_BYTES = 16384, KEPT = 16 };

static struct cache_policy policy;
static struct cache_item items[KEYS];

static int open_cache(void **state)
{
    uint64_t bytes_max = (uint64_t)CAPACITY * ITEM_BYTES;
    memset(items, 0, sizeof items);
    cache_policy_init(&policy, (struct cache_limits){bytes_max, bytes_max / 8, KEPT});
    return 0;
}

static int close_cache(void **state)
{
    for (struct cache_item *item; (item = cache_policy_any(&policy));)
        cache_policy_remove(&policy, item);
    assert_int_equal(policy.hot.size_bytes + policy.cold.size_bytes, 0);
    cache_policy_done(&policy);
    return 0;
}

static bool is_cached(uint32_t key)
{
    return list_node_is_in(&items[key].link);
}

static void add(uint32_t key, uint64_t size_bytes)
{
    cache_policy_add(&policy, &items[key], hash_u64(key, 0), size_bytes);
    for (struct cache_item *victim; (victim = cache_policy_victim(&policy, false));)
        cache_policy_remove(&policy, victim);
}

/* Uses each key twice in a row, as a statement does. Returns the hits of the last round. */
static uint32_t take_turns(uint32_t first, uint32_t count, uint32_t rounds)
{
    uint32_t hits = 0;
    while (rounds--) {
        hits = 0;
        for (uint32_t key = first; key < first + count; key++) {
            hits += is_cached(key);
            if (is_cached(key))
                cache_policy_touch(&policy, &items[key]);
            else
                add(key, ITEM_BYTES);
            cache_policy_touch(&policy, &items[key]);
            assert_true(policy.hot.size_bytes + policy.cold.size_bytes <= policy.limits.bytes_max);
        }
    }
    return hits;
}

static void test_keys_that_fit_all_hit(void **state)
{
    assert_int_equal(take_turns(0, 800, 4), 800);
}

static void test_more_keys_keep_a_part(void **state)
{
    assert_in_range(take_turns(0, CAPACITY + 100, 4), 850, CAPACITY);
    assert_in_range(take_turns(0, 5 * CAPACITY, 4), 850, CAPACITY);
}

static void test_single_uses_displace_nothing(void **state)
{
    take_turns(0, 800, 4);
    take_turns(1000, KEYS - 1000, 1);
    assert_true(policy.cold.size_bytes <= policy.limits.cold_bytes_max);
    assert_int_equal(take_turns(0, 800, 1), 800);
}

static void test_new_keys_replace_unused_ones(void **state)
{
    take_turns(0, 800, 4);
    assert_int_equal(take_turns(1000, 800, 4), 800);
}

static void test_newest_items_stay(void **state)
{
    for (uint32_t key = 0; key < 2 * KEPT; key++)
        add(key, policy.limits.bytes_max / 2);
    for (uint32_t key = 0; key < 2 * KEPT; key++)
        assert_int_equal(is_cached(key), key >= KEPT);
    add(0, ITEM_BYTES);
    assert_true(is_cached(0));
}

static void test_favored_items_fill_free_room(void **state)
{
    for (uint32_t key = 0; key < 2 * CAPACITY; key++) {
        add(key, ITEM_BYTES);
        cache_policy_favor(&policy, &items[key]);
    }
    assert_int_equal(take_turns(0, 800, 1), 800);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_cache, close_cache)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_keys_that_fit_all_hit),
        TEST(test_more_keys_keep_a_part),
        TEST(test_single_uses_displace_nothing),
        TEST(test_new_keys_replace_unused_ones),
        TEST(test_newest_items_stay),
        TEST(test_favored_items_fill_free_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
