/* kernels_int.h: the inner loops of this folder. All tables give identical results. */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_KERNELS_INT_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_KERNELS_INT_H

#include <stddef.h>
#include <stdint.h>

/* A point consists of blocks of this many coordinates. */
enum { ANN_BLOCK = 32, ANN_BLOCK_BYTES = ANN_BLOCK / 2 };

/* A coordinate is quantized to a level from 0 to 15. This level stands for zero. */
#define ANN_MIDDLE_LEVEL 7.5f

struct ann_kernels {
    float (*dot)(const void *a, const void *b, size_t n);
    float (*l2_squared)(const void *a, const void *b, size_t n);
    float (*l1)(const void *a, const void *b, size_t n);

    /* In the kernels below, n is a multiple of ANN_BLOCK. */

    /* Adds x * factor to `sum`. */
    void (*add_scaled)(float *sum, const float *x, float factor, size_t n);
    /* Multiplies x by `factor`, and negates the coordinates whose random bit is set. */
    void (*flip_signs)(float *x, size_t n, float factor, uint64_t *random_state);
    /* Replaces each pair of coordinates that are `gap` apart by its sum and its difference. */
    void (*butterfly)(float *x, size_t n, size_t gap);
    /* The Walsh-Hadamard transform without normalization. n is a power of two. */
    void (*hadamard)(float *x, size_t n);
    /* Packs the levels of (x - origin) * factor. Returns the dot product of x - origin with the
     * levels less ANN_MIDDLE_LEVEL. */
    float (*quantize)(const float *x, const float *origin, float factor, size_t n, uint8_t *levels);
    /* Rounds x - origin * share to multiples of a unit, which it returns. */
    float (*round_weights)(const float *x, const float *origin, float share, size_t n,
                           int8_t *weights, int32_t *sum, int32_t *sum_of_squares);
    /* Returns the dot product of packed levels with weights. */
    int32_t (*weigh)(const uint8_t *levels, const int8_t *weights, size_t n);
    /* Returns the taxicab distance between x and levels * factor. */
    float (*l1_levels)(const float *x, const int8_t *levels, float factor, size_t n);
    uint32_t (*count_different_bits)(const uint8_t *a, const uint8_t *b, size_t n);
};

extern const struct ann_kernels ann_kernels_portable, ann_kernels_avx2;

/* Returns the table that corresponds to simd(). */
const struct ann_kernels *ann_kernels(void);

#endif
