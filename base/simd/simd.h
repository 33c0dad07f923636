/* simd.h: loops over dense arrays, in the widest vector instructions that the processor has.
 *
 * Each instruction set has one table of kernels. simd_scalar.c defines what every kernel computes.
 *
 * Invariants:
 * 1. All tables give identical results, so the nodes of a cluster may have different processors.
 * 2. A kernel reads and writes only the elements that its arguments describe. Arrays need only the
 *    alignment of their elements, and outputs do not overlap inputs.
 * 3. A mask has one bit per element, lowest bit first, in (n + 63) / 64 words. A kernel that writes
 *    a mask clears the bits after the last element, and a kernel that reads one ignores them.
 * 4. Kernels do not yield, so callers pass at most a batch, a block or 64 KiB of text.
 */
#ifndef CAIRN_BASE_SIMD_SIMD_H
#define CAIRN_BASE_SIMD_SIMD_H

#include "base/column.h"

enum { SIMD_PACKED_VALUES = 128, SIMD_TABLES_MAX = 4 };

/* A comparison is given by the one or two outcomes for which it is true. */
enum { SIMD_LESS = 1, SIMD_EQUAL = 2, SIMD_GREATER = 4 };

enum simd_operator { SIMD_ADD, SIMD_SUBTRACT, SIMD_MULTIPLY };

struct simd_operand {
    const void *values;
    bool is_constant; /* The first value stands for all. */
};

/* The kernels for signed integers of one width. */
struct simd_integer_kernels {
    /* Sets out[i] to 1 if the outcome of comparing x[i] with y[i] is in `outcomes`, or to 0. */
    void (*compare)(unsigned outcomes, struct simd_operand x, struct simd_operand y, size_t n,
                    uint8_t *out);
    /* Computes x[i] op y[i] if the operands are so small that no result can overflow or be the
     * type's maximum. They must fit into half of the width for a product, and into two bits less
     * than the width otherwise. If one does not, returns false and leaves `out` unspecified. */
    bool (*calculate)(enum simd_operator op, struct simd_operand x, struct simd_operand y, size_t n,
                      void *out);
    /* Returns the exact sum of at most 65,536 values. */
    int128 (*sum)(const void *values, size_t n);
    /* Lowers *min and raises *max so that they enclose the values. */
    void (*extend_bounds)(const void *values, size_t n, int64_t *min, int64_t *max);
    /* Returns true if one of the values equals `wanted`, which fits into their width. */
    bool (*contains)(const void *values, size_t n, int64_t wanted);
    /* Sets out[i] to base + offsets[i], with wraparound. */
    void (*add_base)(const uint32_t *offsets, size_t n, int64_t base, void *out);
    /* Sets out[i] to values[i] - base, or to `limit` if the unsigned difference in the values'
     * width is greater. `base` and the unsigned `limit` fit into that width. */
    void (*subtract_base)(const void *values, size_t n, int64_t base, uint32_t limit,
                          uint32_t *out);
    /* Converts the values to integers of 4 or 8 bytes. */
    void (*convert)(const void *values, size_t n, size_t out_bytes, void *out);
};

struct simd_kernels {
    const char *name;
    uint32_t register_bits; /* 0 for the scalar kernels. */
    /* The kernels for integers of 2, 4 and 8 bytes. See simd_integers. */
    const struct simd_integer_kernels *integers[3];

    /* Unpacks SIMD_PACKED_VALUES values of 1 to 32 bits. The input interleaves four streams of
     * 32-bit words, and value i is at bit (i / 4) * width of stream i % 4. */
    void (*unpack)(const uint8_t *in, uint32_t width, uint32_t *out);

    /* Marks the values for which the unsigned difference from `low` is at most `span`. */
    void (*mask_range)(const uint32_t *values, size_t n, uint32_t low, uint32_t span,
                       uint64_t *mask);
    /* Marks the bytes that are not 0. */
    void (*mask_nonzero)(const uint8_t *bytes, size_t n, uint64_t *mask);
    /* Marks the positions whose bit is set in `bitmap`. Position p is bit p % 32 of
     * bitmap[p / 32 * stride], and `stride` is 1 or 2. */
    void (*mask_members)(const uint32_t *positions, size_t n, const uint32_t *bitmap,
                         uint32_t stride, uint64_t *mask);
    size_t (*count_marked)(const uint64_t *mask, size_t n);
    /* Lists the marked elements and returns their number. May overwrite all of rows[0..n). */
    size_t (*select_marked)(const uint64_t *mask, size_t n, uint16_t *rows);

    /* Sets hashes[i] to hash_u64(words[i], 0). */
    void (*hash_words)(const uint64_t *words, size_t n, uint64_t *hashes);

    /* Marks the strings that equal `other`. */
    void (*mask_equal_strings)(const struct bytes_view *strings, size_t n,
                               const struct bytes_view *other, uint64_t *mask);
    /* Returns the first occurrence of a nonempty needle, or NULL. The worst case takes time
     * proportional to the product of the lengths. */
    const uint8_t *(*find)(const uint8_t *text, size_t len, const uint8_t *needle,
                           size_t needle_len);
    /* Returns the length of the text without its trailing spaces. */
    size_t (*trim_spaces)(const uint8_t *text, size_t len);
    /* Returns the number of bytes that are not UTF-8 continuation bytes. */
    size_t (*count_characters)(const uint8_t *text, size_t len);
};

/* Returns the widest table that the processor supports and optimization.def allows. */
const struct simd_kernels *simd(void);

/* Returns the kernels of simd() for integers of 2, 4 or 8 bytes. */
static inline const struct simd_integer_kernels *simd_integers(size_t width_bytes)
{
    return simd()->integers[width_bytes / 4];
}

/* Lists the tables that the processor supports, from the scalar one to the widest, and returns
 * their number. */
size_t simd_list_supported(const struct simd_kernels *tables[SIMD_TABLES_MAX]);

#endif
