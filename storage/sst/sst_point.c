/* sst_point.c: finds one version of one key in a file. */
#include "base/config/optimization.h"
#include "storage/sst/sst_file_int.h"
#include "storage/sst/sst_index.h"

/* The Bloom filter only helps lookups of absent keys. While every lookup finds its key, as in the
 * last run of a table that is read by primary key, the filter is neither read nor cached. */
bool sst_file_needs_filter(const struct sst_file *f)
{
    return atomic_load_explicit(&f->consecutive_hits, memory_order_relaxed) <
           OPTIMIZATION(filter_bypass_hits);
}

/* The counter is not written while all lookups hit or all miss, so cores can share it cheaply. */
static void count_lookup(struct sst_file *f, bool is_hit)
{
    uint32_t hits = atomic_load_explicit(&f->consecutive_hits, memory_order_relaxed);
    if (is_hit ? sst_file_needs_filter(f) : hits != 0)
        atomic_store_explicit(&f->consecutive_hits, is_hit ? hits + 1 : 0, memory_order_relaxed);
}

static bool find_version(struct sst_block *b, const void *key, size_t len, hlc_time ts,
                         uint32_t *row)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct sst_probe probe;
    struct buf scratch = {0};
    sst_probe_init(&probe, b->keys, key, len, &arena);
    uint32_t at = *row;
    bool found = false;
    if (sst_block_find(b, &probe, &at, &scratch)) {
        uint32_t end = sst_block_key_end(b, at);
        while (at < end && sst_block_ts(b, at) > ts)
            at++;
        found = at < end;
    }
    buf_done(&scratch);
    arena_done(&arena);
    *row = at;
    return found;
}

/* Hands the caller's pin of the block over to `out` if the block has the version. */
static void search_block(struct sst_file *f, struct sst_block *b, const void *key, size_t len,
                         hlc_time ts, struct sst_found *out)
{
    uint32_t row = 0;
    bool is_hit = find_version(b, key, len, ts, &row);
    count_lookup(f, is_hit);
    if (is_hit)
        *out = (struct sst_found){b, row};
    else
        sst_cached_unref(&b->cached);
}

bool sst_file_get_after(struct sst_found earlier, const void *key, size_t len, hlc_time ts,
                        struct sst_reads *reads, struct sst_found *out)
{
    /* Only the first key of a block can have newer versions in another block. */
    uint32_t row = sst_block_key_end(earlier.block, earlier.row);
    if (!find_version(earlier.block, key, len, ts, &row))
        return false;
    reads->blocks++;
    sst_cached_ref(&earlier.block->cached);
    *out = (struct sst_found){earlier.block, row};
    return true;
}

int sst_file_get(struct task *task, struct sst_file *f, const void *key, size_t len, uint64_t hash,
                 hlc_time ts, sst_columns wanted, struct sst_reads *reads, struct sst_found *out,
                 struct err *err)
{
    *out = (struct sst_found){0};
    bool may = true;
    int code = sst_file_needs_filter(f) ? sst_file_may_have(task, f, hash, reads, &may, err) : 0;
    if (code || !may) {
        count_lookup(f, false);
        return code;
    }
    struct sst_index *index = NULL;
    code = sst_file_index_for(task, f, key, len, reads, &index, err);
    if (code)
        return code;
    uint32_t i = sst_index_seek_version(index, key, len, ts);
    struct sst_block *b = NULL;
    if (i < index->n_blocks) {
        struct sst_index_entry e = sst_index_get(index, i);
        if (key_compare(e.first_key, e.first_len, key, len) <= 0 && e.min_ts <= ts)
            code = sst_file_block(task, f, &e, wanted, 0, reads, &b, err);
    }
    sst_cached_unref(&index->cached);
    if (code == 0 && b)
        search_block(f, b, key, len, ts, out);
    return code;
}

bool sst_file_get_now(struct sst_file *f, const void *key, size_t len, uint64_t hash, hlc_time ts,
                      sst_columns wanted, struct sst_found *out)
{
    *out = (struct sst_found){0};
    if (!atomic_load_explicit(&f->keys, memory_order_acquire))
        return false;
    if (sst_file_needs_filter(f) && !sst_file_may_have_now(f, hash)) {
        count_lookup(f, false);
        return true;
    }
    struct sst_cached *c =
        sst_file_cached(f, sst_index_part_extent(f, sst_index_part_of(f, key, len)).offset);
    if (!c)
        return false;
    struct sst_index *index = container_of(c, struct sst_index, cached);
    uint32_t i = sst_index_seek_version(index, key, len, ts);
    bool none = i >= index->n_blocks;
    struct sst_cached *block = NULL;
    if (!none) {
        struct sst_index_entry e = sst_index_get(index, i);
        none = key_compare(e.first_key, e.first_len, key, len) > 0 || e.min_ts > ts;
        block = none ? NULL : sst_file_cached(f, e.offset);
    }
    sst_cached_unref(c);
    if (!block || (block->omitted & wanted)) {
        sst_cached_unref(block);
        return none;
    }
    search_block(f, container_of(block, struct sst_block, cached), key, len, ts, out);
    return true;
}
