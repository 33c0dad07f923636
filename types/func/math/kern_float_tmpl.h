/* kern_float_tmpl.h: the operators +, -, * and / for a pair of floating-point types.
 *   F_KERNEL(op)   The kernel's name for pl, mi, mul and div.
 *   F_X, F_Y, F_R  The C types of the arguments and the result. */
#ifdef F_KERNEL

#define F_APPLY(x, op, y, r, check)                                                                \
    (*(r) = (F_R)(x)op(F_R)(y), check((double)(x), (double)(y), (double)*(r)) != FINE)
#define F_REPORT(x, op, y, check)                                                                  \
    report(check((double)(x), (double)(y), (double)((F_R)(x)op(F_R)(y))), err)

#define B_NAME F_KERNEL(pl)
#define B_X F_X
#define B_Y F_Y
#define B_R F_R
#define B_OP(x, y, r) F_APPLY(x, +, y, r, check_sum)
#define B_FAIL(x, y) F_REPORT(x, +, y, check_sum)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME F_KERNEL(mi)
#define B_X F_X
#define B_Y F_Y
#define B_R F_R
#define B_OP(x, y, r) F_APPLY(x, -, y, r, check_sum)
#define B_FAIL(x, y) F_REPORT(x, -, y, check_sum)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME F_KERNEL(mul)
#define B_X F_X
#define B_Y F_Y
#define B_R F_R
#define B_OP(x, y, r) F_APPLY(x, *, y, r, check_product)
#define B_FAIL(x, y) F_REPORT(x, *, y, check_product)
#include "types/func/kern_binary_tmpl.h"

#define B_NAME F_KERNEL(div)
#define B_X F_X
#define B_Y F_Y
#define B_R F_R
#define B_OP(x, y, r) F_APPLY(x, /, y, r, check_quotient)
#define B_FAIL(x, y) F_REPORT(x, /, y, check_quotient)
#include "types/func/kern_binary_tmpl.h"

#undef F_KERNEL
#undef F_X
#undef F_Y
#undef F_R
#undef F_APPLY
#undef F_REPORT

#endif
