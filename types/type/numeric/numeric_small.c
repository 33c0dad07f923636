/* numeric_small.c: division of small numerics in 128 bits. */
#include "types/type/numeric/numeric_small.h"

#include <stdckdint.h>

#include "types/type/numeric/powers_of_ten.h"

/* An operand must fit into 64 bits after its scale is padded to a multiple of four. */
enum { OPERAND_BITS_MAX = 54, DIGIT_BASE = 10000 };

static uint128 power_of_ten(int32_t exponent)
{
    return (uint128)pow10_u64[exponent / 2] * pow10_u64[exponent - exponent / 2];
}

/* Returns the leading digit of a value in PostgreSQL's base, and sets *weight to its position. */
static uint64_t leading_digit(uint64_t value, int32_t scale, int32_t *weight)
{
    int32_t padding = -scale & 3;
    value *= pow10_u64[padding];
    for (*weight = value ? -(scale + padding) / 4 : 0; value >= DIGIT_BASE; ++*weight)
        value /= DIGIT_BASE;
    return value;
}

bool numeric_small_divide(int64_t dividend, int32_t dividend_scale, int64_t divisor,
                          int32_t divisor_scale, int128 *quotient, int32_t *quotient_scale)
{
    uint64_t x = dividend < 0 ? -(uint64_t)dividend : (uint64_t)dividend;
    uint64_t y = divisor < 0 ? -(uint64_t)divisor : (uint64_t)divisor;
    if (!y || (x | y) >> OPERAND_BITS_MAX)
        return false;
    int32_t x_weight, y_weight;
    bool is_lower =
        leading_digit(x, dividend_scale, &x_weight) <= leading_digit(y, divisor_scale, &y_weight);
    int32_t scale = NUMERIC_MIN_SIG_DIGITS - 4 * (x_weight - y_weight - is_lower);
    scale = scale > dividend_scale ? scale : dividend_scale;
    scale = scale > divisor_scale ? scale : divisor_scale;
    int32_t shift = scale + divisor_scale - dividend_scale;
    uint128 result;
    /* A value of 126 bits has at most 38 digits. */
    if (scale > NUMERIC_DEC128_DIGITS || shift > NUMERIC_DEC128_DIGITS ||
        ckd_mul(&result, power_of_ten(shift), (uint128)x) || result >> 126)
        return false;
    if (y > 1)
        result = (result + y / 2) / y;
    *quotient = (dividend < 0) != (divisor < 0) ? -(int128)result : (int128)result;
    *quotient_scale = scale;
    return true;
}
