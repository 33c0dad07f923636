#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "types/type/datetime/datetime.h"
#include "types/type/datetime/datetime_fields.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/scalar_io.h"

/* Reading intervals: PostgreSQL's "1 year 2 mons 3 days 04:05:06 ago", SQL's '1-2' and '3 4:05:06',
 * ISO 8601's P1Y2M3DT4H5M6S. The fields (datetime_fields.h) are read from right to left, so that a
 * unit is known before its number. */

enum unit {
    UNIT_NONE,
    UNIT_US,
    UNIT_MS,
    UNIT_SECOND,
    UNIT_MINUTE,
    UNIT_HOUR,
    UNIT_DAY,
    UNIT_WEEK,
    UNIT_MONTH,
    UNIT_YEAR,
    UNIT_DECADE,
    UNIT_CENTURY,
    UNIT_MILLENNIUM,
    UNIT_AGO,
    UNIT_OTHER /* a unit, but not of intervals */
};

enum {
    RANGE_MONTH = 1 << 1,
    RANGE_YEAR = 1 << 2,
    RANGE_DAY = 1 << 3,
    RANGE_HOUR = 1 << 10,
    RANGE_MINUTE = 1 << 11,
    RANGE_SECOND = 1 << 12,
    RANGE_FULL = 0x7fff
};

enum outcome { OK, BAD_SYNTAX, OVERFLOWS };

/* Years stay apart from months until the end, as their sum may fit where one of them would not. */
struct sum {
    int infinite_sign;
    int32_t years, months, days;
    int64_t us;
    unsigned seen; /* bits of units met: each may come once */
};

/* Ten letters of a word count: "millenniums" is one of these. */
enum { WORD_LETTERS = 10 };

static const struct {
    char word[WORD_LETTERS + 1];
    uint8_t unit;
} words[] = {
    {"ago", UNIT_AGO},
    {"c", UNIT_CENTURY},
    {"cent", UNIT_CENTURY},
    {"centuries", UNIT_CENTURY},
    {"century", UNIT_CENTURY},
    {"d", UNIT_DAY},
    {"day", UNIT_DAY},
    {"days", UNIT_DAY},
    {"dec", UNIT_DECADE},
    {"decade", UNIT_DECADE},
    {"decades", UNIT_DECADE},
    {"decs", UNIT_DECADE},
    {"h", UNIT_HOUR},
    {"hour", UNIT_HOUR},
    {"hours", UNIT_HOUR},
    {"hr", UNIT_HOUR},
    {"hrs", UNIT_HOUR},
    {"m", UNIT_MINUTE},
    {"microsecon", UNIT_US},
    {"mil", UNIT_MILLENNIUM},
    {"millennia", UNIT_MILLENNIUM},
    {"millennium", UNIT_MILLENNIUM},
    {"millisecon", UNIT_MS},
    {"mils", UNIT_MILLENNIUM},
    {"min", UNIT_MINUTE},
    {"mins", UNIT_MINUTE},
    {"minute", UNIT_MINUTE},
    {"minutes", UNIT_MINUTE},
    {"mon", UNIT_MONTH},
    {"mons", UNIT_MONTH},
    {"month", UNIT_MONTH},
    {"months", UNIT_MONTH},
    {"ms", UNIT_MS},
    {"msec", UNIT_MS},
    {"msecond", UNIT_MS},
    {"mseconds", UNIT_MS},
    {"msecs", UNIT_MS},
    {"qtr", UNIT_OTHER},
    {"quarter", UNIT_OTHER},
    {"s", UNIT_SECOND},
    {"sec", UNIT_SECOND},
    {"second", UNIT_SECOND},
    {"seconds", UNIT_SECOND},
    {"secs", UNIT_SECOND},
    {"timezone", UNIT_OTHER},
    {"timezone_h", UNIT_OTHER},
    {"timezone_m", UNIT_OTHER},
    {"us", UNIT_US},
    {"usec", UNIT_US},
    {"usecond", UNIT_US},
    {"useconds", UNIT_US},
    {"usecs", UNIT_US},
    {"w", UNIT_WEEK},
    {"week", UNIT_WEEK},
    {"weeks", UNIT_WEEK},
    {"y", UNIT_YEAR},
    {"year", UNIT_YEAR},
    {"years", UNIT_YEAR},
    {"yr", UNIT_YEAR},
    {"yrs", UNIT_YEAR},
};

static enum unit unit_of(const char *word)
{
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strncmp(words[i].word, word, WORD_LETTERS) == 0)
            return (enum unit)words[i].unit;
    return UNIT_NONE;
}

/* ---- adding up ----------------------------------------------------------------------------- */

static bool add_us(struct sum *s, int64_t value, int64_t per)
{
    int64_t us;
    return !__builtin_mul_overflow(value, per, &us) && !__builtin_add_overflow(s->us, us, &s->us);
}

static bool add_us_fraction(struct sum *s, double fraction, int64_t per)
{
    double v = fraction * (double)per;
    if (!(fabs(v) < 9.2e18))
        return false;
    int64_t us = (int64_t)v;
    v -= (double)us;
    us += v > 0.5 ? 1 : v < -0.5 ? -1 : 0;
    return !__builtin_add_overflow(s->us, us, &s->us);
}

static bool add_part(int32_t *part, int64_t value, int32_t per)
{
    int32_t v;
    return value >= INT32_MIN && value <= INT32_MAX &&
           !__builtin_mul_overflow((int32_t)value, per, &v) &&
           !__builtin_add_overflow(*part, v, part);
}

/* A fraction of what has `per` days. */
static bool add_days_fraction(struct sum *s, double fraction, int32_t per)
{
    double days = fraction * per;
    return add_part(&s->days, (int64_t)days, 1) &&
           add_us_fraction(s, days - (double)(int64_t)days, US_PER_DAY);
}

static bool add_years(struct sum *s, int64_t value, double fraction, int32_t per)
{
    return add_part(&s->years, value, per) &&
           add_part(&s->months, (int64_t)rint(fraction * per * 12), 1);
}

/* value is the integer part, fraction its signed rest. */
static bool add_unit(struct sum *s, enum unit unit, int64_t value, double fraction)
{
    static const int64_t us_per[] = {[UNIT_US] = 1,
                                     [UNIT_MS] = 1000,
                                     [UNIT_SECOND] = US_PER_SEC,
                                     [UNIT_MINUTE] = US_PER_MIN,
                                     [UNIT_HOUR] = US_PER_HOUR};
    switch (unit) {
    case UNIT_US:
    case UNIT_MS:
    case UNIT_SECOND:
    case UNIT_MINUTE:
    case UNIT_HOUR:
        return add_us(s, value, us_per[unit]) && add_us_fraction(s, fraction, us_per[unit]);
    case UNIT_DAY:
        return add_part(&s->days, value, 1) && add_us_fraction(s, fraction, US_PER_DAY);
    case UNIT_WEEK:
        return add_part(&s->days, value, 7) && add_days_fraction(s, fraction, 7);
    case UNIT_MONTH:
        return add_part(&s->months, value, 1) && add_days_fraction(s, fraction, 30);
    case UNIT_YEAR:
        return add_years(s, value, fraction, 1);
    case UNIT_DECADE:
        return add_years(s, value, fraction, 10);
    case UNIT_CENTURY:
        return add_years(s, value, fraction, 100);
    default:
        return add_years(s, value, fraction, 1000);
    }
}

/* ---- fields -------------------------------------------------------------------------------- */

enum { SEEN_SECONDS = 1u << UNIT_US | 1u << UNIT_MS | 1u << UNIT_SECOND };
enum { SEEN_CLOCK = SEEN_SECONDS | 1u << UNIT_MINUTE | 1u << UNIT_HOUR };

/* ".5"; a point alone is none. */
static bool read_fraction(const char *point, double *out)
{
    char *end;
    *out = 0;
    if (!point[1])
        return true;
    *out = strtod(point, &end);
    return *end == 0;
}

/* hh:mm[:ss[.f]]; mm:ss[.f] where the type's fields say so or a fraction follows at once. */
static enum outcome read_clock(const char *text, int32_t range, int64_t *us)
{
    int64_t part[3] = {0};
    double fraction = 0;
    char *p;
    errno = 0;
    part[0] = strtoll(text, &p, 10);
    if (*p != ':')
        return BAD_SYNTAX;
    part[1] = strtoll(p + 1, &p, 10);
    bool two = *p != ':';
    if (!two)
        part[2] = strtoll(p + 1, &p, 10);
    bool point = *p == '.';
    if (point ? !read_fraction(p, &fraction) : *p != 0)
        return BAD_SYNTAX;
    if (two && (point || range == (RANGE_MINUTE | RANGE_SECOND))) {
        part[2] = part[1];
        part[1] = part[0];
        part[0] = 0;
    }
    if (errno || part[0] < 0 || part[1] < 0 || part[1] > 59 || part[2] < 0 || part[2] > 60)
        return OVERFLOWS;
    struct sum s = {0};
    bool fits = add_us(&s, part[0], US_PER_HOUR) && add_us(&s, part[1], US_PER_MIN) &&
                add_us(&s, part[2], US_PER_SEC) && add_us(&s, (int64_t)rint(fraction * 1000000), 1);
    *us = s.us;
    return fits ? OK : OVERFLOWS;
}

/* What a number without a unit at the end is. */
static enum unit bare_unit(int32_t range)
{
    switch (range) {
    case RANGE_YEAR:
        return UNIT_YEAR;
    case RANGE_MONTH:
    case RANGE_YEAR | RANGE_MONTH:
        return UNIT_MONTH;
    case RANGE_DAY:
        return UNIT_DAY;
    case RANGE_HOUR:
    case RANGE_DAY | RANGE_HOUR:
        return UNIT_HOUR;
    case RANGE_MINUTE:
    case RANGE_HOUR | RANGE_MINUTE:
    case RANGE_DAY | RANGE_HOUR | RANGE_MINUTE:
        return UNIT_MINUTE;
    default:
        return UNIT_SECOND;
    }
}

struct reading {
    struct datetime_fields f;
    struct sum s;
    int32_t range;
    enum unit unit; /* of the next number, which stands left of it */
    bool negative;  /* SQL's style: one minus in front is meant for all */
    bool ago;
};

static enum outcome mark(struct reading *r, unsigned seen)
{
    bool again = r->s.seen & seen;
    r->s.seen |= seen;
    return again ? BAD_SYNTAX : OK;
}

static enum outcome add_clock(struct reading *r, int64_t us)
{
    if (r->negative && us > 0)
        us = -us;
    r->unit = UNIT_DAY; /* '1 02:03' is a day more */
    if (!add_us(&r->s, us, 1))
        return OVERFLOWS;
    return mark(r, SEEN_CLOCK);
}

static enum outcome read_quantity(struct reading *r, const char *text)
{
    double fraction = 0;
    char *p;
    if (r->unit == UNIT_NONE)
        r->unit = bare_unit(r->range);
    errno = 0;
    int64_t value = strtoll(text, &p, 10);
    if (errno)
        return OVERFLOWS;
    if (*p == '-') { /* SQL's years-months */
        int64_t months = strtoll(p + 1, &p, 10);
        if (months < 0 || months > 11)
            return OVERFLOWS;
        if (*p)
            return BAD_SYNTAX;
        r->unit = UNIT_MONTH;
        if (__builtin_mul_overflow(value, 12, &value) ||
            __builtin_add_overflow(value, text[0] == '-' ? -months : months, &value))
            return OVERFLOWS;
    } else if (*p == '.') {
        if (!read_fraction(p, &fraction))
            return BAD_SYNTAX;
        fraction = text[0] == '-' ? -fraction : fraction;
    } else if (*p) {
        return BAD_SYNTAX;
    }
    if (r->negative) {
        value = value > 0 ? -value : value;
        fraction = fraction > 0 ? -fraction : fraction;
    }
    if (r->unit >= UNIT_AGO)
        return BAD_SYNTAX;
    if (!add_unit(&r->s, r->unit, value, fraction))
        return OVERFLOWS;
    enum unit unit = r->unit;
    if (unit == UNIT_HOUR)
        r->unit = UNIT_DAY; /* '1 2' DAY TO HOUR */
    return mark(r, unit == UNIT_SECOND && fraction != 0 ? (unsigned)SEEN_SECONDS : 1u << unit);
}

static enum outcome read_field(struct reading *r, int i)
{
    const char *text = r->f.text[i];
    int64_t us;
    enum outcome o;
    switch ((enum field_kind)r->f.kind[i]) {
    case FIELD_TIME:
        o = read_clock(text, r->range, &us);
        return o ? o : add_clock(r, us);
    case FIELD_ZONE: /* a signed time, or a signed number */
        if (strchr(text + 1, ':') && read_clock(text + 1, r->range, &us) == OK)
            return add_clock(r, text[0] == '-' ? -us : us);
        return read_quantity(r, text);
    case FIELD_DATE:
    case FIELD_NUMBER:
        return read_quantity(r, text);
    default:
        r->unit = unit_of(text);
        r->ago |= r->unit == UNIT_AGO;
        return r->unit == UNIT_NONE ? BAD_SYNTAX : OK;
    }
}

/* SQL's '-1 2:03:04' is minus all of it, if no other sign is there. */
static bool one_minus(const struct datetime_fields *f)
{
    bool alone = f->n > 0 && f->text[0][0] == '-';
    for (int i = 1; i < f->n; i++)
        alone &= f->text[i][0] != '-' && f->text[i][0] != '+';
    return alone;
}

static bool negate_sum(struct sum *s)
{
    if (s->years == INT32_MIN || s->months == INT32_MIN || s->days == INT32_MIN ||
        s->us == INT64_MIN)
        return false;
    s->years = -s->years;
    s->months = -s->months;
    s->days = -s->days;
    s->us = -s->us;
    return true;
}

/* Returns whether a unit lacks its number, or "ago" is not the last word. */
static bool has_stray_word(const struct datetime_fields *f)
{
    for (int i = 0; i < f->n; i++) {
        if (f->kind[i] != FIELD_WORD)
            continue;
        if (strcmp(f->text[i], "ago") == 0 ? i + 1 < f->n : i == 0 || f->kind[i - 1] == FIELD_WORD)
            return true;
    }
    return false;
}

static enum outcome read_words(const struct type_env *env, const char *text, size_t len,
                               int32_t range, struct sum *out)
{
    struct reading r;
    if (!datetime_cut(text, len, INTERVAL_TEXT_MAX, &r.f))
        return BAD_SYNTAX;
    int point;
    if (r.f.n == 1 && datetime_word(r.f.text[0], &point) == WORD_POINT && point >= POINT_INFINITY) {
        out->infinite_sign = point == POINT_INFINITY ? 1 : -1;
        return input_rules_accept_new_forms(env) ? OK : BAD_SYNTAX;
    }
    if (input_rules_refuse_junk(env) && has_stray_word(&r.f))
        return BAD_SYNTAX;
    r.s = (struct sum){0};
    r.range = range;
    r.unit = UNIT_NONE;
    r.ago = false;
    r.negative = env->interval_style == TYPE_INTERVAL_SQL_STANDARD && one_minus(&r.f);
    for (int i = r.f.n - 1; i >= 0; i--) {
        enum outcome o = read_field(&r, i);
        if (o)
            return o;
    }
    if (!r.s.seen)
        return BAD_SYNTAX;
    if (r.ago && !negate_sum(&r.s))
        return OVERFLOWS;
    *out = r.s;
    return OK;
}

/* ---- ISO 8601 ------------------------------------------------------------------------------ */

struct iso {
    const char *p;
    struct sum s;
    int64_t whole;
    double fraction;
    size_t width; /* digits of the number read last */
};

static enum outcome iso_number(struct iso *i)
{
    const char *start = i->p;
    char *end;
    if (!(*start >= '0' && *start <= '9') && *start != '-' && *start != '.')
        return BAD_SYNTAX;
    errno = 0;
    double v = strtod(start, &end);
    if (end == start || errno)
        return BAD_SYNTAX;
    if (v < -1.0e15 || v > 1.0e15)
        return OVERFLOWS;
    i->whole = (int64_t)v;
    i->fraction = v - (double)i->whole;
    i->width = strspn(start + (*start == '-'), "0123456789");
    i->p = end;
    return OK;
}

/* 0001-02-03 or 04:05:06, behind its first number: the units one after another. */
static enum outcome iso_columns(struct iso *i, const enum unit *units, char delim)
{
    for (int n = 0;; n++) {
        if (!add_unit(&i->s, units[n], i->whole, i->fraction))
            return OVERFLOWS;
        if (!*i->p || (*i->p == 'T' && delim == '-'))
            return OK;
        if (*i->p != delim || n == 2)
            return BAD_SYNTAX;
        i->p++;
        enum outcome o = iso_number(i);
        if (o)
            return o;
    }
}

/* 00010203 or 040506 */
static enum outcome iso_run(struct iso *i, const enum unit *units, enum unit fraction_of)
{
    bool fits = add_unit(&i->s, units[0], i->whole / 10000, 0) &&
                add_unit(&i->s, units[1], i->whole / 100 % 100, 0) &&
                add_unit(&i->s, units[2], i->whole % 100, 0) &&
                add_unit(&i->s, fraction_of, 0, i->fraction);
    return fits ? OK : OVERFLOWS;
}

static enum outcome read_iso(const char *text, struct sum *out)
{
    static const enum unit date[] = {UNIT_YEAR, UNIT_MONTH, UNIT_DAY};
    static const enum unit clock[] = {UNIT_HOUR, UNIT_MINUTE, UNIT_SECOND};
    struct iso i = {.p = text + 1};
    bool time = false, any = false; /* any: in this part */
    enum outcome o = OK;
    if (text[0] != 'P' || !text[1])
        return BAD_SYNTAX;
    while (o == OK && *i.p) {
        if (*i.p == 'T') {
            time = true;
            any = false;
            i.p++;
            continue;
        }
        o = iso_number(&i);
        if (o)
            return o;
        const char *at = *i.p ? strchr(time ? "HMS" : "YMWD", *i.p) : NULL;
        if (at) {
            static const enum unit letters[] = {UNIT_YEAR, UNIT_MONTH, UNIT_WEEK, UNIT_DAY};
            enum unit unit = time ? clock[strcspn("HMS", (char[]){*at, 0})]
                                  : letters[strcspn("YMWD", (char[]){*at, 0})];
            o = add_unit(&i.s, unit, i.whole, i.fraction) ? OK : OVERFLOWS;
            i.p++;
            any = true;
        } else if (any) {
            return BAD_SYNTAX;
        } else if (i.width == (time ? 6 : 8) && (!*i.p || (!time && *i.p == 'T'))) {
            o = iso_run(&i, time ? clock : date, time ? UNIT_US : UNIT_DAY);
        } else {
            o = iso_columns(&i, time ? clock : date, time ? ':' : '-');
        }
    }
    *out = i.s;
    return o;
}

int interval_in(const struct type_env *env, const char *text, size_t len, int32_t typmod,
                struct interval *out, struct err *err)
{
    int32_t range = typmod >= 0 ? (typmod >> 16) & 0x7fff : RANGE_FULL;
    struct sum s = {0};
    enum outcome o = read_words(env, text, len, range, &s);
    if (o == BAD_SYNTAX && len <= INTERVAL_TEXT_MAX) {
        char ended[INTERVAL_TEXT_MAX + 1];
        memcpy(ended, text, len);
        ended[len] = 0;
        o = read_iso(ended, &s);
    }
    if (o == BAD_SYNTAX)
        return err_set(err, ERR_INVALID_DATETIME_FORMAT,
                       "invalid input syntax for type interval: \"%.*s\"", err_shown(len), text);
    if (o == OVERFLOWS)
        return err_set(err, ERR_INTERVAL_FIELD_OVERFLOW,
                       "interval field value out of range: \"%.*s\"", err_shown(len), text);
    int64_t months = (int64_t)s.years * 12 + s.months;
    if (months > INT32_MAX || months < INT32_MIN)
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "interval out of range");
    *out = (struct interval){.us = s.us, .days = s.days, .months = (int32_t)months};
    if (s.infinite_sign) {
        *out = interval_infinity(s.infinite_sign);
        return 0;
    }
    return interval_apply_typmod(out, typmod, err);
}
