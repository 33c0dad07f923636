/* number.c: what the text formats share, which is mainly their numbers. */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "extensions/postgis/format/format.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"

/* Numbers between these magnitudes are written without an exponent. */
static const double FIXED_MIN = 1e-8, FIXED_MAX = 1e15;

/* The value is 0.DIGITS times ten to the power of `point`. */
struct decimal_digits {
    char digits[32];
    int count, point;
};

bool format_read_number(const char *text, size_t len, double *out)
{
    char copy[1001];
    if (len >= sizeof copy)
        return false;
    memcpy(copy, text, len);
    copy[len] = 0;
    *out = strtod(copy, NULL);
    return true;
}

uint32_t format_count_items(const char *text, const char *end, const char *brackets)
{
    uint32_t count = 1;
    int64_t depth = 0;
    for (size_t i = 0; text + i < end && depth >= 0 && depth <= SHAPE_DEPTH_MAX && !compute_byte(i);
         i++) {
        depth += (text[i] == brackets[0]) - (text[i] == brackets[1]);
        count += !depth && text[i] == ',';
    }
    return count;
}

bool geom_writer_step(struct geom_writer *w)
{
    enum { STEPS_PER_CHECK = 64 };
    if (!w->rc && ++w->steps % STEPS_PER_CHECK == 0) {
        w->rc = compute_check(4 * STEPS_PER_CHECK, w->err);
        if (!w->rc)
            w->rc = type_check_room(w->arena, w->out->len, w->err);
    }
    return !w->rc;
}

static struct decimal_digits split_digits(const char *text)
{
    struct decimal_digits d = {0};
    bool is_fraction = false;
    for (; *text && *text != 'e'; text++) {
        if (*text == '.') {
            is_fraction = true;
        } else if (*text == '0' && !d.count) {
            d.point -= is_fraction;
        } else {
            d.digits[d.count++] = *text;
            d.point += !is_fraction;
        }
    }
    d.point += *text ? (int)strtol(text + 1, NULL, 10) : 0;
    return d;
}

/* The end of the buffer serves as scratch space. */
static struct decimal_digits find_shortest(double magnitude, struct buf *scratch)
{
    size_t start = scratch->len;
    /* Unlike float8, PostGIS accepts a text halfway between two large numbers, such as 1e23. */
    for (int count = DBL_DIG; magnitude >= FIXED_MAX && count < DBL_DECIMAL_DIG; count++) {
        char text[32];
        (void)snprintf(text, sizeof text, "%.*e", count - 1, magnitude);
        if (strtod(text, NULL) == magnitude)
            return split_digits(text);
    }
    scalar_put_float8(scratch, magnitude, 0);
    struct decimal_digits d = split_digits(buf_text(scratch) + start);
    scratch->len = start;
    return d;
}

static void drop_trailing_zeros(struct decimal_digits *d)
{
    while (d->count && d->digits[d->count - 1] == '0')
        d->count--;
}

/* Rounds half to even. */
static void round_digits(struct decimal_digits *d, int decimals)
{
    drop_trailing_zeros(d);
    if (decimals >= d->count - d->point)
        return;
    int kept = d->point + decimals;
    if (kept < 0) {
        d->count = 0;
        return;
    }
    bool is_odd = kept && d->digits[kept - 1] % 2;
    bool is_up =
        d->digits[kept] > '5' || (d->digits[kept] == '5' && (kept + 1 < d->count || is_odd));
    d->count = kept;
    while (is_up && d->count && d->digits[d->count - 1] == '9')
        d->count--;
    if (is_up && d->count)
        d->digits[d->count - 1]++;
    else if (is_up)
        *d = (struct decimal_digits){"1", 1, d->point + 1};
    drop_trailing_zeros(d);
}

static void put_fixed(const struct decimal_digits *d, struct buf *out)
{
    if (d->point <= 0)
        buf_put_u8(out, '0');
    for (int i = d->point < 0 ? d->point : 0; i < d->count || i < d->point; i++) {
        if (i == d->point)
            buf_put_u8(out, '.');
        buf_put_u8(out, i >= 0 && i < d->count ? (uint8_t)d->digits[i] : '0');
    }
}

void geom_writer_put_number(struct geom_writer *w, double number)
{
    double magnitude = fabs(number);
    if (!isfinite(number) || number == 0) {
        scalar_put_float8(w->out, number + 0.0, 0); /* Adding 0 turns -0 into 0. */
        return;
    }
    struct decimal_digits d = find_shortest(magnitude, w->out);
    int exponent = magnitude > FIXED_MIN && magnitude < FIXED_MAX ? 0 : d.point - 1;
    d.point -= exponent;
    round_digits(&d, w->decimals < 0 ? 0 : w->decimals);
    if (!d.count)
        d.point = 0;
    else if (number < 0)
        buf_put_u8(w->out, '-');
    put_fixed(&d, w->out);
    if (exponent)
        buf_printf(w->out, "e%+d", exponent);
}

void geom_writer_put_numbers(struct geom_writer *w, const double *numbers, uint32_t count,
                             char separator)
{
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            buf_put_u8(w->out, (uint8_t)separator);
        geom_writer_put_number(w, numbers[i]);
    }
}
