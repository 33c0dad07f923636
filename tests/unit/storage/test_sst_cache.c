/* Tests the lookups of the block cache that take no shard lock. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/sst/sst_cache.h"

enum { BLOCK_BYTES = 100, THREADS = 4, LOOKUPS = 100000 };

struct fixture {
    struct sst_cache *cache;
    _Atomic uint32_t block_count, wrong_count, thread_count;
};

struct block {
    struct sst_cached cached;
    struct fixture *fixture;
};

static void destroy_block(struct sst_cached *cached)
{
    struct block *block = container_of(cached, struct block, cached);
    atomic_fetch_sub_explicit(&block->fixture->block_count, 1, memory_order_relaxed);
    free(block);
}

static struct sst_cached *pin_block(struct fixture *f, uint64_t file, uint64_t offset)
{
    struct sst_cached *cached = sst_cache_get(f->cache, file, offset);
    if (cached)
        return cached;
    struct block *block = mem_alloc(sizeof *block);
    block->fixture = f;
    block->cached = (struct sst_cached){
        .file = file, .offset = offset, .size_bytes = BLOCK_BYTES, .destroy = destroy_block};
    atomic_fetch_add_explicit(&f->block_count, 1, memory_order_relaxed);
    return sst_cache_put(f->cache, &block->cached);
}

/* Returns the number of lookups that took a shard's lock. */
static uint64_t read_file(struct fixture *f, uint64_t file, uint64_t block_count)
{
    struct sst_cache_stats before, after;
    sst_cache_stats_get(f->cache, &before);
    for (uint64_t offset = 0; offset < block_count; offset++)
        sst_cached_unref(pin_block(f, file, offset));
    sst_cache_stats_get(f->cache, &after);
    assert_int_equal(after.hits + after.misses, before.hits + before.misses + block_count);
    return after.shard_lock_lookups - before.shard_lock_lookups;
}

static void test_cached_blocks_need_no_shard_lock(void **state)
{
    enum { BLOCKS = 20000 };
    struct fixture f = {.cache = sst_cache_create(UINT64_C(2) * BLOCKS * BLOCK_BYTES)};
    assert_int_equal(read_file(&f, 1, BLOCKS), BLOCKS);
    assert_in_range(read_file(&f, 1, BLOCKS), 1, 256);
    assert_int_equal(read_file(&f, 1, BLOCKS), 0);

    sst_cache_drop_file(f.cache, 2); /* The file has no cached block, so no shard changes. */
    assert_int_equal(read_file(&f, 1, BLOCKS), 0);
    read_file(&f, 2, 1);
    assert_in_range(read_file(&f, 1, BLOCKS), 1, 16);
    sst_cache_drop_file(f.cache, 2);
    assert_in_range(read_file(&f, 1, BLOCKS), 1, 16);

    sst_cache_drop_file(f.cache, 1);
    assert_int_equal(f.block_count, 0);
    assert_null(sst_cache_get(f.cache, 1, 0));
    sst_cache_destroy(f.cache);
}

/* Most lookups hit file 1, so that readers are admitted between the changes. */
static void *read_and_change(void *arg)
{
    struct fixture *f = arg;
    uint32_t seed = ++f->thread_count;
    for (uint64_t i = 0; i < LOOKUPS; i++) {
        uint64_t dice = hash_u64(i, seed);
        uint64_t file = dice % 97 ? 1 : 2, offset = file == 1 ? dice % 32 : dice;
        struct sst_cached *cached = pin_block(f, file, offset);
        if (dice % 499 == 0)
            sst_cache_remove(f->cache, cached);
        if (dice % 4999 == 0)
            sst_cache_drop_file(f->cache, 1);
        if (cached->file != file || cached->offset != offset)
            f->wrong_count++;
        sst_cached_unref(cached);
    }
    return NULL;
}

static void test_lookups_during_changes(void **state)
{
    enum { CACHE_BYTES = 2048 * BLOCK_BYTES };
    struct fixture f = {.cache = sst_cache_create(CACHE_BYTES)};
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, read_and_change, &f), 0);
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    struct sst_cache_stats stats;
    sst_cache_stats_get(f.cache, &stats);
    assert_int_equal(f.wrong_count, 0);
    assert_int_equal(stats.hits + stats.misses, THREADS * LOOKUPS);
    assert_in_range(stats.shard_lock_lookups, 1, THREADS * LOOKUPS - 1);
    assert_true(stats.evictions > 0 && stats.bytes <= CACHE_BYTES);
    assert_int_equal(stats.entries, f.block_count);
    sst_cache_destroy(f.cache);
    assert_int_equal(f.block_count, 0);
}

static void test_evicted_blocks_stay_charged_while_pinned(void **state)
{
    struct fixture f = {.cache = sst_cache_create(UINT64_C(1000) * BLOCK_BYTES)};
    uint64_t before = mem_budget_used(BUDGET_BLOCK_CACHE);
    struct sst_cached *pinned = pin_block(&f, 1, 0);
    sst_cache_drop_file(f.cache, 1);
    assert_int_equal(mem_budget_used(BUDGET_BLOCK_CACHE), before + BLOCK_BYTES);

    sst_cached_unref(pinned);
    assert_int_equal(mem_budget_used(BUDGET_BLOCK_CACHE), before);
    sst_cache_destroy(f.cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cached_blocks_need_no_shard_lock),
        cmocka_unit_test(test_evicted_blocks_stay_charged_while_pinned),
        cmocka_unit_test(test_lookups_during_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
