#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/encoding/key_bucket.h"
#include "base/runtime/env.h"
#include "base/runtime/hlc.h"
#include "server/session/row_id.h"

static uint64_t wall_us = UINT64_C(1700000000000000);
static uint64_t read_wall(struct env *env)
{
    return wall_us;
}
static const struct env_ops ops = {.wall_us = read_wall, .boot_ns = read_wall};
static struct env env = {.ops = &ops};

/* One life of a node that inserts `n` rows: every number must be above `*last`, which all later
 * ones have to pass. The clock is as the log brings it back, and as the commit leaves it. */
static void live(uint32_t life, int n, hlc_time *commit, uint64_t *last)
{
    struct hlc clock;
    _Atomic uint64_t given = 0;
    hlc_init(&clock, &env, 250000);
    hlc_merge_trusted(&clock, *commit);
    for (int i = 0; i < n; i++) {
        uint64_t id = row_id_next(&clock, &given, life, 1, 1);
        assert_true(id > *last && (int64_t)id > 0);
        *last = id;
    }
    *commit = hlc_now(&clock);
    hlc_done(&clock);
}

static void test_clock_set_back(void **state)
{
    hlc_time commit = 0;
    uint64_t last = 0;
    live(1, 1000, &commit, &last);
    wall_us -= UINT64_C(3600000000);
    for (uint32_t i = 0; i < 5; i++)
        live(1, 200000, &commit, &last); /* without the help of the life's number */
}

static void test_nodes_and_lives_differ(void **state)
{
    struct hlc clock;
    uint64_t seen[8];
    hlc_init(&clock, &env, 250000);
    for (uint32_t i = 0; i < 8; i++) {
        _Atomic uint64_t given = UINT64_C(1) << 53; /* all at the same moment */
        seen[i] = row_id_next(&clock, &given, i / 2, 63 + i % 2, 1);
        for (uint32_t k = 0; k < i; k++)
            assert_true(seen[k] != seen[i]);
    }
    hlc_done(&clock);
}

/* What a store of the first version holds is never met. */
static void test_above_the_first_version(void **state)
{
    struct hlc clock;
    _Atomic uint64_t given = 0;
    hlc_init(&clock, &env, 250000);
    assert_true(row_id_next(&clock, &given, 1, 1, 1) > UINT64_C(1) << 62);
    hlc_done(&clock);
}

/* A bucket that has used all its ticks overflows into the other buckets of its shard. After a
 * restart, none of the earlier IDs is used again. */
static void test_buckets(void **state)
{
    enum { SHARDS = 300, BUCKET = 5, IN_SHARD = 3, TICKS = 10 };
    uint64_t seen[2 * IN_SHARD * TICKS], id;
    uint32_t n = 0;
    struct hlc clock;
    hlc_init(&clock, &env, 250000);
    for (uint32_t lives = 1; lives <= 2; lives++) {
        struct row_id_buckets *buckets = row_id_buckets_create(&clock);
        wall_us += (uint64_t)TICKS * 64;
        for (uint32_t i = 0; (id = row_id_next_in_bucket(buckets, &clock, BUCKET, SHARDS, 1, 1, 1));
             i++) {
            uint32_t bucket = (uint32_t)(id >> KEY_ROW_ID_BUCKET_SHIFT) % KEY_BUCKETS;
            assert_true((int64_t)id < 0 && i < IN_SHARD * TICKS);
            assert_true((bucket == BUCKET) == (i < TICKS));
            assert_int_equal(key_bucket_shard(bucket, SHARDS), key_bucket_shard(BUCKET, SHARDS));
            for (uint32_t k = 0; k < n; k++)
                assert_true(seen[k] != id);
            seen[n++] = id;
        }
        assert_int_equal(n, lives * IN_SHARD * TICKS);
        free(buckets);
    }
    hlc_done(&clock);
}

/* An ID that has been shifted is older than all that are generated later. */
static void test_old_ids_do_not_recur(void **state)
{
    struct hlc clock;
    hlc_init(&clock, &env, 250000);
    struct row_id_buckets *source = row_id_buckets_create(&clock);
    struct row_id_buckets *target = row_id_buckets_create(&clock);
    wall_us += 1000;
    uint64_t id = row_id_next_in_bucket(source, &clock, 7, 3, 1, 1, 1);
    uint64_t shifted = row_id_shift(id, row_id_choose_shift(&clock, wall_us));
    assert_true(row_id_next_in_bucket(target, &clock, 7, 3, 1, 1, 1) > shifted);
    assert_int_equal(shifted >> KEY_ROW_ID_BUCKET_SHIFT, id >> KEY_ROW_ID_BUCKET_SHIFT);
    hlc_merge_trusted(&clock, hlc_make(wall_us + UINT64_C(3600000000), 0));
    assert_true(row_id_choose_shift(&clock, wall_us) > 0);
    hlc_merge_trusted(&clock, hlc_make(wall_us + UINT64_C(3661000000), 0));
    assert_int_equal(row_id_choose_shift(&clock, wall_us), 0);
    assert_true(row_id_next_in_bucket(target, &clock, 7, 3, 1, 1, 1) > id);
    free(source);
    free(target);
    hlc_done(&clock);
}

/* Nodes whose numbers differ by a multiple of 64 get different IDs from equal clocks. */
static void test_banks(void **state)
{
    enum { EACH = 20 };
    uint64_t seen[ROW_ID_BANKS * EACH];
    uint32_t n = 0;
    for (uint32_t node = 64; node <= 64 * ROW_ID_BANKS; node += 64) {
        struct hlc clock;
        _Atomic uint64_t given = 0;
        hlc_init(&clock, &env, 250000);
        for (int i = 0; i < EACH; i++, n++) {
            seen[n] = row_id_next(&clock, &given, 1, node, ROW_ID_BANKS);
            for (uint32_t k = 0; k < n; k++)
                assert_true(seen[k] != seen[n]);
        }
        hlc_done(&clock);
    }
}

static void test_banks_in_buckets(void **state)
{
    enum { EACH = 20 };
    uint64_t seen[ROW_ID_BANKS * EACH], start_us = wall_us;
    uint32_t n = 0;
    for (uint32_t node = 1; node <= 64 * ROW_ID_BANKS; node += 64) {
        struct hlc clock;
        wall_us = start_us;
        hlc_init(&clock, &env, 250000);
        struct row_id_buckets *buckets = row_id_buckets_create(&clock);
        wall_us += 1000000;
        for (int i = 0; i < EACH; i++, n++) {
            seen[n] = row_id_next_in_bucket(buckets, &clock, 7, 3, 1, node, ROW_ID_BANKS);
            uint32_t bucket = (uint32_t)(seen[n] >> KEY_ROW_ID_BUCKET_SHIFT) % KEY_BUCKETS;
            assert_true(seen[n] && key_bucket_shard(bucket, 3) == key_bucket_shard(7, 3));
            for (uint32_t k = 0; k < n; k++)
                assert_true(seen[k] != seen[n]);
        }
        free(buckets);
        hlc_done(&clock);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_banks),
        cmocka_unit_test(test_banks_in_buckets),
        cmocka_unit_test(test_clock_set_back),
        cmocka_unit_test(test_nodes_and_lives_differ),
        cmocka_unit_test(test_above_the_first_version),
        cmocka_unit_test(test_buckets),
        cmocka_unit_test(test_old_ids_do_not_recur),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
