/* kern_normal.c: normalize() and IS NORMALIZED. */
#include <string.h>

#include "types/func/kern.h"
#include "types/type/scalar/text_normal.h"

static int normal_rows(struct func_call *call, bool test, struct err *err)
{
    struct arena scratch;
    struct buf text = compute_buf();
    int rc = 0;
    arena_init(&scratch, call->arena->account);
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row), *name = arg_bytes(call, 1, row);
        enum text_normal form;
        if (!text_normal_form((const char *)view_data(name), name->len, &form)) {
            rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid normalization form: %.*s",
                         err_shown(name->len), (const char *)view_data(name));
            call->failed = i;
            break;
        }
        buf_reset(&text);
        arena_reset(&scratch);
        text_normalize(view_data(v), v->len, form, &scratch, &text);
        if (test)
            out_bool(call, row, text.len == v->len && memcmp(text.data, view_data(v), v->len) == 0);
        else
            out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    arena_done(&scratch);
    return rc;
}

KERNEL(unicode_normalize_func)
{
    return normal_rows(call, false, err);
}
KERNEL(unicode_is_normalized)
{
    return normal_rows(call, true, err);
}
