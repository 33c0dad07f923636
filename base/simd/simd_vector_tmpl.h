/* simd_vector_tmpl.h: the vector kernels, written once for all register sizes.
 *
 * The including file defines TABLE and TABLE_NAME, includes simd_register_tmpl.h, and supplies the
 * operations that C's vector operators cannot express:
 *
 *   mask_of_8, mask_of_32   one bit for each lane of a comparison's result
 *   mask_of_16_bytes        the same for a comparison of 16 bytes with one byte
 *   load_quads              a register whose k-th 16 bytes are piece (bit + k * width) / 32
 *   gather                  the words at the given indexes, from 256 bits on
 *   multiply_small          the products of signed 64-bit lanes that fit into 32 bits
 *   multiply_low_halves     the unsigned products of the lanes' lower halves, from 256 bits on */
#ifdef TABLE
#include "base/buf.h"
#include "base/hash.h"

#define BITS 16
#include "base/simd/simd_integer_tmpl.h"
#define BITS 32
#include "base/simd/simd_integer_tmpl.h"
#define BITS 64
#include "base/simd/simd_integer_tmpl.h"

enum { QUADS = REGISTER_BYTES / 16, LANES_32 = REGISTER_BYTES / 4 };

/* ---- decoding ---- */

/* With a constant width, all addresses and shifts are constants. */
VECTOR_INLINE void unpack_width(const uint8_t *restrict in, uint32_t width, uint32_t *restrict out)
{
    static const uint32_t quad_of_lane[] = {0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3};
#pragma GCC unroll 32
    for (uint32_t quad = 0; quad < SIMD_PACKED_VALUES / 4; quad += QUADS) {
        uint32_t bit = quad * width;
        unsigned_32 shifts = ((unsigned_32)load(quad_of_lane) * width + bit) % 32;
        unsigned_32 values = load_quads(in, bit, width) >> shifts;
        /* Where a value ends in its first word, this adds only bits that are masked off, or the
         * same bits again. */
        if (32 % width && bit % 32 + QUADS * width > 32)
            values |= load_quads(in, bit + width - 1, width) << (32 - shifts) % 32;
        values &= UINT32_MAX >> (32 - width);
        memcpy(out + (size_t)quad * 4, &values, sizeof values);
    }
}

#define UNPACK_1(width)                                                                            \
    case width:                                                                                    \
        unpack_width(in, width, out);                                                              \
        break;
#define UNPACK_4(first) UNPACK_1(first) UNPACK_1(first + 1) UNPACK_1(first + 2) UNPACK_1(first + 3)

static TARGET void unpack(const uint8_t *restrict in, uint32_t width, uint32_t *restrict out)
{
    switch (width) {
        UNPACK_4(1)
        UNPACK_4(5) UNPACK_4(9) UNPACK_4(13) UNPACK_4(17) UNPACK_4(21) UNPACK_4(25) UNPACK_4(29)
    }
}

/* ---- filters ---- */

static TARGET void mask_range(const uint32_t *values, size_t n, uint32_t low, uint32_t span,
                              uint64_t *mask)
{
    const uint32_t sign = UINT32_C(1) << 31; /* Only signed comparisons exist everywhere. */
    for (; n >= 64; n -= 64, values += 64) {
        uint64_t outside = 0;
#pragma GCC unroll 16
        for (size_t i = 0; i < 64; i += LANES_32) {
            unsigned_32 offsets = (unsigned_32)load(values + i) - (low ^ sign);
            outside |= mask_of_32((signed_32)offsets > (int32_t)(span ^ sign)) << i;
        }
        *mask++ = ~outside;
    }
    if (n)
        simd_scalar.mask_range(values, n, low, span, mask);
}

static TARGET void mask_nonzero(const uint8_t *bytes, size_t n, uint64_t *mask)
{
    for (; n >= 64; n -= 64, bytes += 64) {
        uint64_t zeros = 0;
#pragma GCC unroll 16
        for (size_t i = 0; i < 64; i += REGISTER_BYTES)
            zeros |= mask_of_8(load(bytes + i) == 0) << i;
        *mask++ = ~zeros;
    }
    if (n)
        simd_scalar.mask_nonzero(bytes, n, mask);
}

#if REGISTER_BYTES == 16
/* The 128-bit instruction sets cannot load from several addresses. */
VECTOR_INLINE uint64_t test_bits(const uint32_t *positions, const uint32_t *bitmap, uint32_t stride)
{
    uint64_t bits = 0;
#pragma GCC unroll 16
    for (size_t i = 0; i < LANES_32; i++)
        bits |= (bitmap[(size_t)positions[i] / 32 * stride] >> positions[i] % 32 & 1) << i;
    return bits;
}
#else
VECTOR_INLINE uint64_t test_bits(const uint32_t *positions, const uint32_t *bitmap, uint32_t stride)
{
    unsigned_32 wanted = (unsigned_32)load(positions);
    unsigned_32 words = gather(bitmap, wanted / 32 << (stride - 1));
    return mask_of_32((signed_32)(words << ~wanted % 32) < 0);
}
#endif

static TARGET void mask_members(const uint32_t *positions, size_t n, const uint32_t *bitmap,
                                uint32_t stride, uint64_t *mask)
{
    for (; n >= 64; n -= 64, positions += 64) {
        uint64_t bits = 0;
#pragma GCC unroll 16
        for (size_t i = 0; i < 64; i += LANES_32)
            bits |= test_bits(positions + i, bitmap, stride) << i;
        *mask++ = bits;
    }
    if (n)
        simd_scalar.mask_members(positions, n, bitmap, stride, mask);
}

VECTOR_INLINE uint64_t incomplete_word(const uint64_t *mask, size_t n)
{
    return n % 64 ? mask[n / 64] & ((UINT64_C(1) << n % 64) - 1) : 0;
}

static TARGET size_t count_marked(const uint64_t *mask, size_t n)
{
    size_t count = (size_t)__builtin_popcountll(incomplete_word(mask, n));
    for (size_t i = 0; i < n / 64; i++)
        count += (size_t)__builtin_popcountll(mask[i]);
    return count;
}

/* Lists the set bits of a word without a branch for each of them. May write 64 entries. */
VECTOR_INLINE void select_word(uint64_t bits, size_t count, size_t first, uint16_t *rows)
{
    enum { FEW = 6 };
    static const VECTOR_OF(uint16_t, 4) positions[16] = {
        {0}, {0},    {1},    {0, 1},    {2},    {0, 2},    {1, 2},    {0, 1, 2},
        {3}, {0, 3}, {1, 3}, {0, 1, 3}, {2, 3}, {0, 2, 3}, {1, 2, 3}, {0, 1, 2, 3}};
    static const uint8_t counts[16] = {0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4};
    if (count <= FEW) {
#pragma GCC unroll 16
        for (size_t i = 0; i < FEW; i++, bits &= bits - 1)
            rows[i] = (uint16_t)(first + (size_t)__builtin_ctzll(bits | UINT64_C(1) << 63));
        return;
    }
    if (count == 64) {
        for (uint16_t i = 0; i < 64; i++)
            rows[i] = (uint16_t)(first + i);
        return;
    }
    VECTOR_OF(uint16_t, 4) base = positions[0] + (uint16_t)first;
#pragma GCC unroll 16
    for (size_t i = 0; i < 16; i++, bits >>= 4, base += 4) {
        VECTOR_OF(uint16_t, 4) four = positions[bits % 16] + base;
        memcpy(rows, &four, sizeof four);
        rows += counts[bits % 16];
    }
}

static TARGET size_t select_marked(const uint64_t *mask, size_t n, uint16_t *rows)
{
    size_t total = 0;
    for (size_t i = 0; i < n / 64; i++) {
        size_t count = (size_t)__builtin_popcountll(mask[i]);
        select_word(mask[i], count, i * 64, rows + total);
        total += count;
    }
    for (uint64_t bits = incomplete_word(mask, n); bits; bits &= bits - 1)
        rows[total++] = (uint16_t)(n / 64 * 64 + (size_t)__builtin_ctzll(bits));
    return total;
}

/* ---- hashing ---- */

/* Computes the 128-bit product of hash_u64 from four partial products. With two lanes, that is
 * slower than the scalar multiplication. */
static TARGET void hash_words(const uint64_t *words, size_t n, uint64_t *hashes)
{
    size_t i = 0;
#if REGISTER_BYTES > 16
    for (; i + REGISTER_BYTES / 8 <= n; i += REGISTER_BYTES / 8) {
        unsigned_64 values = (unsigned_64)load(words + i);
        unsigned_64 a = values ^ 0x9fb21c651e98df25u, b = values >> 32 ^ 0xd6e8feb86659fd93u;
        unsigned_64 low = multiply_low_halves(a, b);
        unsigned_64 left = multiply_low_halves(a >> 32, b) + (low >> 32);
        unsigned_64 right = multiply_low_halves(a, b >> 32) + (left & UINT32_MAX);
        unsigned_64 high = multiply_low_halves(a >> 32, b >> 32) + (left >> 32) + (right >> 32);
        unsigned_64 result = high ^ (right << 32 | (low & UINT32_MAX));
        memcpy(hashes + i, &result, sizeof result);
    }
#endif
    simd_scalar.hash_words(words + i, n - i, hashes + i);
}

/* ---- strings ---- */

/* Compares the four words of each view. Of a long string, only the length and the prefix count,
 * and the few candidates are then compared in full. */
static TARGET void mask_equal_strings(const struct bytes_view *strings, size_t n,
                                      const struct bytes_view *other, uint64_t *mask)
{
    unsigned_32 wanted = load_quads((const uint8_t *)other, 0, 0);
    bool is_long = other->len > VIEW_INLINE;
    for (; n >= 64; n -= 64, strings += 64) {
        uint64_t equal = 0;
        for (size_t first = 0; first < 64; first += 16) {
            uint64_t bits = is_long ? 0xccccccccccccccccu : 0;
#pragma GCC unroll 16
            for (size_t i = 0; i < 16; i += QUADS)
                bits |= mask_of_32((unsigned_32)load(strings + first + i) == wanted) << 4 * i;
            /* Reduce each group of four bits to one, and move the 16 results together. */
            bits &= bits >> 2;
            bits &= bits >> 1 & 0x1111111111111111u;
            bits = (bits | bits >> 3) & 0x0303030303030303u;
            bits = (bits | bits >> 6) & 0x000f000f000f000fu;
            equal |= bits * 0x0001001001001000u >> 48 << first;
        }
        for (uint64_t left = is_long ? equal : 0; left; left &= left - 1)
            if (memcmp(strings[__builtin_ctzll(left)].ptr, other->ptr, other->len) != 0)
                equal ^= left & -left;
        *mask++ = equal;
    }
    if (n)
        simd_scalar.mask_equal_strings(strings, n, other, mask);
}

VECTOR_INLINE uint64_t mask_equal_bytes(const uint8_t *text, uint8_t byte, size_t count)
{
    return count == 16 ? mask_of_16_bytes(text, byte) : mask_of_8(load(text) == (int8_t)byte);
}

/* Tests the needle's first, middle and last byte at `step` positions at once. The last step
 * overlaps the one before it. */
VECTOR_INLINE const uint8_t *find_in_steps(const uint8_t *text, size_t positions,
                                           const uint8_t *needle, size_t needle_len, size_t step)
{
    const uint8_t *final = text + positions - step;
    size_t middle = needle_len / 2, last = needle_len - 1;
    for (;; text = text + step < final ? text + step : final) {
        uint64_t candidates = mask_equal_bytes(text, needle[0], step) &
                              mask_equal_bytes(text + middle, needle[middle], step) &
                              mask_equal_bytes(text + last, needle[last], step);
        for (; candidates; candidates &= candidates - 1) {
            const uint8_t *start = text + __builtin_ctzll(candidates);
            size_t matched = 1;
            while (matched < last && start[matched] == needle[matched])
                matched++;
            if (matched >= last)
                return start;
        }
        if (text == final)
            return NULL;
    }
}

static TARGET const uint8_t *find(const uint8_t *text, size_t len, const uint8_t *needle,
                                  size_t needle_len)
{
    size_t positions = len < needle_len ? 0 : len - needle_len + 1;
    if (positions >= REGISTER_BYTES)
        return find_in_steps(text, positions, needle, needle_len, REGISTER_BYTES);
    if (positions >= 16)
        return find_in_steps(text, positions, needle, needle_len, 16);
    return simd_scalar.find(text, len, needle, needle_len);
}

/* Padding is usually short, so wider steps would not help. */
static TARGET size_t trim_spaces(const uint8_t *text, size_t len)
{
    if (len < 16)
        return simd_scalar.trim_spaces(text, len);
    for (size_t at = len - 16;; at = at > 16 ? at - 16 : 0) {
        uint64_t others = mask_of_16_bytes(text + at, ' ') ^ 0xffff;
        if (others)
            return at + 64 - (size_t)__builtin_clzll(others);
        if (!at)
            return 0;
    }
}

/* As signed bytes, the continuation bytes are those below -64. */
static TARGET size_t count_characters(const uint8_t *text, size_t len)
{
    size_t count = len, at = 0;
    if (len < REGISTER_BYTES) {
        for (; at + 8 <= len; at += 8) {
            uint64_t word = load_le64(text + at);
            count -= (size_t)__builtin_popcountll(word & ~(word << 1) & 0x8080808080808080u);
        }
        return count - (len - at) + simd_scalar.count_characters(text + at, len - at);
    }
    for (; at + REGISTER_BYTES < len; at += REGISTER_BYTES)
        count -= (size_t)__builtin_popcountll(mask_of_8(load(text + at) < -64));
    uint64_t last = mask_of_8(load(text + len - REGISTER_BYTES) < -64);
    return count - (size_t)__builtin_popcountll(last >> (at + REGISTER_BYTES - len));
}

const struct simd_kernels TABLE = {
    .name = TABLE_NAME,
    .register_bits = REGISTER_BYTES * 8,
    .integers = {&integers_16, &integers_32, &integers_64},
    .unpack = unpack,
    .mask_range = mask_range,
    .mask_nonzero = mask_nonzero,
    .mask_members = mask_members,
    .count_marked = count_marked,
    .select_marked = select_marked,
    .hash_words = hash_words,
    .mask_equal_strings = mask_equal_strings,
    .find = find,
    .trim_spaces = trim_spaces,
    .count_characters = count_characters,
};
#endif
