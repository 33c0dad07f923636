/* vector.h: the types vector, halfvec and sparsevec of the extension vector.
 *
 * Values are stored without alignment, and all numbers are little-endian:
 *
 *     vector      4 bytes for each dimension: an IEEE 754 single-precision number
 *     halfvec     2 bytes for each dimension: an IEEE 754 half-precision number
 *     sparsevec   0  u32 the number of dimensions
 *                 4  8 bytes for each nonzero element, by ascending position:
 *                    u32 its position from 0, and a single-precision number
 *
 * Elements are finite. The type modifier is the number of dimensions.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_VECTOR_H
#define CAIRN_EXTENSIONS_VECTOR_VECTOR_H

#include "types/type/type_module.h"

enum { TYPE_VECTOR = 9501, TYPE_HALFVEC = 9503, TYPE_SPARSEVEC = 9505 };

enum {
    VECTOR_ELEMENTS_MAX = 16000, /* This limits dense dimensions and nonzero sparse elements. */
    VECTOR_SPARSE_DIMENSIONS_MAX = 1000000000,
    VECTOR_SPARSE_HEADER_BYTES = 4,
    VECTOR_SPARSE_ELEMENT_BYTES = 8,
};

/* A value of any of the three types. It points into the view that it was opened from. */
struct vector {
    uint32_t type, dimensions;
    uint32_t count; /* The number of stored elements. */
    const uint8_t *elements;
};

static inline int32_t vector_dimensions_max(uint32_t type)
{
    return type == TYPE_SPARSEVEC ? VECTOR_SPARSE_DIMENSIONS_MAX : VECTOR_ELEMENTS_MAX;
}

struct vector vector_of(uint32_t type, const struct bytes_view *v);
/* Return the value and the position of stored element i. */
float vector_element(const struct vector *v, uint32_t i);
uint32_t vector_position(const struct vector *v, uint32_t i);
/* Writes v->dimensions floats to `out`. */
void vector_to_floats(const struct vector *v, float *out);
/* Returns the nearest number that `type` can hold, which is infinite if `value` is too large. */
float vector_round(uint32_t type, float value);

/* Builds a value in an arena. Elements that are not added are 0. */
struct vector_builder {
    uint32_t type, size_bytes;
    uint8_t *data;
};

/* Starts a value with at most `count` nonzero elements, after checking the dimensions against the
 * type's limits and the type modifier. */
int vector_begin(uint32_t type, int32_t typmod, int64_t dimensions, uint32_t count,
                 struct arena *arena, struct vector_builder *out, struct err *err) MUST_CHECK;
/* Adds an element. Positions must ascend. Fails if the type cannot hold the element. */
int vector_add(struct vector_builder *b, uint32_t position, float value,
               struct err *err) MUST_CHECK;
struct datum vector_finish(const struct vector_builder *b);

/* These fail with pgvector's errors. */
int vector_check_dimensions(uint32_t type, int32_t typmod, int64_t dimensions,
                            struct err *err) MUST_CHECK;
int vector_check_same_dimensions(uint32_t type, uint32_t a, uint32_t b, struct err *err) MUST_CHECK;
int vector_check_element(uint32_t type, float value, struct err *err) MUST_CHECK;
int vector_check_sparse_count(size_t count, struct err *err) MUST_CHECK;

#endif
