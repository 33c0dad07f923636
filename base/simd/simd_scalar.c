/* simd_scalar.c: the kernels without vector instructions. They are the reference for the other
 * tables, which also call them for the elements that do not fill a register. */
#include "base/buf.h"
#include "base/hash.h"
#include "base/simd/simd_int.h"

#define BITS 16
#include "base/simd/simd_scalar_tmpl.h"
#define BITS 32
#include "base/simd/simd_scalar_tmpl.h"
#define BITS 64
#include "base/simd/simd_scalar_tmpl.h"

static void unpack(const uint8_t *in, uint32_t width, uint32_t *out)
{
    for (size_t i = 0; i < SIMD_PACKED_VALUES; i++) {
        size_t bit = i / 4 * width;
        const uint8_t *stream = in + i % 4 * 4;
        uint64_t low = load_le32(stream + bit / 32 * 16);
        uint64_t high = load_le32(stream + (bit + width - 1) / 32 * 16);
        out[i] = (uint32_t)((low | high << 32) >> bit % 32) & UINT32_MAX >> (32 - width);
    }
}

/* Appends bit `i` to a mask whose earlier bits have been written. */
static void append_bit(uint64_t *mask, size_t i, bool is_set)
{
    mask[i / 64] = (i % 64 ? mask[i / 64] : 0) | (uint64_t)is_set << i % 64;
}

static void mask_range(const uint32_t *values, size_t n, uint32_t low, uint32_t span,
                       uint64_t *mask)
{
    for (size_t i = 0; i < n; i++)
        append_bit(mask, i, values[i] - low <= span);
}

static void mask_nonzero(const uint8_t *bytes, size_t n, uint64_t *mask)
{
    for (size_t i = 0; i < n; i++)
        append_bit(mask, i, bytes[i] != 0);
}

static void mask_members(const uint32_t *positions, size_t n, const uint32_t *bitmap,
                         uint32_t stride, uint64_t *mask)
{
    for (size_t i = 0; i < n; i++)
        append_bit(mask, i, bitmap[(size_t)positions[i] / 32 * stride] >> positions[i] % 32 & 1);
}

static size_t count_marked(const uint64_t *mask, size_t n)
{
    size_t count = 0;
    for (uint32_t i = 0; i < n; i++)
        count += bit_get(mask, i);
    return count;
}

static size_t select_marked(const uint64_t *mask, size_t n, uint16_t *rows)
{
    size_t count = 0;
    for (uint32_t i = 0; i < n; i++) {
        rows[count] = (uint16_t)i;
        count += bit_get(mask, i);
    }
    return count;
}

static void hash_words(const uint64_t *words, size_t n, uint64_t *hashes)
{
    for (size_t i = 0; i < n; i++)
        hashes[i] = hash_u64(words[i], 0);
}

static void mask_equal_strings(const struct bytes_view *strings, size_t n,
                               const struct bytes_view *other, uint64_t *mask)
{
    for (size_t i = 0; i < n; i++)
        append_bit(mask, i,
                   strings[i].len == other->len &&
                       memcmp(view_data(&strings[i]), view_data(other), other->len) == 0);
}

static const uint8_t *find(const uint8_t *text, size_t len, const uint8_t *needle,
                           size_t needle_len)
{
    for (size_t i = 0; i + needle_len <= len; i++)
        if (text[i] == needle[0] && memcmp(text + i, needle, needle_len) == 0)
            return text + i;
    return NULL;
}

static size_t trim_spaces(const uint8_t *text, size_t len)
{
    while (len && text[len - 1] == ' ')
        len--;
    return len;
}

static size_t count_characters(const uint8_t *text, size_t len)
{
    size_t count = 0;
    for (size_t i = 0; i < len; i++)
        count += (text[i] & 0xc0) != 0x80;
    return count;
}

const struct simd_kernels simd_scalar = {
    .name = "scalar",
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
