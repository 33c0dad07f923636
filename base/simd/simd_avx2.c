/* simd_avx2.c: the kernels for x86-64 processors with AVX2. */
#include "base/simd/simd_int.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TABLE simd_avx2
#define TABLE_NAME "avx2"
#define REGISTER_BYTES 32
#define TARGET __attribute__((target("avx2,bmi,bmi2,popcnt")))
#include "base/simd/simd_register_tmpl.h"

VECTOR_INLINE uint64_t mask_of_8(signed_8 lanes)
{
    return (uint32_t)_mm256_movemask_epi8((__m256i)lanes);
}

VECTOR_INLINE uint64_t mask_of_32(signed_32 lanes)
{
    return (uint32_t)_mm256_movemask_ps((__m256)lanes);
}

VECTOR_INLINE uint64_t mask_of_16_bytes(const uint8_t *text, uint8_t byte)
{
    __m128i bytes = _mm_loadu_si128((const void *)text);
    return (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(bytes, _mm_set1_epi8((char)byte)));
}

VECTOR_INLINE unsigned_32 load_quads(const uint8_t *in, uint32_t bit, uint32_t width)
{
    const void *first = in + (size_t)bit / 32 * 16;
    if (bit % 32 + width >= 32)
        return (unsigned_32)load(first);
    return (unsigned_32)_mm256_broadcastsi128_si256(_mm_loadu_si128(first));
}

VECTOR_INLINE unsigned_32 gather(const uint32_t *words, unsigned_32 indexes)
{
    return (unsigned_32)_mm256_i32gather_epi32((const int *)words, (__m256i)indexes, 4);
}

VECTOR_INLINE unsigned_64 multiply_small(unsigned_64 a, unsigned_64 b)
{
    return (unsigned_64)_mm256_mul_epi32((__m256i)a, (__m256i)b);
}

VECTOR_INLINE unsigned_64 multiply_low_halves(unsigned_64 a, unsigned_64 b)
{
    return (unsigned_64)_mm256_mul_epu32((__m256i)a, (__m256i)b);
}

#include "base/simd/simd_vector_tmpl.h"
#endif
