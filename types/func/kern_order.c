/* The six comparison operators for any type that type_compare can order. */
#include "types/func/kern.h"

/* Compares the two arguments in each row. `less`, `equal` and `greater` are the operator's result
 * for each outcome of the comparison. */
static int order_rows(struct func_call *call, bool less, bool equal, bool greater)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum a = vec_datum(&call->args[0], row), b = vec_datum(&call->args[1], row);
        int cmp = type_compare(call->arg_types[0], &a, &b);
        out_bool(call, row, cmp < 0 ? less : cmp == 0 ? equal : greater);
    }
    return 0;
}

KERNEL(order_eq)
{
    return order_rows(call, false, true, false);
}
KERNEL(order_ne)
{
    return order_rows(call, true, false, true);
}
KERNEL(order_lt)
{
    return order_rows(call, true, false, false);
}
KERNEL(order_le)
{
    return order_rows(call, true, true, false);
}
KERNEL(order_gt)
{
    return order_rows(call, false, false, true);
}
KERNEL(order_ge)
{
    return order_rows(call, false, true, true);
}
