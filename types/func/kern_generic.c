/* Functions that one kernel serves for every type: the binary form, the larger and the smaller of
 * two. */
#include "types/func/kern.h"
#include "types/type/numeric/numeric.h"

static int write_binary(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    struct datum d = vec_datum(&call->args[0], row);
    return type_send(call->env, call->arg_types[0], &d, text, err);
}

KERNEL(send)
{
    return kern_write_texts(call, write_binary, err);
}

static int pick_rows(struct func_call *call, int sign)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i), type = call->result_type;
        struct datum a = vec_datum(&call->args[0], row), b = vec_datum(&call->args[1], row);
        struct datum best = type_compare(type, &a, &b) * sign > 0 ? a : b;
        if (type == TYPE_NUMERIC) { /* the two may have different forms */
            struct numeric n;
            numeric_open(&best, call->arena, &n);
            best = numeric_close_num(&n, call->arena);
        }
        vec_put(call->out, row, &best, call->arena);
    }
    return 0;
}

KERNEL(larger)
{
    return pick_rows(call, 1);
}
KERNEL(smaller)
{
    return pick_rows(call, -1);
}

/* btint24cmp and its kin: -1, 0 or 1 of two values of one type. */
KERNEL(compare)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum a = vec_datum(&call->args[0], row), b = vec_datum(&call->args[1], row);
        int cmp = type_compare(call->arg_types[0], &a, &b);
        out_i32(call, row, (cmp > 0) - (cmp < 0));
    }
    return 0;
}
