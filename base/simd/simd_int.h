/* simd_int.h: the kernel tables. A vector table exists only on its own architecture. */
#ifndef CAIRN_BASE_SIMD_SIMD_INT_H
#define CAIRN_BASE_SIMD_SIMD_INT_H

#include "base/simd/simd.h"

extern const struct simd_kernels simd_scalar, simd_sse2, simd_avx2, simd_avx512, simd_neon;

/* In the integer templates, BITS is the width of the integers. */
#define SIMD_PASTE_EXPANDED(a, b, c) a##b##c
#define SIMD_PASTE(a, b, c) SIMD_PASTE_EXPANDED(a, b, c)
#define SIZED(name) SIMD_PASTE(name, _, BITS)
#define SIGNED SIMD_PASTE(int, BITS, _t)
#define UNSIGNED SIMD_PASTE(uint, BITS, _t)

/* Returns the number of bits, including the sign, into which the operands of `calculate` must fit.
 */
static inline unsigned simd_operand_bits(enum simd_operator op, unsigned width_bits)
{
    return op == SIMD_MULTIPLY ? width_bits / 2 : width_bits - 2;
}

#endif
