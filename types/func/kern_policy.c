/* kern_policy.c: raises the error for a written row that violates a row-level security policy. */
#include "types/func/kern.h"

/* cairn_policy_check(passes, message) fails with insufficient_privilege (42501) and `message` if
 * the policy's result `passes` is false or NULL. Otherwise it returns true. */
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
