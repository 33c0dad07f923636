/* The sample of a group's keys gives the rates of tablets, and tells which grow at their end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hash.h"
#include "storage/txn/group/key_load.h"

#define SECOND UINT64_C(1000000000)

enum { SERIAL = 1, RANDOM, USES = 50000 };

static void note(struct key_load *load, storage_id storage, bool is_write, uint64_t value)
{
    uint8_t key[8];
    store_be64(key, value);
    key_load_note(load, (struct key_use){storage, 0, is_write, sizeof key, key});
}

static struct kv_range_stats describe(struct key_load *load, storage_id storage, const char *start,
                                      uint64_t now_ns)
{
    struct kv_span span = {.start = (const uint8_t *)start, .start_len = (uint32_t)strlen(start)};
    struct kv_range_stats tablet = {.range = {.storage = storage, .span = span}};
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_range_report report = {&tablet, 1};
    key_load_describe(key_load_copy(load, now_ns, &arena), &report, &arena);
    arena_done(&arena);
    return tablet;
}

static void test_rates(void **state)
{
    struct key_load load;
    key_load_init(&load);
    key_load_want(&load, 0);
    for (uint64_t i = 0; i < USES; i++) {
        note(&load, SERIAL, true, i);
        note(&load, SERIAL, false, 0);
        note(&load, RANDOM, true, hash_u64(i, 1));
    }

    key_load_age(&load, 10 * SECOND);
    struct kv_range_stats serial = describe(&load, SERIAL, "", 10 * SECOND);
    assert_in_range((uint64_t)serial.reads, 4000, 6000);
    assert_in_range((uint64_t)serial.writes, 4000, 6000);
    assert_true(serial.grows_at_end);

    struct kv_range_stats upper_half = describe(&load, RANDOM, "\x80", 10 * SECOND);
    assert_in_range((uint64_t)upper_half.writes, 1800, 3200);
    assert_false(upper_half.reads > 0 || upper_half.grows_at_end);

    key_load_age(&load, 20 * SECOND);
    assert_false(describe(&load, SERIAL, "", 20 * SECOND).writes > 0);
    key_load_age(&load, 60 * SECOND);
    assert_false(key_load_is_wanted(&load));
    key_load_done(&load);
}

static struct kv_range_stats tablet_of(storage_id storage, uint16_t shard, const char *start,
                                       const char *end)
{
    struct kv_span span = {.start = (const uint8_t *)start,
                           .start_len = (uint32_t)strlen(start),
                           .end = (const uint8_t *)end,
                           .end_len = end ? (uint32_t)strlen(end) : 0};
    return (struct kv_range_stats){.range = {.storage = storage, .shard = shard, .span = span}};
}

/* A key counts for the one tablet that has it, and for none if another group owns it. */
static void test_several_tablets(void **state)
{
    struct kv_range_stats tablets[] = {tablet_of(2, 0, "c", "f"), tablet_of(2, 0, "f", "h"),
                                       tablet_of(2, 0, "p", NULL), tablet_of(2, 2, "", "b"),
                                       tablet_of(4, 0, "", NULL)};
    static const uint32_t letter_counts[] = {3, 2, 11, 1, 26};

    struct key_load load;
    key_load_init(&load);
    key_load_want(&load, 0);
    for (const uint8_t *key = (const uint8_t *)"abcdefghijklmnopqrstuvwxyz"; *key; key++)
        for (storage_id storage = 1; storage <= 5; storage++)
            for (uint16_t shard = 0; shard < 3; shard++) {
                key_load_note(&load, (struct key_use){storage, shard, false, 1, key});
                key_load_note(&load, (struct key_use){storage, shard, true, 1, key});
            }

    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_range_report report = {tablets, sizeof tablets / sizeof *tablets};
    key_load_describe(key_load_copy(&load, SECOND, &arena), &report, &arena);
    for (uint32_t i = 0; i < report.count; i++) {
        assert_int_equal((uint64_t)tablets[i].reads, letter_counts[i]);
        assert_int_equal((uint64_t)tablets[i].writes, letter_counts[i]);
        assert_int_equal(tablets[i].grows_at_end, letter_counts[i] > 3);
    }
    arena_done(&arena);
    key_load_done(&load);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rates),
                                       cmocka_unit_test(test_several_tablets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
