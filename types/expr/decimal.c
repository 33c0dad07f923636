/* Numeric arithmetic, rounding and comparison on single values, using 128-bit integers. */
#include "types/expr/decimal.h"

#include <stdckdint.h>
#include <string.h>

#include "types/type/numeric/numeric.h"

enum { DIGITS_MAX = NUMERIC_DEC128_DIGITS, NUM_HEAD_BYTES = 3 };

/* Represents the number value * 10^-scale. */
struct decimal {
    int128 value;
    int32_t scale;
};

#define TEN_POWERS(p)                                                                              \
    (p), (p) * 10, (p) * 100, (p) * 1000, (p) * 10000, (p) * 100000, (p) * 1000000,                \
        (p) * 10000000, (p) * 100000000, (p) * 1000000000, (p) * 10000000000, (p) * 100000000000,  \
        (p) * 1000000000000
#define TEN_TO_13 ((int128)10000000000000)
static const int128 powers[DIGITS_MAX + 1] = {TEN_POWERS((int128)1), TEN_POWERS(TEN_TO_13),
                                              TEN_POWERS(TEN_TO_13 *TEN_TO_13)};

/* ---- conversion from and to datums ---- */

static bool read_long(const struct datum *d, struct decimal *out)
{
    if (d->kind == PHYS_INT128) {
        *out = (struct decimal){d->u.i128, d->dec_scale < 0 ? 0 : d->dec_scale};
        return d->u.i128 != NUMERIC_DEC128_NAN && out->scale <= DIGITS_MAX;
    }
    const uint8_t *num = view_data(&d->u.bytes);
    uint128 magnitude = 0;
    if (d->u.bytes.len - NUM_HEAD_BYTES >= sizeof magnitude || num[0] > 1)
        return false;
    for (uint32_t i = d->u.bytes.len; i > NUM_HEAD_BYTES; i--)
        magnitude = magnitude << 8 | num[i - 1];
    *out = (struct decimal){num[0] ? -(int128)magnitude : (int128)magnitude, load_le16(num + 1)};
    return out->scale <= DIGITS_MAX;
}

static inline bool read_decimal(const struct datum *d, struct decimal *out)
{
    if (d->kind != PHYS_INT64)
        return read_long(d, out);
    *out = (struct decimal){d->u.i64, d->dec_scale < 0 ? 0 : d->dec_scale};
    return d->u.i64 != NUMERIC_DEC64_NAN && out->scale <= DIGITS_MAX;
}

static inline int128 magnitude_of(int128 value)
{
    return value < 0 ? -value : value;
}

static inline bool give(int128 value, int32_t scale, struct datum *out)
{
    if (scale > DIGITS_MAX || value >= powers[DIGITS_MAX] || value <= -powers[DIGITS_MAX])
        return false;
    out->kind = value < INT64_MAX && value > -INT64_MAX ? PHYS_INT64 : PHYS_INT128;
    out->null = false;
    out->dec_scale = (int16_t)scale;
    out->u.i128 = value; /* On a little-endian machine, this also sets the 64-bit member. */
    return true;
}

static inline bool give_plain(enum phys_kind kind, int64_t value, struct datum *out)
{
    *out = (struct datum){.kind = (uint8_t)kind, .dec_scale = -1, .u.i64 = value};
    return true;
}

/* Rescales x to `scale`, which must not be less than its current scale. Returns false on overflow.
 */
static inline bool widen(struct decimal *x, int32_t scale)
{
    int32_t more = scale - x->scale;
    x->scale = scale;
    return !more || (more <= DIGITS_MAX && !ckd_mul(&x->value, x->value, powers[more]));
}

static inline bool read_alike(const struct datum *a, const struct datum *b, struct decimal *x,
                              struct decimal *y)
{
    return read_decimal(a, x) && read_decimal(b, y) &&
           (x->scale < y->scale ? widen(x, y->scale) : widen(y, x->scale));
}

/* Divides, truncating toward zero. Uses 64-bit division when possible, which is several times
 * faster. */
static inline int128 divide(int128 x, int128 y)
{
    return ((uint128)x | (uint128)y) >> 64 ? x / y : (int128)((uint64_t)x / (uint64_t)y);
}

/* Divides, rounding half away from zero. */
static inline int128 divide_rounding(int128 x, int128 y)
{
    int128 over = magnitude_of(x), under = magnitude_of(y), whole = divide(over, under);
    int128 rest = over - whole * under;
    whole += rest >= under - rest;
    return (x < 0) != (y < 0) ? -whole : whole;
}

static inline bool round_to(struct decimal *x, int32_t scale)
{
    if (scale < 0 || scale >= x->scale)
        return scale >= 0 && widen(x, scale);
    *x = (struct decimal){divide_rounding(x->value, powers[x->scale - scale]), scale};
    return true;
}

/* ---- arithmetic ---- */

static bool add(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x, y;
    return read_alike(a, b, &x, &y) && !ckd_add(&x.value, x.value, y.value) &&
           give(x.value, x.scale, out);
}

static bool subtract(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x, y;
    return read_alike(a, b, &x, &y) && !ckd_sub(&x.value, x.value, y.value) &&
           give(x.value, x.scale, out);
}

static bool multiply(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x, y;
    return read_decimal(a, &x) && read_decimal(b, &y) && !ckd_mul(&x.value, x.value, y.value) &&
           give(x.value, x.scale + y.scale, out);
}

/* Returns the weight of x's leading base-10000 digit and stores that digit in *digit. Both are 0 if
 * x is zero. */
static int32_t find_first_digit(struct decimal x, int128 *digit)
{
    int128 magnitude = *digit = magnitude_of(x.value);
    int32_t last = 0;
    while (last < DIGITS_MAX && magnitude >= powers[last + 1])
        last++;
    int32_t weight = magnitude ? (last - x.scale) >> 2 : 0, below = x.scale + 4 * weight;
    *digit = below < 0 ? magnitude * powers[-below] : divide(magnitude, powers[below]);
    return weight;
}

/* Divides a by b, choosing the same result scale as numeric_div_result_scale. */
static bool take_quotient(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x, y;
    int128 x_digit, y_digit;
    if (!read_decimal(a, &x) || !read_decimal(b, &y) || !y.value)
        return false;
    int32_t weight = find_first_digit(x, &x_digit) - find_first_digit(y, &y_digit);
    int32_t scale = NUMERIC_MIN_SIG_DIGITS - 4 * (weight - (x_digit <= y_digit));
    scale = scale < x.scale ? x.scale : scale;
    scale = scale < y.scale ? y.scale : scale;
    return widen(&x, scale + y.scale) && give(divide_rounding(x.value, y.value), scale, out);
}

static bool take_remainder(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x, y;
    return read_alike(a, b, &x, &y) && y.value &&
           give(x.value - divide(x.value, y.value) * y.value, x.scale, out);
}

static bool negate(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && give(-x.value, x.scale, out);
}

static bool take_magnitude(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && give(magnitude_of(x.value), x.scale, out);
}

/* ---- rounding and casts ---- */

static bool round_digits(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && round_to(&x, b->u.i32) && give(x.value, x.scale, out);
}

static bool round_whole(const struct datum *a, const struct datum *b, struct datum *out)
{
    return round_digits(a, &(struct datum){0}, out);
}

static bool cut_fraction(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && give(divide(x.value, powers[x.scale]), 0, out);
}

static bool round_down(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && x.value >= 0 && cut_fraction(a, b, out);
}

static bool from_int4(const struct datum *a, const struct datum *b, struct datum *out)
{
    return give(a->u.i32, 0, out);
}

static bool from_int8(const struct datum *a, const struct datum *b, struct datum *out)
{
    return give(a->u.i64, 0, out);
}

static bool to_int4(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && round_to(&x, 0) && x.value == (int32_t)x.value &&
           give_plain(PHYS_INT32, (int64_t)x.value, out);
}

static bool to_int8(const struct datum *a, const struct datum *b, struct datum *out)
{
    struct decimal x;
    return read_decimal(a, &x) && round_to(&x, 0) && x.value == (int64_t)x.value &&
           give_plain(PHYS_INT64, (int64_t)x.value, out);
}

bool decimal_fit(const struct datum *a, int32_t typmod, struct datum *out)
{
    struct decimal x;
    int32_t precision = numeric_typmod_precision(typmod);
    return typmod >= 4 && precision <= NUMERIC_DEC64_DIGITS && read_decimal(a, &x) &&
           round_to(&x, numeric_typmod_scale(typmod)) &&
           magnitude_of(x.value) < powers[precision] && give(x.value, x.scale, out);
}

/* ---- comparisons ---- */

enum { LESS = 1, EQUAL = 2, GREATER = 4 };

static inline bool compare(const struct datum *a, const struct datum *b, int wanted,
                           struct datum *out)
{
    struct decimal x, y;
    if (!read_alike(a, b, &x, &y))
        return false;
    int order = x.value < y.value ? LESS : x.value == y.value ? EQUAL : GREATER;
    return give_plain(PHYS_BOOL, (order & wanted) != 0, out);
}

static bool is_equal(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, EQUAL, out);
}

static bool is_unequal(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, LESS | GREATER, out);
}

static bool is_less(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, LESS, out);
}

static bool is_at_most(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, LESS | EQUAL, out);
}

static bool is_greater(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, GREATER, out);
}

static bool is_at_least(const struct datum *a, const struct datum *b, struct datum *out)
{
    return compare(a, b, GREATER | EQUAL, out);
}

decimal_fn *decimal_function(const struct func_info *f)
{
    static const struct {
        const char *src;
        decimal_fn *function;
    } all[] = {{"numeric_add", add},
               {"numeric_sub", subtract},
               {"numeric_mul", multiply},
               {"numeric_div", take_quotient},
               {"numeric_mod", take_remainder},
               {"numeric_uminus", negate},
               {"numeric_abs", take_magnitude},
               {"numeric_round", round_digits},
               {"sql_1708", round_whole},
               {"sql_1710", cut_fraction},
               {"numeric_floor", round_down},
               {"int4_numeric", from_int4},
               {"int8_numeric", from_int8},
               {"numeric_int4", to_int4},
               {"numeric_int8", to_int8},
               {"numeric_eq", is_equal},
               {"numeric_ne", is_unequal},
               {"numeric_lt", is_less},
               {"numeric_le", is_at_most},
               {"numeric_gt", is_greater},
               {"numeric_ge", is_at_least}};
    for (size_t i = 0; f->src && i < sizeof all / sizeof *all; i++)
        if (strcmp(all[i].src, f->src) == 0)
            return all[i].function;
    return NULL;
}
