/* kern_integer_tmpl.h: the operators +, -, * and / for a pair of integer types.
 *   I_KERNEL(op)  The kernel's name for pl, mi, mul and div.
 *   I_X, I_Y      The C types of the arguments.
 *   I_BITS        The width of the result. */
#ifdef I_KERNEL

#if I_BITS == 16
#define I_R int16_t
#define I_TYPE "smallint"
#define I_CHECKED(x, op, y, r, wide) fit16((int32_t)(x)op(int32_t)(y), r)
#define I_DIVIDE div2
#elif I_BITS == 32
#define I_R int32_t
#define I_TYPE "integer"
#define I_CHECKED(x, op, y, r, wide) fit32((int64_t)(x)op(int64_t)(y), r)
#define I_DIVIDE div4
#else
#define I_R int64_t
#define I_TYPE "bigint"
#define I_CHECKED(x, op, y, r, wide) wide(x, y, r)
#define I_DIVIDE(x, y, r) div64(x, y, INT64_MIN, r)
#endif

#define B_NAME I_KERNEL(pl)
#define B_X I_X
#define B_Y I_Y
#define B_R I_R
#define B_OP(x, y, r) I_CHECKED(x, +, y, r, add64)
#define B_FAIL(x, y) out_of_range(I_TYPE, err)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(mi)
#define B_X I_X
#define B_Y I_Y
#define B_R I_R
#define B_OP(x, y, r) I_CHECKED(x, -, y, r, sub64)
#define B_FAIL(x, y) out_of_range(I_TYPE, err)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(mul)
#define B_X I_X
#define B_Y I_Y
#define B_R I_R
#define B_OP(x, y, r) I_CHECKED(x, *, y, r, mul64)
#define B_FAIL(x, y) out_of_range(I_TYPE, err)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME I_KERNEL(div)
#define B_X I_X
#define B_Y I_Y
#define B_R I_R
#define B_OP(x, y, r) I_DIVIDE(x, y, r)
#define B_FAIL(x, y) division_failed((y) == 0, I_TYPE, err)
#include "types/func/kern_binary_tmpl.h"

#undef I_KERNEL
#undef I_X
#undef I_Y
#undef I_BITS
#undef I_R
#undef I_TYPE
#undef I_CHECKED
#undef I_DIVIDE

#endif
