/* kernels_portable.c: the kernels in the architecture's baseline instructions, and the choice of a
 * table. */
#include "extensions/vector/ann/kernels_int.h"

#include "base/simd/simd.h"

#define TABLE ann_kernels_portable
#define TARGET
#define WIDEN(bytes) __builtin_convertvector(*(const byte_lanes *)(bytes), integer_lanes)

typedef int8_t byte_lanes __attribute__((vector_size(8), aligned(1)));

static int32_t weigh(const uint8_t *levels, const int8_t *weights, size_t n)
{
    int32_t sum = 0;
    for (size_t block = 0; block < n; block += ANN_BLOCK, levels += ANN_BLOCK_BYTES)
        for (size_t i = 0; i < ANN_BLOCK_BYTES; i++)
            sum += (int16_t)((levels[i] & 15) * weights[block + i] +
                             (levels[i] >> 4) * weights[block + ANN_BLOCK_BYTES + i]);
    return sum;
}

#include "extensions/vector/ann/kernels_tmpl.h"

const struct ann_kernels *ann_kernels(void)
{
#if defined(__x86_64__)
    if (simd()->register_bits >= 256)
        return &ann_kernels_avx2;
#endif
    return &ann_kernels_portable;
}
