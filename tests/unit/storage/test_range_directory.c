/* Compares directories that learn random splits and moves in any order with a plain array. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/prng.h"
#include "storage/txn/group/range_directory.h"

enum { TABLE = 100, ROOT = 2, SHARDS = 2, KEYS = 12, CHANGES = 10, SEEDS = 300 };

static const uint8_t letters[] = "abcdefghijkl";

/* Returns the keys from `first` up to `end`. The outermost spans are unbounded. */
static struct kv_span span_of(uint32_t first, uint32_t end)
{
    return (struct kv_span){&letters[first], end < KEYS ? &letters[end] : NULL, first > 0,
                            end < KEYS};
}

struct truth {
    uint32_t groups[SHARDS][KEYS], epochs[SHARDS][KEYS];
};

static struct range_map draw_change(struct prng *prng, uint32_t epoch, struct truth *truth,
                                    struct arena *arena)
{
    uint16_t shard = (uint16_t)prng_below(prng, SHARDS);
    uint32_t first = (uint32_t)prng_below(prng, KEYS);
    uint32_t end = (uint32_t)prng_range(prng, first + 1, KEYS);
    uint32_t group = ROOT + (uint32_t)prng_below(prng, 3);
    for (uint32_t key = first; key < end; key++) {
        truth->groups[shard][key] = group - ROOT;
        truth->epochs[shard][key] = epoch;
    }

    struct kv_span span = span_of(first, end);
    struct range_map map = range_map_make(shard, &span, 1, group, epoch, arena);
    map.members = arena_memdup(arena, &group, sizeof group);
    map.member_count = 1;
    return map;
}

static uint32_t count_runs(const uint32_t *values, uint32_t first, uint32_t end)
{
    uint32_t count = 1;
    for (uint32_t key = first + 1; key < end; key++)
        count += values[key] != values[key - 1];
    return count;
}

static void check_span(const struct range_map *map, const struct truth *truth, uint16_t shard,
                       uint32_t first, uint32_t end, struct arena *arena)
{
    const uint32_t *groups = truth->groups[shard];
    struct kv_range range = {TABLE, shard, ROOT, span_of(first, end)};
    struct kv_ranges pieces = range_map_cut(map, &range, true, arena);
    assert_int_equal(pieces.count, count_runs(groups, first, end));
    assert_int_equal(range_map_cut(map, &range, false, arena).count,
                     count_runs(truth->epochs[shard], first, end));
    assert_int_equal(range_map_find_owner(map, &range),
                     pieces.count == 1 ? ROOT + groups[first] : 0);

    for (uint32_t key = 0; key < KEYS; key++) {
        range.span = (struct kv_span){.start = &letters[key], .start_len = 1, .point = true};
        assert_int_equal(range_map_find_owner(map, &range), ROOT + groups[key]);

        uint32_t sum = 0;
        for (uint32_t i = 0; i < pieces.count; i++)
            if (range_spans_overlap(&pieces.items[i].span, &range.span))
                sum += pieces.items[i].group;
        assert_int_equal(sum, key >= first && key < end ? ROOT + groups[key] : 0);
    }
}

static void check_directory(struct range_directory *directory, const struct truth *truth,
                            struct arena *arena)
{
    const struct range_map *map = range_directory_lock(directory, TABLE);
    for (uint32_t i = 0; i < SHARDS * KEYS; i++)
        for (uint32_t end = i % KEYS + 1; end <= KEYS; end++)
            check_span(map, truth, (uint16_t)(i / KEYS), i % KEYS, end, arena);
    range_directory_unlock(directory);
}

/* Sends the changes since *known, and returns their size. */
static size_t send_changes(struct range_directory *from, struct range_directory *to,
                           uint32_t *known)
{
    struct buf changes = {0};
    buf_reserve(&changes, 1);
    *known = range_directory_put_changes(from, *known, &changes);
    assert_true(range_directory_take_changes(to, buf_reader_of(changes.data, changes.len)));
    size_t size = changes.len;
    buf_done(&changes);
    return size;
}

static void test_the_order_of_news_does_not_matter(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct prng prng;
        struct arena arena;
        struct range_directory leader, gateway;
        prng_init(&prng, seed);
        arena_init(&arena, NULL);
        range_directory_init(&leader);
        range_directory_init(&gateway);

        struct truth truth = {0};
        struct range_map changes[CHANGES];
        for (uint32_t i = 0; i < CHANGES; i++)
            changes[i] = draw_change(&prng, i + 1, &truth, &arena);

        uint32_t known = 0;
        for (uint32_t left = CHANGES; left; left--) {
            struct range_map *next = &changes[prng_below(&prng, left)];
            range_directory_merge(&leader, TABLE, next);
            *next = changes[left - 1];
            if (left == 1 || prng_chance(&prng, 0.5))
                send_changes(&leader, &gateway, &known);
        }
        check_directory(&leader, &truth, &arena);
        check_directory(&gateway, &truth, &arena);

        /* What comes back is not news, so the exchange ends. */
        send_changes(&gateway, &leader, &(uint32_t){0});
        assert_int_equal(send_changes(&leader, &gateway, &known), 0);

        range_directory_merge(&leader, TABLE, &(struct range_map){.is_dropped = true});
        send_changes(&gateway, &leader, &(uint32_t){0});
        send_changes(&leader, &gateway, &known);
        assert_false(range_directory_may_have(&leader, TABLE));
        assert_false(range_directory_may_have(&gateway, TABLE));

        range_directory_done(&leader);
        range_directory_done(&gateway);
        arena_done(&arena);
    }
}

static void test_a_split_sends_only_its_own_range(void **state)
{
    enum { SPLITS = 1000, BYTES_MAX = 20 };
    struct arena arena;
    struct range_directory leader, gateway;
    arena_init(&arena, NULL);
    range_directory_init(&leader);
    range_directory_init(&gateway);

    for (uint32_t i = 1, known = 0; i <= SPLITS; i++) {
        uint8_t key[sizeof i];
        store_be32(key, i);
        struct kv_span upper = {.start = key, .start_len = sizeof key};
        struct range_map split = range_map_make(0, &upper, 1, ROOT, i, &arena);
        range_directory_merge(&leader, TABLE, &split);
        assert_in_range(send_changes(&leader, &gateway, &known), 1, BYTES_MAX);
    }
    assert_int_equal(gateway.move_count, 0);

    range_directory_done(&leader);
    range_directory_done(&gateway);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_order_of_news_does_not_matter),
        cmocka_unit_test(test_a_split_sends_only_its_own_range),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
