/* simd_neon.c: the kernels for aarch64 processors, all of which have NEON. */
#include "base/simd/simd_int.h"

#if defined(__aarch64__)
#include <arm_neon.h>

#define TABLE simd_neon
#define TABLE_NAME "neon"
#define REGISTER_BYTES 16
#define TARGET
#include "base/simd/simd_register_tmpl.h"

VECTOR_INLINE uint64_t mask_of_8(signed_8 lanes)
{
    const uint8x16_t weights = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    uint8x16_t bits = vandq_u8((uint8x16_t)lanes, weights);
    return vaddv_u8(vget_low_u8(bits)) | (uint64_t)vaddv_u8(vget_high_u8(bits)) << 8;
}

VECTOR_INLINE uint64_t mask_of_32(signed_32 lanes)
{
    const uint32x4_t weights = {1, 2, 4, 8};
    return vaddvq_u32(vandq_u32((uint32x4_t)lanes, weights));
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
    return (unsigned_64)vmull_s32(vmovn_s64((int64x2_t)a), vmovn_s64((int64x2_t)b));
}

#include "base/simd/simd_vector_tmpl.h"
#endif
