/* small_numeric.c: arithmetic, rounding, comparison and casts of numerics in 128 bits. */
#include "types/func/math/small_numeric.h"

#include <math.h>
#include <stdckdint.h>

#include "base/config/optimization.h"
#include "types/func/kern.h"
#include "types/type/numeric/numeric_small.h"
#include "types/type/numeric/powers_of_ten.h"

#define INLINED static inline __attribute__((always_inline))

/* Every magnitude has at most this many bits, so that a sum of two cannot overflow. */
enum { MAGNITUDE_BITS = 126, POWER_64_MAX = 19 };

struct small {
    uint128 magnitude;
    int32_t scale;
    bool is_negative;
};

INLINED uint128 power_of_ten(int32_t exponent)
{
    return exponent <= POWER_64_MAX
               ? pow10_u64[exponent]
               : (uint128)pow10_u64[POWER_64_MAX] * pow10_u64[exponent - POWER_64_MAX];
}

INLINED int128 signed_value(struct small x)
{
    return x.is_negative ? -(int128)x.magnitude : (int128)x.magnitude;
}

INLINED bool load(const struct func_call *call, uint32_t arg, uint32_t row, struct small *out)
{
    const struct vec *v = &call->args[arg];
    int128 value;
    int32_t scale = v->dec_scale;
    if (v->kind == PHYS_INT64) {
        value = arg_i64(call, arg, row);
        if (value == NUMERIC_DEC64_NAN)
            return false;
    } else if (v->kind == PHYS_INT128) {
        value = ((const int128 *)v->data)[arg_at(v, row)];
    } else if (!numeric_small_open(arg_bytes(call, arg, row), &value, &scale)) {
        return false;
    }
    *out = (struct small){value < 0 ? -(uint128)value : (uint128)value, scale, value < 0};
    return scale >= 0 && scale <= NUMERIC_DEC128_DIGITS && !(out->magnitude >> MAGNITUDE_BITS);
}

INLINED bool multiply(struct small *x, uint128 factor)
{
    uint128 product;
    bool overflows = ckd_mul(&product, x->magnitude, factor);
    x->magnitude = product;
    return !overflows && !(product >> MAGNITUDE_BITS);
}

INLINED bool raise_scale(struct small *x, int32_t scale)
{
    int32_t shift = scale - x->scale;
    if (shift <= 0)
        return true;
    x->scale = scale;
    return multiply(x, power_of_ten(shift));
}

/* Loads both arguments at the greater of their scales. */
INLINED bool load_aligned(const struct func_call *call, uint32_t row, struct small *x,
                          struct small *y)
{
    return load(call, 0, row, x) && load(call, 1, row, y) && raise_scale(x, y->scale) &&
           raise_scale(y, x->scale);
}

bool small_numeric_arithmetic(struct func_call *call, enum numeric_vec_op op)
{
    if (!OPTIMIZATION(small_numeric_kernels))
        return false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct small x, y;
        int128 result;
        if (op == NUMERIC_VEC_MUL) {
            if (!load(call, 0, row, &x) || !load(call, 1, row, &y) || !multiply(&x, y.magnitude))
                return false;
            x.is_negative ^= y.is_negative;
            x.scale += y.scale;
            result = signed_value(x);
        } else {
            if (!load_aligned(call, row, &x, &y))
                return false;
            y.is_negative ^= op == NUMERIC_VEC_SUB;
            result = signed_value(x) + signed_value(y);
        }
        out_view(call, row, numeric_small_num(result, x.scale, call->arena));
    }
    return true;
}

/* Truncates each quotient to `scale` digits, and appends a nonzero digit if there is a remainder.
 * The scaled operands have at most 15 digits. Neither the 16 digits of numeric_div nor the 53 bits
 * of a double can then round an inexact quotient to a multiple of the unit. */
static bool divide_for_comparison(struct func_call *call, int32_t scale)
{
    enum { DIGITS_MAX = 15 };
    const struct vec *a = &call->args[0], *b = &call->args[1];
    int32_t shift = scale + b->dec_scale - a->dec_scale;
    if (a->kind != PHYS_INT64 || b->kind != PHYS_INT64 || a->dec_scale < 0 || b->dec_scale < 0 ||
        scale > DIGITS_MAX || shift > DIGITS_MAX || shift < -DIGITS_MAX)
        return false;
    double x_factor = (double)pow10_u64[shift > 0 ? shift : 0];
    double y_factor = (double)pow10_u64[shift < 0 ? -shift : 0];
    double limit = (double)pow10_u64[DIGITS_MAX];
    struct vec out;
    vec_alloc(&out, PHYS_INT64, call->out->n, call->arena);
    out.dec_scale = (int16_t)(scale + 1);
    const int64_t *xs = a->data, *ys = b->data;
    int64_t *results = out.data;
    const uint16_t *sel = call->sel;
    uint32_t x_mask = a->form == VEC_CONST ? 0 : UINT32_MAX;
    uint32_t y_mask = b->form == VEC_CONST ? 0 : UINT32_MAX;
    for (uint32_t i = 0, n = call->n; i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        double x = (double)xs[row & x_mask] * x_factor, y = (double)ys[row & y_mask] * y_factor;
        if (fabs(x) >= limit || fabs(y) >= limit || y == 0)
            return false;
        double quotient = x / y;
        int64_t whole = (int64_t)quotient;
        results[row] = whole * 10 + (quotient > (double)whole) - (quotient < (double)whole);
    }
    *call->out = out;
    return true;
}

bool small_numeric_divide(struct func_call *call)
{
    if (call->result_typmod < -1 &&
        divide_for_comparison(call, small_numeric_compared_typmod(call->result_typmod)))
        return true;
    if (!OPTIMIZATION(small_numeric_division))
        return false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct small x, y;
        int128 value;
        int32_t scale;
        if (!load(call, 0, row, &x) || !load(call, 1, row, &y) ||
            (x.magnitude | y.magnitude) > INT64_MAX ||
            !numeric_small_divide((int64_t)signed_value(x), x.scale, (int64_t)signed_value(y),
                                  y.scale, &value, &scale))
            return false;
        out_view(call, row, numeric_small_num(value, scale, call->arena));
    }
    return true;
}

bool small_numeric_modulo(struct func_call *call)
{
    if (!OPTIMIZATION(small_numeric_kernels))
        return false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct small x, y;
        if (!load_aligned(call, row, &x, &y) || !y.magnitude)
            return false;
        x.magnitude %= y.magnitude;
        out_view(call, row, numeric_small_num(signed_value(x), x.scale, call->arena));
    }
    return true;
}

bool small_numeric_compare(const struct func_call *call, int8_t *order)
{
    if (!OPTIMIZATION(small_numeric_kernels))
        return false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct small x, y;
        if (!load_aligned(call, row, &x, &y))
            return false;
        int128 difference = signed_value(x) - signed_value(y);
        order[row] = (int8_t)((difference > 0) - (difference < 0));
    }
    return true;
}

/* ---- rounding ---- */

INLINED bool round_row(const struct func_call *call, uint32_t row, int32_t scale,
                       enum small_rounding rounding, int64_t *out)
{
    struct small x;
    if (!load(call, 0, row, &x) || !raise_scale(&x, scale))
        return false;
    if (x.scale > scale) {
        uint128 unit = power_of_ten(x.scale - scale);
        if (rounding == SMALL_NEAREST)
            x.magnitude += unit / 2;
        else if (rounding == (x.is_negative ? SMALL_FLOOR : SMALL_CEILING))
            x.magnitude += unit - 1;
        x.magnitude = (x.magnitude | unit) >> 64 ? x.magnitude / unit
                                                 : (uint64_t)x.magnitude / (uint64_t)unit;
    }
    *out = (int64_t)signed_value(x);
    return x.magnitude < pow10_u64[NUMERIC_DEC64_DIGITS];
}

bool small_numeric_round(struct func_call *call, enum small_rounding rounding)
{
    if (!OPTIMIZATION(small_numeric_kernels) || !call->n ||
        (call->n_args > 1 && call->args[1].form != VEC_CONST))
        return false;
    int32_t scale = call->n_args > 1 ? arg_i32(call, 1, 0) : 0;
    if (scale < 0 || scale > NUMERIC_DEC64_DIGITS)
        return false;
    struct vec out;
    vec_alloc(&out, PHYS_INT64, call->out->n, call->arena);
    out.dec_scale = (int16_t)scale;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        if (!round_row(call, row, scale, rounding, (int64_t *)out.data + row))
            return false;
    }
    *call->out = out;
    return true;
}

/* ---- casts ---- */

bool small_numeric_to_integer(struct func_call *call, int64_t min, int64_t max)
{
    if (!OPTIMIZATION(small_numeric_kernels))
        return false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t value;
        if (!round_row(call, row, 0, SMALL_NEAREST, &value) || value < min || value > max)
            return false;
        if (call->out->kind == PHYS_INT16)
            out_i16(call, row, (int16_t)value);
        else if (call->out->kind == PHYS_INT32)
            out_i32(call, row, (int32_t)value);
        else
            out_i64(call, row, value);
    }
    return true;
}

INLINED void strip_zeros(uint64_t *magnitude, int32_t *scale, int32_t count)
{
    if (*scale >= count && *magnitude % pow10_u64[count] == 0) {
        *magnitude /= pow10_u64[count];
        *scale -= count;
    }
}

/* The product of the mantissa and a power of ten is exact, so there is only one rounding. A tie
 * goes to the even digit, as in printf. */
bool small_numeric_of_float(double value, int32_t digits, struct bytes_view *out)
{
    enum { FRACTION_BITS = 52, EXPONENT_BIAS = 1023, SCALE_MAX = 22, LOG10_2_Q18 = 78913 };
    if (!OPTIMIZATION(small_numeric_kernels))
        return false;
    if (value == 0) {
        *out = numeric_small_num(0, 0, NULL);
        return true;
    }
    uint64_t bits, one = UINT64_C(1) << FRACTION_BITS;
    memcpy(&bits, &value, sizeof bits);
    int32_t exponent = (int32_t)(bits >> FRACTION_BITS & 0x7ff) - EXPONENT_BIAS;
    int32_t scale = digits - 1 - (exponent * LOG10_2_Q18 >> 18); /* It may be too high by one. */
    if (scale < 1 || scale > SCALE_MAX)
        return false;
    uint64_t mantissa = one | (bits & (one - 1));
    int32_t shift = FRACTION_BITS - exponent;
    scale -= mantissa * power_of_ten(scale) >> shift >= pow10_u64[digits];
    uint128 product = mantissa * power_of_ten(scale), half = (uint128)1 << (shift - 1);
    uint64_t magnitude = (uint64_t)((product + half - 1 + (product >> shift & 1)) >> shift);
    strip_zeros(&magnitude, &scale, 8);
    strip_zeros(&magnitude, &scale, 4);
    strip_zeros(&magnitude, &scale, 2);
    strip_zeros(&magnitude, &scale, 1);
    *out = numeric_small_num(value < 0 ? -(int128)magnitude : magnitude, scale, NULL);
    return true;
}
