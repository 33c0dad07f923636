/* kernels_tmpl.h: the kernels of kernels_int.h, written once for all instruction sets.
 *
 * The including file defines TABLE, TARGET, the function `weigh`, and WIDEN, which loads eight
 * signed bytes as 32-bit integers. The compiler may not reorder floating-point operations, so each
 * sum is written as several independent sums.
 */
#include <math.h>
#include <string.h>

#include "base/prng.h"
#include "extensions/vector/ann/kernels_int.h"

#ifdef TABLE

typedef float unaligned_float __attribute__((aligned(1)));

#define KERNEL static TARGET
#define INLINE static inline TARGET __attribute__((always_inline))

enum term { PRODUCT, SQUARED_DIFFERENCE, ABSOLUTE_DIFFERENCE };
enum { LANES = 8 };

typedef float lanes __attribute__((vector_size(LANES * sizeof(float)), aligned(1)));
typedef int32_t integer_lanes __attribute__((vector_size(LANES * sizeof(float)), aligned(1)));

INLINE void add_terms(enum term term, const void *a, const void *b, lanes *sums)
{
    lanes x = *(const lanes *)a, y = *(const lanes *)b;
    if (term == PRODUCT)
        *sums += x * y;
    else if (term == SQUARED_DIFFERENCE)
        *sums += (x - y) * (x - y);
    else
        *sums += (lanes)((integer_lanes)(x - y) & INT32_MAX);
}

INLINE float sum_terms(enum term term, const unaligned_float *a, const unaligned_float *b, size_t n)
{
    lanes first = {0}, second = {0}, third = {0}, fourth = {0};
    size_t i = 0;
    for (; i + ANN_BLOCK <= n; i += ANN_BLOCK) {
        add_terms(term, a + i, b + i, &first);
        add_terms(term, a + i + LANES, b + i + LANES, &second);
        add_terms(term, a + i + 2 * LANES, b + i + 2 * LANES, &third);
        add_terms(term, a + i + 3 * LANES, b + i + 3 * LANES, &fourth);
    }
    for (; i + LANES <= n; i += LANES)
        add_terms(term, a + i, b + i, &first);
    lanes s = (first + second) + (third + fourth);
    float sum = ((s[0] + s[4]) + (s[2] + s[6])) + ((s[1] + s[5]) + (s[3] + s[7]));
    for (; i < n; i++) {
        float gap = fabsf(a[i] - b[i]);
        sum += term == PRODUCT ? a[i] * b[i] : term == SQUARED_DIFFERENCE ? gap * gap : gap;
    }
    return sum;
}

KERNEL float dot(const void *a, const void *b, size_t n)
{
    return sum_terms(PRODUCT, a, b, n);
}

KERNEL float l2_squared(const void *a, const void *b, size_t n)
{
    return sum_terms(SQUARED_DIFFERENCE, a, b, n);
}

KERNEL float l1(const void *a, const void *b, size_t n)
{
    return sum_terms(ABSOLUTE_DIFFERENCE, a, b, n);
}

KERNEL void add_scaled(float *sum, const float *x, float factor, size_t n)
{
    for (size_t i = 0; i < n; i += LANES)
        *(lanes *)(sum + i) += *(const lanes *)(x + i) * factor;
}

KERNEL void flip_signs(float *x, size_t n, float factor, uint64_t *random_state)
{
    const integer_lanes masks = {1, 2, 4, 8, 16, 32, 64, 128};
    for (size_t block = 0; block < n; block += ANN_BLOCK) {
        uint64_t bits = prng_splitmix(random_state);
        for (size_t i = block; i < block + ANN_BLOCK; i += LANES, bits >>= LANES) {
            integer_lanes signs = -(masks & (uint8_t)bits) & INT32_MIN;
            *(lanes *)(x + i) = (lanes)((integer_lanes)(*(lanes *)(x + i) * factor) ^ signs);
        }
    }
}

KERNEL void butterfly(float *x, size_t n, size_t gap)
{
    for (size_t start = 0; start < n; start += 2 * gap) {
        for (size_t i = start; i < start + gap; i += LANES) {
            lanes a = *(lanes *)(x + i), b = *(lanes *)(x + i + gap);
            *(lanes *)(x + i) = a + b;
            *(lanes *)(x + i + gap) = a - b;
        }
    }
}

KERNEL void hadamard(float *x, size_t n)
{
    for (size_t i = 0; i < n; i += LANES) {
        lanes v = *(lanes *)(x + i);
        v = (lanes){v[1], v[0], v[3], v[2], v[5], v[4], v[7], v[6]} +
            v * (lanes){1, -1, 1, -1, 1, -1, 1, -1};
        v = (lanes){v[2], v[3], v[0], v[1], v[6], v[7], v[4], v[5]} +
            v * (lanes){1, 1, -1, -1, 1, 1, -1, -1};
        *(lanes *)(x + i) = (lanes){v[4], v[5], v[6], v[7], v[0], v[1], v[2], v[3]} +
                            v * (lanes){1, 1, 1, 1, -1, -1, -1, -1};
    }
    for (size_t gap = LANES; gap < n; gap *= 2)
        butterfly(x, n, gap);
}

KERNEL float quantize(const float *x, const float *origin, float factor, size_t n, uint8_t *levels)
{
    float sums[ANN_BLOCK] = {0}, sum = 0;
    for (size_t block = 0; block < n; block += ANN_BLOCK) {
        int32_t unpacked[ANN_BLOCK];
        for (size_t i = 0; i < ANN_BLOCK; i++) {
            float residual = x[block + i] - origin[block + i];
            int32_t level = (int32_t)(residual * factor + 8);
            level = level < 0 ? 0 : level;
            unpacked[i] = level > 15 ? 15 : level;
        }
        for (size_t i = 0; i < ANN_BLOCK; i++)
            sums[i] += (x[block + i] - origin[block + i]) * ((float)unpacked[i] - ANN_MIDDLE_LEVEL);
        for (size_t i = 0; i < ANN_BLOCK_BYTES; i++)
            levels[block / 2 + i] = (uint8_t)(unpacked[i] | unpacked[i + ANN_BLOCK_BYTES] << 4);
    }
    for (size_t i = 0; i < ANN_BLOCK; i++)
        sum += sums[i];
    return sum;
}

KERNEL float round_weights(const float *x, const float *origin, float share, size_t n,
                           int8_t *restrict weights, int32_t *sum, int32_t *sum_of_squares)
{
    /* Nonnegative floats have the order of their bits, and integer maxima can be vectorized. */
    union {
        float value;
        int32_t bits;
    } magnitude = {1e-30f};
    int32_t largest = magnitude.bits, total = 0, squares = 0;
    for (size_t i = 0; i < n; i++) {
        magnitude.value = fabsf(x[i] - origin[i] * share);
        largest = magnitude.bits > largest ? magnitude.bits : largest;
    }
    magnitude.bits = largest;
    float factor = 127 / magnitude.value;
    for (size_t i = 0; i < n; i++) {
        int32_t weight = (int32_t)((x[i] - origin[i] * share) * factor + 128.5f) - 128;
        weights[i] = (int8_t)weight;
        total += weight;
        squares += weight * weight;
    }
    *sum = total;
    *sum_of_squares = squares;
    return magnitude.value / 127;
}

KERNEL float l1_levels(const float *x, const int8_t *levels, float factor, size_t n)
{
    lanes first = {0}, second = {0};
    for (size_t i = 0; i < n; i += 2 * (size_t)LANES) {
        lanes a = __builtin_convertvector((integer_lanes)WIDEN(levels + i), lanes) * factor;
        lanes b = __builtin_convertvector((integer_lanes)WIDEN(levels + i + LANES), lanes) * factor;
        add_terms(ABSOLUTE_DIFFERENCE, x + i, &a, &first);
        add_terms(ABSOLUTE_DIFFERENCE, x + i + LANES, &b, &second);
    }
    lanes s = first + second;
    return ((s[0] + s[4]) + (s[2] + s[6])) + ((s[1] + s[5]) + (s[3] + s[7]));
}

KERNEL uint32_t count_different_bits(const uint8_t *a, const uint8_t *b, size_t n)
{
    uint32_t count = 0;
    for (size_t i = 0; i < n / 8; i += sizeof(uint32_t)) {
        uint32_t x, y;
        memcpy(&x, a + i, sizeof x);
        memcpy(&y, b + i, sizeof y);
        count += (uint32_t)__builtin_popcount(x ^ y);
    }
    return count;
}

const struct ann_kernels TABLE = {
    .dot = dot,
    .l2_squared = l2_squared,
    .l1 = l1,
    .add_scaled = add_scaled,
    .flip_signs = flip_signs,
    .butterfly = butterfly,
    .hadamard = hadamard,
    .quantize = quantize,
    .round_weights = round_weights,
    .weigh = weigh,
    .l1_levels = l1_levels,
    .count_different_bits = count_different_bits,
};

#endif
