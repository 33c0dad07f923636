/* kern_policy.c: how a row that a policy does not let be written fails its statement. */
#include "types/func/kern.h"

/* (what the policy says of the row, the message) */
KERNEL(cairn_policy_check)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        if (!arg_null(call, 1, row) && (arg_null(call, 0, row) || !arg_bool(call, 0, row))) {
            struct datum message = vec_datum(&call->args[1], arg_at(&call->args[1], row));
            err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "%.*s", (int)message.u.bytes.len,
                    (const char *)view_data(&message.u.bytes));
            return fail_row(call, i, err->code);
        }
        out_bool(call, row, true);
    }
    return 0;
}
