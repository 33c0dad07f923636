/* Places in a log: arithmetic of pg_lsn, whose values have 64 bits without a sign. */
#include "types/func/kern.h"
#include "types/type/numeric/numeric.h"

static struct numeric lsn_number(uint64_t lsn, struct arena *arena)
{
    return numeric_of_i128((int128)lsn, 0, arena);
}

KERNEL(pg_lsn_mi)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int128 diff = (int128)(uint64_t)arg_i64(call, 0, row) - (uint64_t)arg_i64(call, 1, row);
        struct numeric n = numeric_of_i128(diff, 0, call->arena);
        out_view(call, row, numeric_close_num(&n, call->arena).u.bytes);
    }
    return 0;
}

static int lsn_of(const struct numeric *n, struct func_call *call, int64_t *out, struct err *err)
{
    struct numeric whole;
    int128 v;
    numeric_round(n, 0, call->arena, &whole);
    if (!numeric_to_i128(&whole, 0, &v) || v < 0 || v > (int128)UINT64_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "pg_lsn out of range");
    *out = (int64_t)(uint64_t)v;
    return 0;
}

/* lsn + n, lsn - n, n + lsn; without an lsn: the number itself. */
static int shift_rows(struct func_call *call, uint32_t number_arg, bool minus, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d = vec_datum(&call->args[number_arg], row);
        struct numeric n, sum;
        int64_t out = 0;
        int rc = 0;
        numeric_open(&d, call->arena, &n);
        if (n.kind == NUMERIC_INF || n.kind == NUMERIC_NEG_INF)
            return fail_row(
                call, i,
                err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot convert infinity to pg_lsn"));
        if (n.kind == NUMERIC_NAN)
            return fail_row(call, i,
                            err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                                    call->n_args == 1 ? "cannot convert NaN to pg_lsn"
                                    : minus           ? "cannot subtract NaN from pg_lsn"
                                                      : "cannot add NaN to pg_lsn"));
        if (call->n_args == 2) {
            struct numeric at =
                lsn_number((uint64_t)arg_i64(call, 1 - number_arg, row), call->arena);
            rc = numeric_add(&at, &n, minus, call->arena, &sum, err);
            n = sum;
        }
        if (rc == 0)
            rc = lsn_of(&n, call, &out, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, out);
    }
    return 0;
}

KERNEL(pg_lsn_pli)
{
    return shift_rows(call, 1, false, err);
}
KERNEL(pg_lsn_mii)
{
    return shift_rows(call, 1, true, err);
}
KERNEL(numeric_pl_pg_lsn)
{
    return shift_rows(call, 0, false, err);
}
KERNEL(numeric_pg_lsn)
{
    return shift_rows(call, 0, false, err);
}
