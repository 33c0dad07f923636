/* Comparisons of records, field by field. */
#include "types/func/kern.h"
#include "types/type/record.h"

/* What an operator answers when a is less, equal, greater. */
static int compare_rows(struct func_call *call, bool less, bool equal, bool greater,
                        struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int cmp, rc = record_compare_checked(arg_bytes(call, 0, row), arg_bytes(call, 1, row),
                                             &cmp, err);
        if (rc)
            return fail_row(call, i, rc);
        out_bool(call, row, cmp < 0 ? less : cmp == 0 ? equal : greater);
    }
    return 0;
}

KERNEL(record_eq)
{
    return compare_rows(call, false, true, false, err);
}
KERNEL(record_ne)
{
    return compare_rows(call, true, false, true, err);
}
KERNEL(record_lt)
{
    return compare_rows(call, true, false, false, err);
}
KERNEL(record_le)
{
    return compare_rows(call, true, true, false, err);
}
KERNEL(record_gt)
{
    return compare_rows(call, false, false, true, err);
}
KERNEL(record_ge)
{
    return compare_rows(call, false, true, true, err);
}

KERNEL(btrecordcmp)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int cmp, rc = record_compare_checked(arg_bytes(call, 0, row), arg_bytes(call, 1, row),
                                             &cmp, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i32(call, row, (cmp > 0) - (cmp < 0));
    }
    return 0;
}
