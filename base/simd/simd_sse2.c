/* simd_sse2.c: the kernels for x86-64 processors without AVX2. */
#include "base/simd/simd_int.h"

#if defined(__x86_64__)
#include <emmintrin.h>

#define TABLE simd_sse2
#define TABLE_NAME "sse2"
#define REGISTER_BYTES 16
#define TARGET
#include "base/simd/simd_register_tmpl.h"

VECTOR_INLINE uint64_t mask_of_8(signed_8 lanes)
{
    return (uint32_t)_mm_movemask_epi8((__m128i)lanes);
}

VECTOR_INLINE uint64_t mask_of_32(signed_32 lanes)
{
    return (uint32_t)_mm_movemask_ps((__m128)lanes);
}

VECTOR_INLINE uint64_t mask_of_16_bytes(const uint8_t *text, uint8_t byte)
{
    return mask_of_8(load(text) == (int8_t)byte);
}

VECTOR_INLINE unsigned_32 load_quads(const uint8_t *in, uint32_t bit, uint32_t width)
{
    return (unsigned_32)load(in + (size_t)bit / 32 * 16);
}

VECTOR_INLINE unsigned_64 multiply_small(unsigned_64 a, unsigned_64 b)
{
    return a * b;
}

#include "base/simd/simd_vector_tmpl.h"
#endif
