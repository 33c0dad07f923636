/* simd.c: chooses the kernel table. The C runtime reads the processor's features at startup. */
#include "base/simd/simd.h"

#include "base/config/optimization.h"
#include "base/simd/simd_int.h"

static const struct simd_kernels *find_widest(int64_t register_bits_max)
{
#if defined(__x86_64__)
    bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") &&
                    __builtin_cpu_supports("bmi2") && __builtin_cpu_supports("popcnt");
    /* VBMI2 is not used. It excludes the first processors with AVX-512, which lower their clock
     * rate for all work on a core that uses 512-bit registers. */
    if (register_bits_max >= 512 && has_avx2 && __builtin_cpu_supports("avx512vbmi2") &&
        __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512dq") &&
        __builtin_cpu_supports("avx512vl"))
        return &simd_avx512;
    if (register_bits_max >= 256 && has_avx2)
        return &simd_avx2;
    if (register_bits_max >= 128)
        return &simd_sse2;
#elif defined(__aarch64__)
    if (register_bits_max >= 128)
        return &simd_neon;
#endif
    return &simd_scalar;
}

const struct simd_kernels *simd(void)
{
    return find_widest(OPTIMIZATION(vector_kernels) ? OPTIMIZATION(vector_register_bits) : 0);
}

size_t simd_list_supported(const struct simd_kernels *tables[SIMD_TABLES_MAX])
{
    size_t count = 0;
    tables[count++] = &simd_scalar;
    for (uint32_t bits = 128; bits <= 512; bits *= 2)
        if (find_widest(bits)->register_bits == bits)
            tables[count++] = find_widest(bits);
    return count;
}
