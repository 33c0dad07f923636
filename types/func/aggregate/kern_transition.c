/* The transition functions of PostgreSQL's built-in aggregates, provided as SQL functions for use
 * in user-defined aggregates. The built-in aggregates of agg.def do not call them. */
#include <math.h>
#include <stdckdint.h>

#include "types/func/func_oid.h"
#include "types/func/kern_row.h"

enum { STATE_MAX = 6 };

static int64_t integer_at(const struct kern_row *r, uint32_t arg)
{
    const struct datum *d = &r->arg[arg];
    return d->kind == PHYS_INT16 ? d->u.i16 : d->kind == PHYS_INT32 ? d->u.i32 : d->u.i64;
}

static int give_sum(struct kern_row *r, int64_t a, int64_t b, struct err *err)
{
    return kern_row_call(r, FN_INT8PL, (struct datum[]){datum_i64(a), datum_i64(b)}, &r->out, err);
}

ROW_KERNEL(int8inc)
{
    return give_sum(r, r->arg[0].u.i64, 1, err);
}

ROW_KERNEL(int8dec)
{
    return give_sum(r, r->arg[0].u.i64, -1, err);
}

ROW_KERNEL(integer_sum)
{
    if (r->arg[1].null)
        return give(r, r->arg[0]);
    return give_sum(r, r->arg[0].null ? 0 : r->arg[0].u.i64, integer_at(r, 1), err);
}

ROW_KERNEL(booland_statefunc)
{
    return give_bool(r, r->arg[0].u.b && r->arg[1].u.b);
}

ROW_KERNEL(boolor_statefunc)
{
    return give_bool(r, r->arg[0].u.b || r->arg[1].u.b);
}

/* ---- states that are arrays ---- */

static int read_state(const struct kern_row *r, uint32_t arg, uint32_t n, struct datum *out,
                      struct err *err)
{
    struct array state = {0};
    bool sound = array_open(&r->arg[arg].u.bytes, &state) && state.n_dims == 1 && state.n == n;
    for (uint32_t i = 0; sound && i < n; i++)
        sound = array_next(&state, &out[i]) && !out[i].null;
    return sound ? 0
                 : err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s: expected %u-element array",
                           r->call->info->name, n);
}

static int give_state(struct kern_row *r, uint32_t type, const struct datum *state, uint32_t n)
{
    struct array_builder made;
    array_begin(&made, type);
    for (uint32_t i = 0; i < n; i++)
        array_add(&made, &state[i]);
    return give_array(r, &made, 0);
}

/* The transition function of avg for integers. The state is the array {count, sum}. */
ROW_KERNEL(integer_avg_accum)
{
    struct datum s[2] = {0};
    if (read_state(r, 0, 2, s, err))
        return err->code;
    if (ckd_add(&s[0].u.i64, s[0].u.i64, 1) || ckd_add(&s[1].u.i64, s[1].u.i64, integer_at(r, 1)))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
    return give_state(r, TYPE_INT8, s, 2);
}

ROW_KERNEL(int8_avg)
{
    struct datum s[2] = {0}, both[2];
    if (read_state(r, 0, 2, s, err))
        return err->code;
    if (s[0].u.i64 == 0)
        return give_null(r);
    if (kern_row_call(r, FN_NUMERIC_INT8, &s[1], &both[0], err) ||
        kern_row_call(r, FN_NUMERIC_INT8, &s[0], &both[1], err))
        return err->code;
    return kern_row_call(r, FN_NUMERIC_DIV, both, &r->out, err);
}

/* Combines the state in argument 0 with state `b` and sets the result. A state is {N, Sx, Sxx} or
 * {N, Sx, Sxx, Sy, Syy, Sxy}, where the squared terms are sums of deviations from the mean (the
 * Youngs-Cramer algorithm). A single input value is represented as a state, so this function also
 * accumulates. */
static int give_combined(struct kern_row *r, const double *b, uint32_t n, struct err *err)
{
    struct datum s[STATE_MAX] = {0};
    if (read_state(r, 0, n, s, err))
        return err->code;
    double count = s[0].u.f64, weight = 0, dx = 0, dy = 0;
    if (count != 0 && b[0] != 0) {
        weight = count * b[0] / (count + b[0]);
        dx = s[1].u.f64 / count - b[1] / b[0];
        dy = n > 3 ? s[3].u.f64 / count - b[3] / b[0] : 0;
    }
    const double more[STATE_MAX] = {0, 0, dx * dx * weight, 0, dy * dy * weight, dx * dy * weight};
    for (uint32_t i = 0; i < n && i < STATE_MAX; i++) {
        bool was_finite = isfinite(s[i].u.f64) && isfinite(b[i]) && isfinite(dx) && isfinite(dy);
        s[i].u.f64 += b[i] + more[i];
        if (was_finite && isinf(s[i].u.f64))
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    return give_state(r, TYPE_FLOAT8, s, n);
}

/* Returns the deviation of a single value from its own mean, which is 0, or NaN if x is not finite.
 */
static double self_deviation(double x)
{
    return isfinite(x) ? 0 : NAN;
}

ROW_KERNEL(float_accum)
{
    double x = r->arg[1].kind == PHYS_FLOAT32 ? r->arg[1].u.f32 : r->arg[1].u.f64;
    return give_combined(r, (double[STATE_MAX]){1, x, self_deviation(x)}, 3, err);
}

ROW_KERNEL(float8_regr_accum)
{
    double y = r->arg[1].u.f64, x = r->arg[2].u.f64;
    const double one[] = {
        1, x, self_deviation(x), y, self_deviation(y), self_deviation(x) + self_deviation(y)};
    return give_combined(r, one, STATE_MAX, err);
}

static int combine_states(struct kern_row *r, uint32_t n, struct err *err)
{
    struct datum other[STATE_MAX] = {0};
    double values[STATE_MAX] = {0};
    if (read_state(r, 1, n, other, err))
        return err->code;
    for (uint32_t i = 0; i < n; i++)
        values[i] = other[i].u.f64;
    return give_combined(r, values, n, err);
}

ROW_KERNEL(float8_combine)
{
    return combine_states(r, 3, err);
}

ROW_KERNEL(float8_regr_combine)
{
    return combine_states(r, STATE_MAX, err);
}

ROW_KERNEL(float8_avg)
{
    struct datum s[3] = {0};
    if (read_state(r, 0, 3, s, err))
        return err->code;
    return s[0].u.f64 == 0 ? give_null(r) : give_f64(r, s[1].u.f64 / s[0].u.f64);
}
