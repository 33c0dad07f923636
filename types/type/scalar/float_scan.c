/* float_scan.c: reads single-precision numbers from text that is not terminated. */
#include "types/type/scalar/float_scan.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/config/optimization.h"

enum { SCALE_MAX = 30, ORDINARY_BYTES_MAX = 64, NUMBER_BYTES_MAX = 256 << 10 };

static bool is_digit(const char *p, const char *end)
{
    return p < end && (unsigned)(*p - '0') < 10;
}

/* Appends the leading digits among 8 characters to *number, and returns how many there are. */
static int scan_word(const char *p, uint64_t *number)
{
    static const uint32_t tens[] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};
    uint64_t word = load_le64(p) ^ UINT64_C(0x3030303030303030);
    uint64_t others = (word | (word + UINT64_C(0x7676767676767676))) & UINT64_C(0x8080808080808080);
    int count = others ? __builtin_ctzll(others) / 8 : 8;
    if (!count)
        return 0;
    word <<= 8 * (8 - count);
    word = (word * 10 + (word >> 8)) & UINT64_C(0x00ff00ff00ff00ff);
    word = (word * 100 + (word >> 16)) & UINT64_C(0x0000ffff0000ffff);
    *number = *number * tens[count] + (uint32_t)(word * 10000 + (word >> 32));
    return count;
}

/* Stops before *number can overflow. */
static inline const char *scan_digits(const char *p, const char *end, uint64_t *number)
{
    for (; is_digit(p, end) && *number < UINT64_MAX / 11; p++)
        *number = *number * 10 + (uint64_t)(*p - '0');
    return p;
}

static const char *scan_fraction(const char *p, const char *end, uint64_t *number)
{
    while (end - p >= 8 && *number < UINT64_C(100000000000)) {
        int count = scan_word(p, number);
        p += count;
        if (count < 8)
            return p;
    }
    return scan_digits(p, end, number);
}

/* Returns NULL if strtof must decide. */
static const char *scan_ordinary(const char *p, const char *end, float *out)
{
    static const double powers[SCALE_MAX + 1] = {
        1,     1e-1,  1e-2,  1e-3,  1e-4,  1e-5,  1e-6,  1e-7,  1e-8,  1e-9,  1e-10,
        1e-11, 1e-12, 1e-13, 1e-14, 1e-15, 1e-16, 1e-17, 1e-18, 1e-19, 1e-20, 1e-21,
        1e-22, 1e-23, 1e-24, 1e-25, 1e-26, 1e-27, 1e-28, 1e-29, 1e-30};
    enum { MIDPOINT = 1 << 28, ERROR_MAX = 8 };
    uint64_t sign = p < end && *p == '-', number = 0, scale = 0, bits;
    p += sign;
    if (!is_digit(p, end))
        return NULL;
    p = scan_digits(p, end, &number);
    if (p < end && *p == '.') {
        const char *fraction = p + 1;
        p = scan_fraction(fraction, end, &number);
        scale = (uint64_t)(p - fraction);
    }
    if (end - p > 2 && (*p | 32) == 'e' && p[1] == '-' && is_digit(p + 2, end)) {
        uint64_t exponent = 0;
        p = scan_digits(p + 2, end, &exponent);
        scale += exponent;
    }
    if (p == end || scale > SCALE_MAX || (*p != ',' && *p != ']' && *p != '}' && *p != ' '))
        return NULL;
    double value = (double)number * powers[scale];
    memcpy(&bits, &value, sizeof bits);
    if (((bits + ERROR_MAX - MIDPOINT) & (2 * MIDPOINT - 1)) <= UINT64_C(2) * ERROR_MAX)
        return NULL;
    bits |= sign << 63;
    memcpy(&value, &bits, sizeof value);
    *out = (float)value;
    return p;
}

__attribute__((noinline)) static const char *scan_with_libc(const char *text, const char *end,
                                                            float *out, bool *is_out_of_range)
{
    size_t len = end - text < NUMBER_BYTES_MAX ? (size_t)(end - text) : NUMBER_BYTES_MAX;
    const char *comma = memchr(text, ',', len);
    struct buf copy = {0};
    buf_put(&copy, text, comma ? (size_t)(comma - text) : len);
    const char *start = buf_text(&copy);
    char *stop;
    errno = 0;
    *out = strtof(start, &stop);
    *is_out_of_range = errno == ERANGE && (*out == 0 || isinf(*out));
    text += stop - start;
    buf_done(&copy);
    return text;
}

const char *float_scan(const char *text, const char *end, float *out, bool *is_out_of_range)
{
    const char *near = end - text < ORDINARY_BYTES_MAX ? end : text + ORDINARY_BYTES_MAX;
    const char *stop = OPTIMIZATION(float_scan) ? scan_ordinary(text, near, out) : NULL;
    *is_out_of_range = false;
    return stop ? stop : scan_with_libc(text, end, out, is_out_of_range);
}
