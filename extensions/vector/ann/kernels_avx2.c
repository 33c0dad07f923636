/* kernels_avx2.c: the kernels for x86-64 processors with AVX2. */
#include "extensions/vector/ann/kernels_int.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TABLE ann_kernels_avx2
#define TARGET __attribute__((target("avx2,popcnt")))
#define WIDEN(bytes) _mm256_cvtepi8_epi32(_mm_loadl_epi64((const void *)(bytes)))

static TARGET int32_t weigh(const uint8_t *levels, const int8_t *weights, size_t n)
{
    const __m256i shifts = _mm256_setr_epi64x(0, 0, 4, 4);
    __m256i sums = _mm256_setzero_si256();
    for (size_t i = 0; i < n; i += ANN_BLOCK, levels += ANN_BLOCK_BYTES) {
        __m256i twice = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)levels));
        __m256i bytes = _mm256_and_si256(_mm256_srlv_epi64(twice, shifts), _mm256_set1_epi8(15));
        __m256i pairs =
            _mm256_maddubs_epi16(bytes, _mm256_loadu_si256((const void *)(weights + i)));
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
    }
    __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    sum = _mm_add_epi32(sum, _mm_srli_si128(sum, 8));
    return _mm_cvtsi128_si32(_mm_add_epi32(sum, _mm_srli_si128(sum, 4)));
}

#include "extensions/vector/ann/kernels_tmpl.h"
#endif
