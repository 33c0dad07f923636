/* Fuzzes block indexes and their directories behind the checksum. The parts of an accepted index
 * must hold the same entries, and a partitioned filter must contain every hash that was added. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_index.h"
#include "tests/fuzz/fuzz_main.h"

enum { BLOCKS_MAX = 60, KEY_BYTES = 4 };

/* Returns the number of the block that follows the part. */
static uint32_t check_part(const struct sst_index *whole, uint32_t first, const struct buf *file,
                           struct sst_extent extent)
{
    struct sst_index part;
    const uint8_t *body;
    size_t len;
    if (!sst_block_check(file->data + extent.offset, extent.size, SST_BLOCK_INDEX,
                         &(struct sst_place){.offset = extent.offset}, &body, &len) ||
        !sst_index_parse(body, len, UINT64_MAX, &part))
        abort();
    for (uint32_t i = 0; i < part.n_blocks; i++) {
        struct sst_index_entry a = sst_index_get(whole, first + i), b = sst_index_get(&part, i);
        assert(a.offset == b.offset && a.size == b.size && a.rows == b.rows && a.flags == b.flags);
        assert(a.min_ts == b.min_ts && a.max_ts == b.max_ts);
        assert(key_compare(a.first_key, a.first_len, b.first_key, b.first_len) == 0);
        assert(key_compare(a.last_key, a.last_len, b.last_key, b.last_len) == 0);
        assert(sst_index_seek_version(&part, b.last_key, b.last_len, b.min_ts) <= part.n_blocks);
    }
    assert(!first || !(sst_index_get(whole, first - 1).flags & SST_FLAG_CONTINUES));
    return first + part.n_blocks;
}

static void check_index(const uint8_t *data, size_t size)
{
    struct sst_index whole, parts = {0};
    struct buf file = {0}, directory = {0};
    if (!sst_index_parse(data, size, UINT64_MAX, &whole))
        return;
    size_t at = sst_block_begin(&file);
    buf_put(&file, data, size);
    sst_block_seal(&file, at, SST_BLOCK_INDEX, &(struct sst_place){0});
    sst_index_partition(&file, at, (struct sst_place){0}, &directory);
    if (directory.len && !sst_index_parse(directory.data, directory.len, file.len, &parts))
        abort();
    uint32_t blocks =
        directory.len ? 0 : check_part(&whole, 0, &file, (struct sst_extent){0, file.len});
    for (uint32_t i = 0; i < parts.n_blocks; i++) {
        struct sst_index_entry e = sst_index_get(&parts, i);
        blocks = check_part(&whole, blocks, &file, (struct sst_extent){e.offset, e.size});
        assert(blocks == e.rows);
    }
    assert(blocks == whole.n_blocks);
    buf_done(&file);
    buf_done(&directory);
}

/* At the end, the input overwrites the start of a part, which must still be safe to search. */
static void check_filter(const uint8_t *data, size_t size)
{
    enum { HASHES_MAX = 8000 };
    static uint64_t hashes[HASHES_MAX];
    struct buf parts = {0};
    struct prng prng;
    prng_init(&prng, sst_bloom_hash(data, size));
    size_t count = 1 + prng_below(&prng, prng_below(&prng, 16) ? 10 : HASHES_MAX);
    for (size_t i = 0; i < count; i++)
        hashes[i] = prng_next(&prng);
    sst_bloom_write_parts(hashes, count, &parts);
    for (size_t i = 0; i < count; i++) {
        size_t part = sst_bloom_part_of(hashes[i], (uint32_t)(parts.len / SST_BLOOM_PART_BYTES));
        assert(sst_bloom_may_have(parts.data + part * SST_BLOOM_PART_BYTES, SST_BLOOM_PART_BYTES,
                                  hashes[i]));
    }
    if (size)
        memcpy(parts.data, data, size < parts.len ? size : parts.len);
    (void)sst_bloom_may_have(parts.data, SST_BLOOM_PART_BYTES, hashes[0]);
    buf_done(&parts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err err;
    if (optimization_configure("index_part_bytes=200", &err))
        abort();
    check_index(data, size);
    check_filter(data, size);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    uint32_t count = (uint32_t)prng_below(prng, BLOCKS_MAX);
    buf_put_le64(out, count);
    for (uint32_t i = 0; i < count; i++) {
        for (int word = 0; word < 4; word++)
            buf_put_le64(out, prng_next(prng));
        buf_put_le32(out, (uint32_t)prng_below(prng, 16));
        buf_put_le32(out, 8 + count * SST_INDEX_ENTRY_BYTES + i * 2 * KEY_BYTES);
        buf_put_le32(out, KEY_BYTES);
        buf_put_le32(out, KEY_BYTES);
    }
    for (uint32_t i = 0; i < 2 * count; i++)
        store_be32(buf_extend(out, KEY_BYTES), i);
}
