#include "types/type/scalar/scalar_io.h"

#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/column.h"
#include "base/config/optimization.h"
#include "base/hex.h"
#include "base/mem.h"
#include "types/type/scalar/digits.h"

static const char digit_pairs[] =
    "0001020304050607080910111213141516171819202122232425262728293031323334353637383940"
    "4142434445464748495051525354555657585960616263646566676869707172737475767778798081"
    "828384858687888990919293949596979899";

void scalar_put_int(struct buf *out, int64_t v)
{
    char text[24];
    int at = sizeof text;
    uint64_t u = v < 0 ? 0 - (uint64_t)v : (uint64_t)v;
    while (u >= 100) {
        at -= 2;
        memcpy(text + at, digit_pairs + 2 * (u % 100), 2);
        u /= 100;
    }
    if (u >= 10) {
        at -= 2;
        memcpy(text + at, digit_pairs + 2 * u, 2);
    } else {
        text[--at] = (char)('0' + u);
    }
    if (v < 0)
        text[--at] = '-';
    buf_put(out, text + at, sizeof text - (size_t)at);
}

/* ---- floats -------------------------------------------------------------------------------- */

/* Lays out decimal digits as printf's %g does: fixed notation while -4 <= exponent < precision. */
static void put_digits(struct buf *out, bool neg, const char *digits, int n, int exponent,
                       int precision)
{
    while (n > 1 && digits[n - 1] == '0')
        n--;
    if (neg)
        buf_put_u8(out, '-');
    if (exponent < -4 || exponent >= precision) {
        buf_put_u8(out, (uint8_t)digits[0]);
        if (n > 1) {
            buf_put_u8(out, '.');
            buf_put(out, digits + 1, (size_t)n - 1);
        }
        buf_printf(out, "e%c%02d", exponent < 0 ? '-' : '+', abs(exponent));
        return;
    }
    if (exponent < 0) {
        buf_put_text(out, "0.");
        for (int i = -1; i > exponent; i--)
            buf_put_u8(out, '0');
        buf_put(out, digits, (size_t)n);
        return;
    }
    for (int i = 0; i <= exponent; i++)
        buf_put_u8(out, (uint8_t)(i < n ? digits[i] : '0'));
    if (n > exponent + 1) {
        buf_put_u8(out, '.');
        buf_put(out, digits + exponent + 1, (size_t)(n - exponent - 1));
    }
}

/* "d.ddde+xx" of printf into digits and exponent. */
static int split_scientific(const char *text, char *digits, int *exponent)
{
    int n = 0;
    for (; *text && *text != 'e'; text++)
        if (*text >= '0' && *text <= '9')
            digits[n++] = *text;
    *exponent = atoi(text + 1);
    return n;
}

static bool put_special(struct buf *out, double v)
{
    if (isnan(v))
        buf_put_text(out, "NaN");
    else if (isinf(v))
        buf_put_text(out, v < 0 ? "-Infinity" : "Infinity");
    else if (v == 0)
        buf_put_text(out, signbit(v) ? "-0" : "0");
    else
        return false;
    return true;
}

/* Returns whether the text is an integer exactly halfway between two floats. The odd part of such
 * an integer has one bit more than the mantissa. */
static bool is_halfway(const char *text, int mantissa_bits)
{
    char digits[40];
    int exponent, n = split_scientific(text, digits, &exponent);
    while (n > 1 && digits[n - 1] == '0')
        n--;
    digits[n] = 0;
    uint64_t odd = strtoull(digits, NULL, 10);
    odd >>= __builtin_ctzll(odd);
    int zeros = exponent - (n - 1);
    for (; zeros > 0 && !(odd >> mantissa_bits); zeros--)
        odd *= 5;
    return zeros == 0 && odd >> mantissa_bits == 1;
}

/* As in PostgreSQL, a text does not count if it depends on how the reader breaks a tie. */
static bool reads_back(const char *text, double v, bool single)
{
    int bits = single ? FLT_MANT_DIG : DBL_MANT_DIG;
    if (v >= (double)(UINT64_C(1) << bits) && is_halfway(text, bits))
        return false;
    return single ? strtof(text, NULL) == (float)v : strtod(text, NULL) == v;
}

/* Finds the shortest decimal *digits / 10^*scale that lies strictly between the midpoints to the
 * neighbors of `v`, as the Ryu algorithm does. Returns false if the exact products do not fit into
 * 128 bits, which they do from about 1e-14 to 1e15. */
static bool find_shortest(double v, int mantissa_bits, uint64_t *digits, int *scale)
{
    enum { SCALE_MAX = 31, LOG10_2_Q18 = 78913 };
    int exponent;
    uint64_t mantissa = (uint64_t)(frexp(v, &exponent) * (double)(UINT64_C(1) << mantissa_bits));
    int k = 17 - ((exponent - 1) * LOG10_2_Q18 >> 18); /* v * 10^k has 18 or 19 digits. */
    int shift = 2 + mantissa_bits - exponent - k;
    if (k < 0 || k > SCALE_MAX || exponent > mantissa_bits)
        return false;
    uint128 unit = 1; /* It becomes 5^k, and the factor 2^k is part of the shift. */
    for (uint64_t square = 5, bits = (uint64_t)k; bits; bits /= 2, square *= square)
        unit *= bits % 2 ? square : 1;
    if (shift < 0) {
        unit <<= -shift;
        shift = 0;
    }
    uint128 exact = unit * mantissa * 4;
    /* Below a power of two, the gap is half as wide. */
    uint64_t low = (uint64_t)((exact - (mantissa & (mantissa - 1) ? 2 * unit : unit)) >> shift);
    uint64_t high = (uint64_t)((exact + 2 * unit - 1) >> shift);
    uint64_t value = (uint64_t)(exact >> shift), dropped = 0;
    bool has_more = (uint128)value << shift != exact;
    for (; high / 10 > low / 10; high /= 10, low /= 10, value /= 10, k--) {
        has_more |= dropped != 0;
        dropped = value % 10;
    }
    *digits = value + (value == low || dropped > 5 || (dropped == 5 && (has_more || value % 2)));
    *scale = k;
    return true;
}

static void put_float(struct buf *out, double v, bool single, int digits_less)
{
    int full = single ? FLT_DIG : DBL_DIG;
    if (put_special(out, v))
        return;
    char text[64], digits[40];
    int exponent, n;
    double mag = fabs(v);
    if (digits_less > 0) {
        int precision = full + 1 - digits_less;
        if (precision < 1)
            precision = 1;
        snprintf(text, sizeof text, "%.*e", precision - 1, mag);
        n = split_scientific(text, digits, &exponent);
        put_digits(out, signbit(v), digits, n, exponent, precision);
        return;
    }
    uint64_t shortest;
    int scale;
    if (OPTIMIZATION(float_text_in_integers) &&
        find_shortest(mag, single ? FLT_MANT_DIG : DBL_MANT_DIG, &shortest, &scale)) {
        char *first = digits + sizeof digits;
        n = 0;
        do {
            *--first = (char)('0' + shortest % 10);
            n++;
        } while (shortest /= 10);
        put_digits(out, signbit(v), first, n, n - 1 - scale, full);
        return;
    }
    /* A subnormal may need very few digits; a normal value never fewer than the guaranteed ones
     * give. */
    bool subnormal = mag < (single ? (double)FLT_MIN : DBL_MIN);
    int precision = subnormal ? 1 : full;
    for (;; precision++) {
        snprintf(text, sizeof text, "%.*e", precision - 1, mag);
        if (precision >= full + 3 || reads_back(text, mag, single))
            break;
        /* Below a power of two the gap is half as wide: the nearest short text may miss where the
         * next one up hits. */
        int last = precision > 1 ? precision : 0;
        if (precision > full && text[last] >= '0' && text[last] < '9') {
            text[last]++;
            if (reads_back(text, mag, single))
                break;
        }
    }
    n = split_scientific(text, digits, &exponent);
    put_digits(out, signbit(v), digits, n, exponent, full);
}

void scalar_put_float8(struct buf *out, double v, int digits_less)
{
    put_float(out, v, false, digits_less);
}

void scalar_put_float4(struct buf *out, float v, int digits_less)
{
    put_float(out, (double)v, true, digits_less);
}

static const char *skip_spaces(const char *p, const char *end)
{
    while (p < end && scalar_is_space(*p))
        p++;
    return p;
}

static bool match_word(const char **p, const char *end, const char *word)
{
    size_t n = strlen(word);
    if ((size_t)(end - *p) < n || strncasecmp(*p, word, n) != 0)
        return false;
    *p += n;
    return true;
}

static int syntax_error(const char *type, const char *text, size_t len, struct err *err)
{
    return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                   "invalid input syntax for type %s: \"%.*s\"", type, err_shown(len), text);
}

/* Words first (libc's own spellings differ), then strtod on a terminated copy. */
static int float_in(const char *text, size_t len, bool single, const char *type, double *out,
                    struct err *err)
{
    const char *end = text + len, *p = skip_spaces(text, end);
    bool neg = p < end && *p == '-';
    const char *word = p + (p < end && (*p == '-' || *p == '+'));
    double v;
    if (match_word(&word, end, "nan")) {
        v = NAN;
        p = word;
    } else if (match_word(&word, end, "infinity") || match_word(&word, end, "inf")) {
        v = neg ? -INFINITY : INFINITY;
        p = word;
    } else {
        enum { NUMBER_BYTES_MAX = 256 << 10 }; /* The text of every numeric value is shorter. */
        size_t n = end - p <= NUMBER_BYTES_MAX ? (size_t)(end - p) : NUMBER_BYTES_MAX + 1;
        char room[400], *copy = n < sizeof room ? room : mem_alloc(n + 1), *stop;
        memcpy(copy, p, n);
        copy[n] = 0;
        errno = 0;
        v = single ? (double)strtof(copy, &stop) : strtod(copy, &stop);
        bool is_out_of_range = errno == ERANGE && (v == 0 || isinf(v));
        bool digits = stop > copy && strpbrk(copy, "0123456789");
        n = (size_t)(stop - copy);
        if (copy != room)
            free(copy);
        if (!digits || n > NUMBER_BYTES_MAX)
            return syntax_error(type, text, len, err);
        if (is_out_of_range)
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                           "\"%.*s\" is out of range for type %s", (int)n, p, type);
        p += n;
    }
    if (skip_spaces(p, end) != end)
        return syntax_error(type, text, len, err);
    *out = v;
    return 0;
}

int scalar_float8_in(const char *text, size_t len, double *out, struct err *err)
{
    return float_in(text, len, false, "double precision", out, err);
}

int scalar_float4_in(const char *text, size_t len, float *out, struct err *err)
{
    double v;
    int rc = float_in(text, len, true, "real", &v, err);
    if (rc == 0)
        *out = (float)v;
    return rc;
}

/* ---- integers ------------------------------------------------------------------------------ */

int scalar_int_in(const char *text, size_t len, int64_t min, int64_t max, const char *type,
                  int64_t *out, struct err *err)
{
    const char *end = text + len, *p = skip_spaces(text, end);
    bool neg = false;
    if (p < end && (*p == '-' || *p == '+'))
        neg = *p++ == '-';
    int base = digits_base(p, end);
    p += base == 10 ? 0 : 2;
    int digit = digits_take(&p, end, base, base != 10);
    if (digit < 0)
        return syntax_error(type, text, len, err);

    /* Leading decimal digits need neither 128 bits nor a test for separators. */
    int64_t head = digit;
    while (base == 10 && p < end && *p >= '0' && *p <= '9' && head && head < INT64_MAX / 10)
        head = head * 10 + (*p++ - '0');

    int128 v = head;
    bool over = false;
    while (p < end && (digit = digits_take(&p, end, base, true)) >= 0) {
        v = v * base + digit;
        if (v > (int128)INT64_MAX + 1) {
            over = true;
            v = (int128)INT64_MAX + 1;
        }
    }
    v = neg ? -v : v;
    if (!over && v >= min && v <= max && skip_spaces(p, end) != end)
        return syntax_error(type, text, len, err);
    if (over || v < min || v > max)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       "value \"%.*s\" is out of range for type %s", err_shown(len), text, type);
    *out = (int64_t)v;
    return 0;
}

int scalar_oid_in(const char *text, size_t len, const char *type, uint32_t *out, struct err *err)
{
    int64_t v;
    if (len && memchr(text, '_', len))
        return syntax_error(type, text, len, err);
    int rc = scalar_int_in(text, len, INT32_MIN, UINT32_MAX, type, &v, err);
    if (rc == 0)
        *out = (uint32_t)v;
    return rc;
}

/* ---- booleans, uuid ------------------------------------------------------------------------ */

static bool is_prefix(const char *word, const char *p, size_t n, size_t at_least)
{
    return n >= at_least && n <= strlen(word) && strncasecmp(word, p, n) == 0;
}

int scalar_bool_in(const char *text, size_t len, bool *out, struct err *err)
{
    const char *end = text + len, *p = skip_spaces(text, end);
    while (end > p && scalar_is_space(end[-1]))
        end--;
    size_t n = (size_t)(end - p);
    if (is_prefix("true", p, n, 1) || is_prefix("yes", p, n, 1) || is_prefix("on", p, n, 2) ||
        (n == 1 && *p == '1'))
        *out = true;
    else if (is_prefix("false", p, n, 1) || is_prefix("no", p, n, 1) || is_prefix("off", p, n, 2) ||
             (n == 1 && *p == '0'))
        *out = false;
    else
        return syntax_error("boolean", text, len, err);
    return 0;
}

/* 32 hex digits, a hyphen allowed after every fourth, braces around the whole allowed. */
int scalar_uuid_in(const char *text, size_t len, uint8_t out[16], struct err *err)
{
    const char *p = text, *end = text + len;
    bool braces = p < end && *p == '{';
    p += braces;
    for (int i = 0; i < 16; i++) {
        int hi = p < end ? hex_value(*p) : -1;
        int lo = p + 1 < end ? hex_value(p[1]) : -1;
        if (hi < 0 || lo < 0)
            return syntax_error("uuid", text, len, err);
        out[i] = (uint8_t)(hi << 4 | lo);
        p += 2;
        if (p < end && *p == '-' && (i & 1) && i < 15)
            p++;
    }
    if (braces && (p == end || *p++ != '}'))
        return syntax_error("uuid", text, len, err);
    if (p != end)
        return syntax_error("uuid", text, len, err);
    return 0;
}

void scalar_uuid_out(const uint8_t uuid[16], struct buf *out)
{
    static const char hex[] = "0123456789abcdef";
    for (int i = 0; i < 16; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            buf_put_u8(out, '-');
        buf_put_u8(out, (uint8_t)hex[uuid[i] >> 4]);
        buf_put_u8(out, (uint8_t)hex[uuid[i] & 15]);
    }
}
