#include "storage/sst/bitpack.h"

#include <string.h>

#include "base/buf.h"
#include "base/simd/simd.h"

_Static_assert((int)BITPACK_GROUP == SIMD_PACKED_VALUES, "a kernel unpacks one group");

/* A chunk is too short for the processor's own prefetching to get ahead of the reader. */
enum { PREFETCH_BYTES = 1536 };

uint32_t bitpack_width(uint64_t max)
{
    if (max == 0)
        return 0;
    uint32_t width = 64u - (uint32_t)__builtin_clzll(max);
    return width <= 32 ? width : (width + 7) / 8 * 8;
}

bool bitpack_width_is_valid(uint32_t width)
{
    return (width >= 1 && width <= 32) || width == 40 || width == 48 || width == 56 || width == 64;
}

size_t bitpack_size(uint32_t n, uint32_t width)
{
    if (width > 32)
        return (size_t)n * (width / 8) + BITPACK_SLACK;
    size_t groups = n / BITPACK_GROUP, tail = n % BITPACK_GROUP;
    return groups * width * 16 + (tail * width + 7) / 8 + BITPACK_SLACK;
}

static uint64_t mask_of(uint32_t width)
{
    return width == 64 ? UINT64_MAX : ((uint64_t)1 << width) - 1;
}

static void pack_group(const uint64_t *values, uint32_t width, uint8_t *out)
{
    for (size_t lane = 0; lane < 4; lane++) {
        uint64_t pending = 0;
        for (size_t i = lane, word = lane, bits = 0; i < BITPACK_GROUP; i += 4) {
            pending |= (uint64_t)(uint32_t)values[i] << bits;
            bits += width;
            if (bits < 32)
                continue;
            store_le32(out + word * 4, (uint32_t)pending);
            word += 4;
            pending >>= 32;
            bits -= 32;
        }
    }
}

void bitpack_pack(const uint64_t *values, uint32_t n, uint32_t width, uint8_t *out)
{
    memset(out, 0, bitpack_size(n, width));
    if (width > 32) {
        for (uint32_t i = 0; i < n; i++) {
            uint8_t le[8];
            store_le64(le, values[i]);
            memcpy(out + (size_t)i * (width / 8), le, width / 8);
        }
        return;
    }
    uint32_t groups = n / BITPACK_GROUP;
    for (uint32_t g = 0; g < groups; g++)
        pack_group(values + (size_t)g * BITPACK_GROUP, width, out + (size_t)g * width * 16);
    uint8_t *tail = out + (size_t)groups * width * 16;
    for (uint32_t i = groups * BITPACK_GROUP, bit = 0; i < n; i++, bit += width) {
        uint64_t at = load_le64(tail + bit / 8);
        store_le64(tail + bit / 8, at | values[i] << (bit % 8));
    }
}

void bitpack_unpack_group32(const uint8_t *in, uint32_t n, uint32_t width, uint32_t g,
                            uint32_t *out)
{
    const uint8_t *at = in + (size_t)g * width * 16;
    if (g < n / BITPACK_GROUP) {
        simd()->unpack(at, width, out);
        return;
    }
    uint32_t count = n % BITPACK_GROUP;
    for (uint32_t k = 0, bit = 0; k < count; k++, bit += width)
        out[k] = (uint32_t)(load_le64(at + bit / 8) >> (bit % 8) & mask_of(width));
}

void bitpack_unpack_group(const uint8_t *in, uint32_t n, uint32_t width, uint32_t g, uint64_t *out)
{
    uint32_t first = g * BITPACK_GROUP;
    uint32_t count = n - first < BITPACK_GROUP ? n - first : BITPACK_GROUP;
    if (width > 32) {
        uint32_t bytes = width / 8;
        const uint8_t *at = in + (size_t)first * bytes;
        for (uint32_t k = 0; k < count; k++)
            out[k] = load_le64(at + (size_t)k * bytes) & mask_of(width);
        return;
    }
    uint32_t narrow[BITPACK_GROUP];
    bitpack_unpack_group32(in, n, width, g, narrow);
    for (uint32_t k = 0; k < count; k++)
        out[k] = narrow[k];
}

void bitpack_unpack_rows(const uint8_t *in, uint32_t n, uint32_t width, uint32_t first,
                         uint32_t count, uint32_t *out)
{
    const struct simd_kernels *kernels = simd();
    size_t size = bitpack_size(n, width);
    uint32_t partial[BITPACK_GROUP];
    for (size_t line = 0; !first && line < PREFETCH_BYTES && line < size; line += 64)
        __builtin_prefetch(in + line);
    for (uint32_t row = first, end = first + count, step; row < end; row += step, out += step) {
        uint32_t group = row / BITPACK_GROUP, skip = row % BITPACK_GROUP;
        step = BITPACK_GROUP - skip < end - row ? BITPACK_GROUP - skip : end - row;
        if (step == BITPACK_GROUP) {
            size_t at = (size_t)group * width * 16, ahead = at + PREFETCH_BYTES;
            for (size_t line = ahead; line < ahead + (size_t)width * 16 && line < size; line += 64)
                __builtin_prefetch(in + line);
            kernels->unpack(in + at, width, out);
        } else {
            bitpack_unpack_group32(in, n, width, group, partial);
            memcpy(out, partial + skip, step * sizeof *out);
        }
    }
}

static void filter_wide(const uint8_t *in, uint32_t n, uint32_t width, uint64_t lo, uint64_t span,
                        uint64_t *mask)
{
    uint32_t bytes = width / 8;
    uint64_t keep = mask_of(width);
    for (uint32_t i = 0; i < n; i += 64) {
        uint64_t bits = 0;
        uint32_t count = n - i < 64 ? n - i : 64;
        const uint8_t *at = in + (size_t)i * bytes;
        for (uint32_t k = 0; k < count; k++)
            bits |= (uint64_t)((load_le64(at + (size_t)k * bytes) & keep) - lo <= span) << k;
        mask[i / 64] = bits;
    }
}

void bitpack_filter(const uint8_t *in, uint32_t n, uint32_t width, uint64_t lo, uint64_t span,
                    uint64_t *mask)
{
    if (width > 32) {
        filter_wide(in, n, width, lo, span > UINT64_MAX - lo ? UINT64_MAX - lo : span, mask);
        return;
    }
    if (lo > UINT32_MAX) {
        memset(mask, 0, (n + 63) / 64 * sizeof *mask);
        return;
    }
    /* lo + span may reach beyond 32 bits: values do not. */
    uint64_t top = span > UINT32_MAX - lo ? UINT32_MAX - lo : span;
    uint32_t values[BITPACK_STEP];
    for (uint32_t first = 0; first < n; first += BITPACK_STEP) {
        uint32_t count = bitpack_step(n - first);
        bitpack_unpack_rows(in, n, width, first, count, values);
        simd()->mask_range(values, count, (uint32_t)lo, (uint32_t)top, mask + first / 64);
    }
}
