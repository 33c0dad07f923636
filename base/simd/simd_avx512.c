/* simd_avx512.c: the kernels for x86-64 processors with AVX-512. */
#include "base/simd/simd_int.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TABLE simd_avx512
#define TABLE_NAME "avx512"
#define REGISTER_BYTES 64
#define TARGET __attribute__((target("avx512f,avx512bw,avx512dq,avx512vl,bmi,bmi2,popcnt")))
#include "base/simd/simd_register_tmpl.h"

VECTOR_INLINE uint64_t mask_of_8(signed_8 lanes)
{
    return _mm512_movepi8_mask((__m512i)lanes);
}

VECTOR_INLINE uint64_t mask_of_32(signed_32 lanes)
{
    return _mm512_movepi32_mask((__m512i)lanes);
}

VECTOR_INLINE uint64_t mask_of_16_bytes(const uint8_t *text, uint8_t byte)
{
    __m128i bytes = _mm_loadu_si128((const void *)text);
    return (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(bytes, _mm_set1_epi8((char)byte)));
}

VECTOR_INLINE unsigned_32 load_quads(const uint8_t *in, uint32_t bit, uint32_t width)
{
    const __m128i *quads = (const void *)in;
    __m512i all = _mm512_broadcast_i32x4(_mm_loadu_si128(quads + bit / 32));
    all = _mm512_inserti32x4(all, _mm_loadu_si128(quads + (bit + width) / 32), 1);
    all = _mm512_inserti32x4(all, _mm_loadu_si128(quads + (bit + 2 * width) / 32), 2);
    all = _mm512_inserti32x4(all, _mm_loadu_si128(quads + (bit + 3 * width) / 32), 3);
    return (unsigned_32)all;
}

VECTOR_INLINE unsigned_32 gather(const uint32_t *words, unsigned_32 indexes)
{
    return (unsigned_32)_mm512_i32gather_epi32((__m512i)indexes, words, 4);
}

VECTOR_INLINE unsigned_64 multiply_small(unsigned_64 a, unsigned_64 b)
{
    return (unsigned_64)_mm512_mul_epi32((__m512i)a, (__m512i)b);
}

VECTOR_INLINE unsigned_64 multiply_low_halves(unsigned_64 a, unsigned_64 b)
{
    return (unsigned_64)_mm512_mul_epu32((__m512i)a, (__m512i)b);
}

#include "base/simd/simd_vector_tmpl.h"
#endif
