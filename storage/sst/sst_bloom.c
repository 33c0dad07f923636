#include "storage/sst/sst_bloom.h"

static uint64_t line_of(uint64_t hash, uint32_t lines)
{
    return ((hash >> 32) * lines) >> 32;
}

/* The i-th of the key's bits, 0..511: 9 bits each of the remixed hash. */
static uint32_t probe(uint64_t mixed, int i)
{
    return (uint32_t)(mixed >> (9 * i)) & 511;
}

static uint32_t count_lines(size_t n)
{
    return n ? (uint32_t)((n * SST_BLOOM_BITS_PER_KEY + 511) / 512) : 1;
}

static void write_bodies(const uint64_t *hashes, size_t n, uint32_t parts, uint32_t lines,
                         struct buf *out)
{
    size_t bytes = 8 + (size_t)lines * SST_BLOOM_LINE_BYTES;
    uint8_t *bodies = buf_extend(out, parts * bytes);
    memset(bodies, 0, parts * bytes);
    for (uint32_t part = 0; part < parts; part++)
        store_le32(bodies + part * bytes, lines);
    for (size_t k = 0; k < n; k++) {
        uint8_t *bits = bodies + sst_bloom_part_of(hashes[k], parts) * bytes + 8;
        uint8_t *line = bits + line_of(hashes[k], lines) * SST_BLOOM_LINE_BYTES;
        uint64_t mixed = hash_u64(hashes[k], 7);
        for (int i = 0; i < SST_BLOOM_PROBES; i++) {
            uint32_t bit = probe(mixed, i);
            line[bit / 8] |= (uint8_t)(1u << bit % 8);
        }
    }
}

void sst_bloom_write(const uint64_t *hashes, size_t n, struct buf *out)
{
    write_bodies(hashes, n, 1, count_lines(n), out);
}

uint32_t sst_bloom_part_count(size_t n)
{
    return (count_lines(n) + SST_BLOOM_PART_LINES - 1) / SST_BLOOM_PART_LINES;
}

void sst_bloom_write_parts(const uint64_t *hashes, size_t n, struct buf *out)
{
    write_bodies(hashes, n, sst_bloom_part_count(n), SST_BLOOM_PART_LINES, out);
}

bool sst_bloom_may_have(const uint8_t *body, size_t len, uint64_t hash)
{
    if (len < 8)
        return true;
    uint32_t lines = load_le32(body);
    if (lines == 0 || (len - 8) / SST_BLOOM_LINE_BYTES < lines)
        return true;
    const uint8_t *line = body + 8 + line_of(hash, lines) * SST_BLOOM_LINE_BYTES;
    uint64_t mixed = hash_u64(hash, 7);
    for (int i = 0; i < SST_BLOOM_PROBES; i++) {
        uint32_t bit = probe(mixed, i);
        if (!(line[bit / 8] >> bit % 8 & 1))
            return false;
    }
    return true;
}
