/* kv_skew.c: counts the entries that each candidate hash would put into each shard. */
#include "storage/kv_skew.h"

#include <assert.h>
#include <math.h>

#include "base/config/optimization.h"
#include "base/prng.h"
#include "storage/kv_schema.h"

struct kv_skew {
    struct kv_schema schema;
    uint32_t candidate_count;
    uint64_t *counts; /* For each candidate and shard. */
    uint64_t entries;
    uint64_t weight; /* The number of rows that a sampled row stands for. */
    uint64_t gap;    /* The rows to skip before the next sampled one. */
    struct prng prng;
};

/* Each candidate lets fewer lookups go to a single shard than the one before it. */
static void set_candidate(struct kv_schema *schema, uint32_t candidate)
{
    schema->n_hash_parts = (uint16_t)(1 + candidate / 2);
    schema->hash_method = candidate % 2 ? KEY_HASH_UNLESS_NULL : KEY_HASH_PREFIX;
}

struct kv_skew *kv_skew_create(const struct kv_schema *index, uint16_t shard_count,
                               uint16_t parts_max, struct arena *arena)
{
    assert(shard_count > 1 && parts_max && parts_max <= index->n_key);
    struct kv_skew *skew = arena_new(arena, struct kv_skew);
    *skew = (struct kv_skew){.schema = *index, .candidate_count = 2U * parts_max};
    skew->schema.n_shards = shard_count;
    skew->counts = arena_array(arena, uint64_t, (size_t)skew->candidate_count * shard_count);
    prng_init(&skew->prng, 1);
    return skew;
}

void kv_skew_thin(struct kv_skew *skew, struct batch *rows)
{
    enum { DENSE_ENTRIES = 4096, DENSE_ENTRIES_PER_SHARD = 128 };
    uint32_t count = batch_count(rows), kept = 0;
    uint16_t *sel = arena_array(rows->arena, uint16_t, count + 1);
    skew->weight =
        1 + skew->entries / (DENSE_ENTRIES + DENSE_ENTRIES_PER_SHARD * skew->schema.n_shards);
    for (; skew->gap < count; skew->gap += 1 + prng_below(&skew->prng, 2 * skew->weight - 1))
        sel[kept++] = (uint16_t)batch_row(rows, (uint32_t)skew->gap);
    skew->gap -= count;
    rows->sel = sel;
    rows->n_sel = kept;
}

void kv_skew_add(struct kv_skew *skew, const struct bytes_view *key)
{
    skew->entries += skew->weight;
    for (uint32_t c = 0; c < skew->candidate_count; c++) {
        set_candidate(&skew->schema, c);
        uint32_t shard = kv_schema_shard_of(&skew->schema, view_data(key), key->len);
        skew->counts[c * skew->schema.n_shards + shard] += skew->weight;
    }
}

/* A shard may have `factor` times the average. With two or three shards, that could be all rows, so
 * the limit is that for 3.5 shards. A deviation that chance explains is always accepted. */
static bool is_overfull(uint64_t shard_rows, uint64_t rows, uint16_t shard_count, double factor)
{
    double average = (double)rows / shard_count;
    return (double)shard_rows >
           fmax(factor * (double)rows / fmax(shard_count, 3.5), average + 6 * sqrt(average));
}

/* The factor is below that of kv_skew_is_excessive, so that a chosen hash lasts. */
static bool is_even(const struct kv_skew *skew, uint32_t candidate)
{
    uint16_t shard_count = skew->schema.n_shards;
    for (uint32_t shard = 0; shard < shard_count; shard++)
        if (is_overfull(skew->counts[candidate * shard_count + shard], skew->entries, shard_count,
                        2.5))
            return false;
    return true;
}

void kv_skew_choose(const struct kv_skew *skew, struct kv_schema *index)
{
    uint32_t candidate = 0;
    if (skew->entries < (uint64_t)OPTIMIZATION(skewed_index_entries))
        return;
    while (candidate + 1 < skew->candidate_count && !is_even(skew, candidate))
        candidate++;
    set_candidate(index, candidate);
}

bool kv_skew_is_excessive(uint64_t largest_rows, uint64_t rows, uint16_t shard_count)
{
    return is_overfull(largest_rows, rows, shard_count, 3);
}
