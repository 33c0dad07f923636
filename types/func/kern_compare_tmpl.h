/* kern_compare_tmpl.h: the comparison kernels of a pair of types.
 *   C_KERNEL(op)   the kernel's name for eq, ne, lt, le, gt, ge: behind kernel_
 *   C_THREE_WAY    (optional) the name of the kernel that returns -1, 0 or 1
 *   C_X, C_Y       argument types
 *   C_CMP(x, y)    (optional) <0, 0, >0; without it C's own operators are used
 *   C_EQUAL(x, y)  (optional) a faster test of equality */
#ifdef C_CMP
#define C_TEST(x, op, y) (C_CMP(x, y) op 0)
#else
#define C_TEST(x, op, y) ((x)op(y))
#define C_CMP(x, y) (((x) > (y)) - ((x) < (y)))
#endif
#ifndef C_EQUAL
#define C_EQUAL(x, y) C_TEST(x, ==, y)
#endif

#define B_NAME C_KERNEL(eq)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = C_EQUAL(x, y), 0)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME C_KERNEL(ne)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = !C_EQUAL(x, y), 0)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME C_KERNEL(lt)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = C_TEST(x, <, y), 0)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME C_KERNEL(le)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = C_TEST(x, <=, y), 0)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME C_KERNEL(gt)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = C_TEST(x, >, y), 0)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME C_KERNEL(ge)
#define B_X C_X
#define B_Y C_Y
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = C_TEST(x, >=, y), 0)
#include "types/func/kern_binary_tmpl.h"

#ifdef C_THREE_WAY
#define B_NAME C_THREE_WAY
#define B_X C_X
#define B_Y C_Y
#define B_R int32_t
#define B_OP(x, y, r) (*(r) = C_CMP(x, y), *(r) = (*(r) > 0) - (*(r) < 0), 0)
#include "types/func/kern_binary_tmpl.h"
#endif

#undef C_TEST
#undef C_KERNEL
#undef C_THREE_WAY
#undef C_X
#undef C_Y
#undef C_CMP
#undef C_EQUAL
