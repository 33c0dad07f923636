/* Arithmetic, casts and sum() for the money type. */
#include <math.h>

#include "types/func/aggregate/agg_int.h"
#include "types/func/kern_row.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/locale_use.h"

static int give_cents(struct kern_row *r, int128 cents, struct err *err)
{
    if (cents != (int64_t)cents)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "money out of range");
    return give_i64(r, (int64_t)cents);
}

static int give_rounded(struct kern_row *r, double cents, struct err *err)
{
    return give_cents(r, fabs(cents) < 1e30 ? (int128)rint(cents) : (int128)1 << 100, err);
}

static bool is_float(const struct datum *d)
{
    return d->kind == PHYS_FLOAT32 || d->kind == PHYS_FLOAT64;
}

static int128 integer_of(const struct datum *d)
{
    return d->kind == PHYS_INT16 ? d->u.i16 : d->kind == PHYS_INT32 ? d->u.i32 : d->u.i64;
}

static double float_of(const struct datum *d)
{
    return !is_float(d) ? (double)integer_of(d) : d->kind == PHYS_FLOAT32 ? d->u.f32 : d->u.f64;
}

ROW_KERNEL(cash_pl)
{
    return give_cents(r, (int128)r->arg[0].u.i64 + r->arg[1].u.i64, err);
}
ROW_KERNEL(cash_mi)
{
    return give_cents(r, (int128)r->arg[0].u.i64 - r->arg[1].u.i64, err);
}

/* Multiplies money by any integer or float type, with the operands in either order. */
ROW_KERNEL(cash_mul)
{
    if (is_float(&r->arg[0]) || is_float(&r->arg[1]))
        return give_rounded(r, float_of(&r->arg[0]) * float_of(&r->arg[1]), err);
    return give_cents(r, integer_of(&r->arg[0]) * integer_of(&r->arg[1]), err);
}

ROW_KERNEL(cash_div)
{
    double divisor = float_of(&r->arg[1]);
    if (divisor == 0)
        return err_set(err, ERR_DIVISION_BY_ZERO, "division by zero");
    if (r->call->result_type == TYPE_FLOAT8)
        return give_f64(r, float_of(&r->arg[0]) / divisor);
    if (is_float(&r->arg[1]))
        return give_rounded(r, float_of(&r->arg[0]) / divisor, err);
    return give_cents(r, r->arg[0].u.i64 / integer_of(&r->arg[1]), err);
}

ROW_KERNEL(int_cash)
{
    if (locale_use_check(r->call->env, LOCALE_MONEY_SCALE, err))
        return err->code;
    return give_cents(r, 100 * integer_of(&r->arg[0]), err);
}

ROW_KERNEL(cash_numeric)
{
    if (locale_use_check(r->call->env, LOCALE_MONEY_SCALE, err))
        return err->code;
    struct numeric n = numeric_of_i128(r->arg[0].u.i64, 2, r->arena);
    return give(r, numeric_close_num(&n, r->arena));
}

ROW_KERNEL(numeric_cash)
{
    if (locale_use_check(r->call->env, LOCALE_MONEY_SCALE, err))
        return err->code;
    struct numeric n, rounded;
    int128 cents;
    numeric_open(&r->arg[0], r->arena, &n);
    numeric_round(&n, 2, r->arena, &rounded);
    return give_cents(r, numeric_to_i128(&rounded, 2, &cents) ? cents : (int128)1 << 100, err);
}

/* The final function of sum(money). Cents are summed exactly, like bigint values. */
int agg_final_money(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                    struct vec *out, struct arena *arena, struct err *err)
{
    struct vec sums;
    int rc = agg_final_nsum(call, states, at, n, &sums, arena, err);
    vec_alloc(out, PHYS_INT64, n, arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct datum sum = vec_datum(&sums, i);
        struct numeric cents;
        if (sum.null) {
            vec_set_null(out, i, arena);
            continue;
        }
        numeric_open(&sum, arena, &cents);
        if (!numeric_to_i64(&cents, (int64_t *)out->data + i))
            rc = err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "money out of range");
    }
    return rc;
}
