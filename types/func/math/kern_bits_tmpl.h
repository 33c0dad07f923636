/* kern_bits_tmpl.h: the bitwise operators of an integer type.
 *   I_KERNEL(op)  The kernel's name for and, or, xor, not, shl and shr.
 *   I_X           The C type.
 *   I_SHIFTED     The unsigned type in which shifts are computed. */
#ifdef I_KERNEL

#define I_COUNT(y) ((y) & (int)(8 * sizeof(I_SHIFTED) - 1))

#define B_NAME I_KERNEL(and)
#define B_X I_X
#define B_Y I_X
#define B_R I_X
#define B_OP(x, y, r) (*(r) = (I_X)((x) & (y)), 0u)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(or)
#define B_X I_X
#define B_Y I_X
#define B_R I_X
#define B_OP(x, y, r) (*(r) = (I_X)((x) | (y)), 0u)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(xor)
#define B_X I_X
#define B_Y I_X
#define B_R I_X
#define B_OP(x, y, r) (*(r) = (I_X)((x) ^ (y)), 0u)
#include "types/func/kern_binary_tmpl.h"

#define U_NAME I_KERNEL(not)
#define U_X I_X
#define U_R I_X
#define U_OP(x, r) (*(r) = (I_X) ~(x), 0u)
#include "types/func/kern_unary_tmpl.h"

#define B_NAME I_KERNEL(shl)
#define B_X I_X
#define B_Y int32_t
#define B_R I_X
#define B_OP(x, y, r) (*(r) = (I_X)((I_SHIFTED)(x) << I_COUNT(y)), 0u)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(shr)
#define B_X I_X
#define B_Y int32_t
#define B_R I_X
#define B_OP(x, y, r) (*(r) = (I_X)((x) >> I_COUNT(y)), 0u)
#include "types/func/kern_binary_tmpl.h"

#undef I_KERNEL
#undef I_X
#undef I_SHIFTED
#undef I_COUNT

#endif
