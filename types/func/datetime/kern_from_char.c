/* to_date and to_timestamp: dates read by template patterns. Blanks and separators of text and
 * template need not agree, numbers end where the next field begins, and a field given twice must
 * say the same. */
#include <stdio.h>
#include <stdlib.h>

#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "types/func/datetime/date_format.h"
#include "types/func/kern.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/datetime.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

enum convention { CONVENTION_NONE, GREGORIAN, ISO_WEEK };

/* What the text gives; 0 = nothing. */
struct fields {
    int32_t year, month, day, day_of_year, weekday, week, month_week, julian, century;
    int32_t hour, minute, second, ms, us, day_seconds;
    int32_t zone_hour, zone_minute, zone_sign;
    const struct tz *zone; /* The zone of an abbreviation. */
    int32_t year_digits;
    int32_t precision; /* FFn */
    int32_t pm, bc;
    bool clock12;
    enum convention convention;
};

struct scan {
    const char *p, *end;
    bool fixed; /* FX */
    bool is_exact;
    const struct type_env *env;
    struct arena *arena;
    /* Characters passed over in the text beyond those of the template. */
    int32_t skipped;
    struct fields f;
    struct err *err;
};

static bool is_separator(char c)
{
    return c > ' ' && c < 127 && !form_is_digit(c) && !((c | 32) >= 'a' && (c | 32) <= 'z');
}

static void skip_char(struct scan *s)
{
    if (s->p < s->end)
        s->p += text_char_len((const uint8_t *)s->p, (const uint8_t *)s->end);
}

static void skip_spaces(struct scan *s)
{
    for (; s->p < s->end && form_is_space(*s->p); s->p++)
        s->skipped++;
}

/* Names the next `len` bytes, without a part of a character. */
static void name_value(struct scan *s, const struct piece *p, int len)
{
    len = (int)utf8_cut(s->p, (size_t)(s->end - s->p), (size_t)len);
    err_set(s->err, ERR_INVALID_DATETIME_FORMAT, "invalid value \"%.*s\" for \"%.*s\"", len, s->p,
            err_shown(p->len), (const char *)p->text);
}

static int bad_value(struct scan *s, const struct piece *p, int len, const char *detail)
{
    name_value(s, p, len);
    return err_detail(s->err, "%s", detail);
}

static int set_field(struct scan *s, const struct piece *p, int32_t *field, int32_t v)
{
    if (*field && *field != v) {
        err_set(s->err, ERR_INVALID_DATETIME_FORMAT,
                "conflicting values for \"%.*s\" field in formatting string", err_shown(p->len),
                (const char *)p->text);
        return err_detail(s->err,
                          "This value contradicts a previous setting for the same field type.");
    }
    *field = v;
    return 0;
}

/* Does a number end by itself here, or do digits of another field follow at once? */
static bool ends_by_itself(const struct piece *p, const struct piece *q)
{
    if (p->ordinal || !q)
        return true;
    return q->token == T_NONE ? q->len == 0 || !form_is_digit((char)q->text[0]) : q->digits == 0;
}

/* Reads piece number `i`. *rest is the start of the pieces that were not parsed in advance. */
static bool read_piece(const struct parsed_format *format, uint32_t i, const uint8_t **rest,
                       struct piece *out)
{
    if (i >= format->count)
        return date_format_next(rest, format->end, out);
    *out = format->pieces[i];
    return true;
}

static int check_width(struct scan *s, const struct piece *p, int32_t want, int32_t got,
                       int32_t have)
{
    if (have < want) {
        err_set(s->err, ERR_INVALID_DATETIME_FORMAT,
                "source string too short for \"%.*s\" formatting field", err_shown(p->len),
                (const char *)p->text);
        err_detail(s->err, "Field requires %d characters, but only %d remain.", want, have);
    } else if (got > 0 && got < want) {
        name_value(s, p, want);
        err_detail(s->err, "Field requires %d characters, but only %d could be parsed.", want, got);
    } else {
        return 0;
    }
    return err_hint(s->err,
                    "If your source string is not fixed-width, try using the \"FM\" modifier.");
}

/* A whole number: all digits there are, or exactly `width` characters when more digits follow.
 * *used counts what was read, blanks in front included. */
static int take_int(struct scan *s, const struct piece *p, bool open, int32_t width, int32_t *field,
                    int32_t *used)
{
    const char *start = s->p;
    while (s->p < s->end && form_is_space(*s->p))
        s->p++;
    int32_t have = (int32_t)(s->end - s->p);
    const char *q = s->p, *limit = open || have <= width ? s->end : s->p + width;
    bool neg = q < limit && *q == '-';
    int64_t v = 0;
    q += q < limit && (*q == '-' || *q == '+');
    const char *digits = q;
    for (; q < limit && form_is_digit(*q); q++)
        v = v > INT32_MAX ? v : v * 10 + (*q - '0');
    if (q == digits)
        q = s->p;
    if (!open) {
        int rc = check_width(s, p, width, (int32_t)(q - s->p), have);
        if (rc)
            return rc;
    }
    if (q == s->p)
        return bad_value(s, p, have < width ? have : width, "Value must be an integer.");
    s->p = q;
    *used = (int32_t)(q - start);
    v = neg ? -v : v;
    if (v > INT32_MAX || v < INT32_MIN) {
        err_set(s->err, ERR_DATETIME_FIELD_OVERFLOW,
                "value for \"%.*s\" in source string is out of range", err_shown(p->len),
                (const char *)p->text);
        return err_detail(s->err, "Value must be in the range %d to %d.", INT32_MIN, INT32_MAX);
    }
    return field ? set_field(s, p, field, (int32_t)v) : 0;
}

/* One of some words, in any case; *out is its place. */
static int take_name(struct scan *s, const struct piece *p, const char *const *names, int n,
                     size_t letters, int32_t *out)
{
    size_t left = (size_t)(s->end - s->p);
    for (int i = n - 1; i >= 0; i--) { /* Roman XII before XI before X */
        size_t len = letters ? letters : strlen(names[i]);
        if (left < len || strncasecmp(s->p, names[i], len) != 0)
            continue;
        s->p += len;
        *out = i;
        return 0;
    }
    int len = 0;
    while (s->p + len < s->end && !form_is_space(s->p[len]))
        len++;
    return bad_value(s, p, len,
                     "The given value did not match any of the allowed values for this field.");
}

/* Digits of a fraction count from the left: 25 and 250 are the same. */
static int take_fraction(struct scan *s, const struct piece *p, bool open, int32_t digits,
                         int32_t *field)
{
    int32_t used, v = 0;
    int rc = take_int(s, p, open, digits, &v, &used);
    if (rc)
        return rc;
    for (int32_t places = p->token == T_MS ? 3 : 6; used < places; used++)
        v = v > INT32_MAX / 10 ? v : v * 10;
    return set_field(s, p, field, v);
}

/* ---- fields ---- */

static enum convention convention_of(enum token t)
{
    switch (t) {
    case T_IDDD:
    case T_ID:
    case T_IW:
    case T_IYYY:
    case T_IYY:
    case T_IY:
    case T_I:
        return ISO_WEEK;
    case T_DDD:
    case T_DD:
    case T_D:
    case T_MM:
    case T_MONTH:
    case T_MON:
    case T_RM:
    case T_WW:
    case T_W:
    case T_Y_YYY:
    case T_YYYY:
    case T_YYY:
    case T_YY:
    case T_Y:
        return GREGORIAN;
    default:
        return CONVENTION_NONE;
    }
}

static int check_convention(struct scan *s, enum token t)
{
    enum convention c = convention_of(t);
    if (c == CONVENTION_NONE || s->f.convention == CONVENTION_NONE || c == s->f.convention) {
        s->f.convention = c ? c : s->f.convention;
        return 0;
    }
    err_set(s->err, ERR_INVALID_DATETIME_FORMAT, "invalid combination of date conventions");
    return err_hint(s->err, "Do not mix Gregorian and ISO week date conventions in a formatting "
                            "template.");
}

/* The year nearest to 2020 that ends so. */
static int32_t near_2020(int32_t year)
{
    return year < 70     ? year + 2000
           : year < 100  ? year + 1900
           : year < 520  ? year + 2000
           : year < 1000 ? year + 1000
                         : year;
}

static int take_year(struct scan *s, const struct piece *p, bool open)
{
    static const uint8_t widths[] = {[T_IYYY] = 4, [T_IYY] = 3, [T_IY] = 2, [T_I] = 1,
                                     [T_YYYY] = 4, [T_YYY] = 3, [T_YY] = 2, [T_Y] = 1};
    int32_t v = 0, used, width = widths[p->token];
    int rc = take_int(s, p, open, width, &v, &used);
    if (rc)
        return rc;
    if (width < 4 && used < 4)
        v = near_2020(v);
    s->f.year_digits = width;
    return set_field(s, p, &s->f.year, v);
}

static int take_grouped_year(struct scan *s, const struct piece *p)
{
    int thousands, rest, used = 0;
    char text[32];
    snprintf(text, sizeof text, "%.*s", (int)(s->end - s->p), s->p);
    if (sscanf(text, "%d,%03d%n", &thousands, &rest, &used) < 2)
        return err_set(s->err, ERR_INVALID_DATETIME_FORMAT, "invalid input string for \"Y,YYY\"");
    int64_t year = (int64_t)thousands * 1000 + rest;
    if (year > INT32_MAX || year < INT32_MIN)
        return err_set(s->err, ERR_DATETIME_FIELD_OVERFLOW,
                       "value for \"Y,YYY\" in source string is out of range");
    s->p += used;
    s->f.year_digits = 4;
    return set_field(s, p, &s->f.year, (int32_t)year);
}

/* Names and marks. *done: the piece was one of them. */
static int take_word(struct scan *s, const struct piece *p, bool *done)
{
    static const char *const meridiem[] = {"AM", "PM"}, *const meridiem_dots[] = {"A.M.", "P.M."};
    static const char *const era[] = {"AD", "BC"}, *const era_dots[] = {"A.D.", "B.C."};
    int32_t at = 0;
    int rc;
    *done = true;
    switch (p->token) {
    case T_FX:
        s->fixed = true;
        return 0;
    case T_AM:
    case T_AM_DOTS:
        s->f.clock12 = true;
        rc = take_name(s, p, p->token == T_AM ? meridiem : meridiem_dots, 2, 0, &at);
        return rc ? rc : set_field(s, p, &s->f.pm, at);
    case T_AD:
    case T_AD_DOTS:
        rc = take_name(s, p, p->token == T_AD ? era : era_dots, 2, 0, &at);
        return rc ? rc : set_field(s, p, &s->f.bc, at);
    case T_MONTH:
    case T_MON:
        rc = take_name(s, p, date_months, 12, p->token == T_MON ? 3 : 0, &at);
        return rc ? rc : set_field(s, p, &s->f.month, at + 1);
    case T_RM:
        rc = take_name(s, p, date_romans, 12, 0, &at);
        return rc ? rc : set_field(s, p, &s->f.month, at + 1);
    case T_DAY:
    case T_DY:
        rc = take_name(s, p, date_days, 7, p->token == T_DY ? 3 : 0, &at);
        return rc ? rc : set_field(s, p, &s->f.weekday, at + 1);
    default:
        *done = false;
        return 0;
    }
}

/* A minus that was taken for a separator before is the zone's. */
static int take_zone_hour(struct scan *s, const struct piece *p, bool open)
{
    int32_t used;
    if (s->p < s->end && strchr("+- ", *s->p))
        s->f.zone_sign = *s->p++ == '-' ? -1 : 1;
    else
        s->f.zone_sign = s->skipped > 0 && s->p[-1] == '-' ? -1 : 1;
    return take_int(s, p, open, 2, &s->f.zone_hour, &used);
}

static int take_offset(struct scan *s, const struct piece *p, bool open)
{
    int32_t used;
    int rc = take_zone_hour(s, p, open);
    if (rc || s->p == s->end || *s->p != ':')
        return rc;
    s->p++;
    return take_int(s, p, open, 2, &s->f.zone_minute, &used);
}

/* Reads the longest abbreviation of a time zone that the text starts with, or else an offset. */
static int take_zone(struct scan *s, const struct piece *p, bool open)
{
    size_t len = 0;
    while (len < TZ_ABBREV_MAX && s->p + len < s->end && (unsigned)((s->p[len] | 32) - 'a') < 26)
        len++;
    if (!len)
        return take_offset(s, p, open);
    for (; len; len--) {
        int32_t seconds;
        bool is_dst;
        /* A jsonpath is immutable, so it must not depend on the session. */
        const struct type_env *env = s->is_exact ? &type_env_default : s->env;
        s->f.zone = tz_own_abbrev(env->zone, s->p, len, s->arena);
        if (!s->f.zone)
            s->f.zone = tz_abbrev_history(s->p, len, s->arena);
        if (!s->f.zone && abbrev_set_find(env->abbrev_set, s->p, len, &seconds, &is_dst))
            s->f.zone = tz_fixed(seconds, s->arena);
        if (s->f.zone) {
            s->p += len;
            s->f.zone_sign = 0;
            return 0;
        }
    }
    return bad_value(s, p, err_shown((size_t)(s->end - s->p)),
                     "Time zone abbreviation is not recognized.");
}

static int take_time(struct scan *s, const struct piece *p, bool open, bool *done)
{
    struct fields *f = &s->f;
    int32_t used;
    *done = true;
    switch (p->token) {
    case T_HH12:
        f->clock12 = true;
        return take_int(s, p, open, 2, &f->hour, &used);
    case T_HH24:
        return take_int(s, p, open, 2, &f->hour, &used);
    case T_MI:
        return take_int(s, p, open, 2, &f->minute, &used);
    case T_SS:
        return take_int(s, p, open, 2, &f->second, &used);
    case T_SSSS:
        return take_int(s, p, open, (int32_t)p->len, &f->day_seconds, &used);
    case T_MS:
        return take_fraction(s, p, open, 3, &f->ms);
    case T_FF:
        f->precision = p->digits;
        return take_fraction(s, p, open, p->digits, &f->us);
    case T_US:
        return take_fraction(s, p, open, 6, &f->us);
    case T_TZ:
        return take_zone(s, p, open);
    case T_OF:
        return take_offset(s, p, open);
    case T_TZH:
        return take_zone_hour(s, p, open);
    case T_TZM:
        f->zone_sign = f->zone_sign ? f->zone_sign : 1;
        return take_int(s, p, open, 2, &f->zone_minute, &used);
    default:
        *done = false;
        return 0;
    }
}

static int take_date(struct scan *s, const struct piece *p, bool open)
{
    struct fields *f = &s->f;
    int32_t used, v = 0;
    int rc;
    switch (p->token) {
    case T_MM:
        return take_int(s, p, open, 2, &f->month, &used);
    case T_DD:
        return take_int(s, p, open, 2, &f->day, &used);
    case T_DDD:
    case T_IDDD:
        return take_int(s, p, open, 3, &f->day_of_year, &used);
    case T_D:
        return take_int(s, p, open, 1, &f->weekday, &used);
    case T_ID: /* Monday is 1 there, 2 here */
        rc = take_int(s, p, open, 1, &v, &used);
        return rc ? rc : set_field(s, p, &f->weekday, v >= 7 ? 1 : v + 1);
    case T_WW:
    case T_IW:
        return take_int(s, p, open, 2, &f->week, &used);
    case T_W:
        return take_int(s, p, open, 1, &f->month_week, &used);
    case T_Q: /* read and forgotten: which of its days would be meant? */
        return take_int(s, p, open, 1, NULL, &used);
    case T_CC:
        return take_int(s, p, open, 2, &f->century, &used);
    case T_J:
        return take_int(s, p, open, 1, &f->julian, &used);
    case T_Y_YYY:
        return take_grouped_year(s, p);
    default:
        return take_year(s, p, open);
    }
}

static int take_piece(struct scan *s, const struct piece *p, bool open)
{
    bool done;
    int rc = check_convention(s, p->token);
    if (rc == 0)
        rc = take_word(s, p, &done);
    if (rc || done)
        return rc;
    rc = take_time(s, p, open, &done);
    if (rc == 0 && !done)
        rc = take_date(s, p, open);
    for (int i = 0; rc == 0 && p->ordinal && i < 2; i++)
        skip_char(s);
    return rc;
}

/* ---- text between fields ---- */

/* One character of the template. */
static void pass_literal(struct scan *s, char c, bool quoted)
{
    bool loose = !quoted && (form_is_space(c) || is_separator(c));
    if (s->fixed) {
        skip_char(s);
    } else if (loose) { /* stands for one blank or separator, or none */
        s->skipped--;
        if (s->p < s->end && (form_is_space(*s->p) || is_separator(*s->p))) {
            s->p++;
            s->skipped++;
        }
    } else if (s->skipped > 0) { /* too many were passed already: this may be a field's */
        s->skipped--;
    } else {
        skip_char(s);
    }
}

static int text_too_short(struct scan *s)
{
    return err_set(s->err, ERR_INVALID_DATETIME_FORMAT,
                   "input string is too short for datetime format");
}

static int pass_literals(struct scan *s, const struct piece *p)
{
    const uint8_t *at = p->text, *end = at + p->len;
    while (at < end && s->p < s->end) {
        at += p->quoted && *at == '\\' && at + 1 < end;
        int len = (int)text_char_len(at, end);
        if (s->is_exact && (s->end - s->p < len || memcmp(s->p, at, (size_t)len) != 0))
            return err_set(s->err, ERR_INVALID_DATETIME_FORMAT, "unmatched format %s \"%.*s\"",
                           p->quoted ? "character" : "separator", len, at);
        pass_literal(s, (char)*at, p->quoted);
        at += len;
    }
    return s->is_exact && at < end ? text_too_short(s) : 0;
}

static int read_text(struct scan *s, const struct parsed_format *format)
{
    const uint8_t *rest = format->rest;
    struct piece next;
    bool has_next = read_piece(format, 0, &rest, &next);
    for (uint32_t i = 1; s->p < s->end && has_next; i++) {
        struct piece p = next;
        bool first = i == 1;
        has_next = read_piece(format, i, &rest, &next);
        if (!s->fixed && p.token != T_FX && (p.token != T_NONE || first))
            skip_spaces(s);
        if (s->p == s->end)
            break;
        if (p.token == T_NONE) {
            if (pass_literals(s, &p))
                return s->err->code;
            continue;
        }
        int rc = take_piece(s, &p, p.fill || ends_by_itself(&p, has_next ? &next : NULL));
        if (rc)
            return rc;
        if (!s->fixed) {
            s->skipped = 0;
            skip_spaces(s);
        }
    }
    return s->is_exact && has_next ? text_too_short(s) : 0;
}

/* ---- fields to a date ---- */

static int resolve_clock(struct scan *s, struct datetime *t)
{
    const struct fields *f = &s->f;
    t->hour = f->hour ? f->hour : f->day_seconds / 3600;
    t->minute = f->minute ? f->minute : f->day_seconds % 3600 / 60;
    t->second = f->second ? f->second : f->day_seconds % 60;
    if (!f->clock12)
        return 0;
    if (t->hour < 1 || t->hour > 12) {
        err_set(s->err, ERR_INVALID_DATETIME_FORMAT, "hour \"%d\" is invalid for the 12-hour clock",
                t->hour);
        return err_hint(s->err, "Use the 24-hour clock, or give an hour between 1 and 12.");
    }
    t->hour = t->hour % 12 + (f->pm ? 12 : 0);
    return 0;
}

/* Astronomical: 0 is 1 BC, and also "not given". */
static int64_t resolve_year(const struct fields *f)
{
    int64_t century = f->bc ? -(int64_t)f->century : f->century, year = f->year;
    if (year && century && f->year_digits <= 2) { /* the century's year that ends so */
        year %= 100;
        if (year)
            return century >= 0 ? year + (century - 1) * 100 : (century + 1) * 100 - year + 1;
        return century * 100 + (century < 0);
    }
    if (year) {
        year = f->bc ? -year : year;
        return (int32_t)(year < 0 ? year + 1 : year);
    }
    if (!century)
        return 0;
    return century >= 0 ? (century - 1) * 100 + 1 : century * 100 + 1;
}

static int32_t iso_monday(int32_t year, int32_t week)
{
    int32_t jan4 = date_from_ymd(year, 1, 4);
    return jan4 - (date_day_of_week(jan4) + 6) % 7 + (week - 1) * 7;
}

static int resolve_day_of_year(struct scan *s, int32_t doy, struct datetime *t, bool *whole)
{
    if (!t->year && !s->f.bc)
        return err_set(s->err, ERR_INVALID_DATETIME_FORMAT,
                       "cannot calculate day of year without year information");
    if (s->f.convention == ISO_WEEK) {
        date_to_ymd(iso_monday(t->year, 1) + doy - 1, &t->year, &t->month, &t->day);
        *whole = true;
        return 0;
    }
    int32_t month = 1, before = 0;
    while (month <= 12 && doy - before > date_days_in_month(t->year, month))
        before += date_days_in_month(t->year, month++);
    if (t->month <= 1)
        t->month = month;
    if (t->day <= 1)
        t->day = doy - before;
    return 0;
}

static bool valid(const struct datetime *t)
{
    return t->month >= 1 && t->month <= 12 && t->day >= 1 &&
           t->day <= date_days_in_month(t->year, t->month) && t->hour >= 0 && t->hour < 24 &&
           t->minute >= 0 && t->minute < 60 && t->second >= 0 && t->second < 60;
}

static int resolve(struct scan *s, const struct bytes_view *text, struct datetime *t)
{
    const struct fields *f = &s->f;
    bool whole = false; /* the date is settled by one field */
    int64_t year = resolve_year(f);
    *t = (struct datetime){.year = (int32_t)year, .month = 1, .day = 1};
    int rc = resolve_clock(s, t);
    if (rc)
        return rc;
    int32_t doy = f->day_of_year;
    bool near = year > -10000 && year < 6000000 && f->week < 10000 && f->week > -10000 &&
                f->month_week < 10000 && f->month_week > -10000 &&
                f->julian <= JULIAN_2000 + DATE_END_DAYS && f->julian >= 0;
    if (f->julian && near)
        date_to_ymd(f->julian - JULIAN_2000, &t->year, &t->month, &t->day);
    if (f->week && f->convention == ISO_WEEK && near) {
        int32_t day = f->weekday ? (f->weekday + 5) % 7 : 0;
        date_to_ymd(iso_monday(t->year, f->week) + day, &t->year, &t->month, &t->day);
    } else if (f->week && near) {
        doy = (f->week - 1) * 7 + 1;
    }
    if (f->day || (f->month_week && near))
        t->day = f->month_week && near ? (f->month_week - 1) * 7 + 1 : f->day;
    if (f->month)
        t->month = f->month;
    if (doy && near && (t->month <= 1 || t->day <= 1))
        rc = resolve_day_of_year(s, doy, t, &whole);
    if (rc)
        return rc;
    int64_t us = (int64_t)f->ms * 1000 + f->us;
    t->us = (int32_t)(us < 0 || us >= US_PER_SEC ? 0 : us);
    if (!near || us < 0 || us >= US_PER_SEC || !valid(t))
        return err_set(s->err, ERR_DATETIME_FIELD_OVERFLOW,
                       "date/time field value out of range: \"%.*s\"", err_shown(text->len),
                       (const char *)view_data(text));
    if (f->zone_hour < 0 || f->zone_hour > 15 || f->zone_minute < 0 || f->zone_minute > 59)
        return err_set(s->err, ERR_INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
                       "time zone displacement out of range: \"%.*s\"", err_shown(text->len),
                       (const char *)view_data(text));
    return 0;
}

static int read_row(struct func_call *call, uint32_t row, struct parsed_format *format,
                    struct scan *s, struct datetime *t, struct err *err)
{
    const struct bytes_view *text = arg_bytes(call, 0, row);
    const char *p = (const char *)view_data(text);
    *s = (struct scan){
        .p = p, .end = p + text->len, .env = call->env, .arena = call->arena, .err = err};
    date_format_parse(format, arg_bytes(call, 1, row));
    if (date_format_check_locale(call->env, format->text, err))
        return err->code;
    compute_tick(1 + format->count / 4);
    int rc = read_text(s, format);
    return rc ? rc : resolve(s, text, t);
}

/* Notes which parts the template has, and checks that it is one of the SQL standard. */
static int classify_template(const struct bytes_view *template, struct date_reading *out,
                             struct err *err)
{
    const uint64_t zones = 1ULL << T_TZ | 1ULL << T_TZH | 1ULL << T_TZM | 1ULL << T_OF;
    const uint64_t times = 1ULL << T_AM | 1ULL << T_AM_DOTS | 1ULL << T_HH12 | 1ULL << T_HH24 |
                           1ULL << T_MI | 1ULL << T_SS | 1ULL << T_SSSS | 1ULL << T_MS |
                           1ULL << T_US | 1ULL << T_FF;
    const uint8_t *at = view_data(template), *end = at + template->len;
    uint64_t seen = 0;
    for (struct piece p; !compute_over(1) && date_format_next(&at, end, &p);) {
        seen |= 1ULL << p.token;
        for (uint32_t i = 0; p.token == T_NONE && !p.quoted && i < p.len; i++)
            if (!strchr("-./,':; ", p.text[i]))
                return err_set(err, ERR_INVALID_DATETIME_FORMAT,
                               "invalid datetime format separator: \"%.*s\"",
                               (int)text_char_len(p.text + i, end), p.text + i);
    }
    out->has_zone = seen & zones;
    out->has_time = seen & times;
    out->has_date = seen & ~(zones | times | 1ULL << T_NONE | 1ULL << T_FX);
    if (!out->has_time && (out->has_zone || !out->has_date))
        return err_set(err, ERR_INVALID_DATETIME_FORMAT, "datetime format is %s not timed",
                       out->has_date ? "zoned but" : "not dated and");
    return compute_check(0, err);
}

int date_format_read_exact(const struct type_env *env, const struct bytes_view *text,
                           const struct bytes_view *template, struct arena *arena,
                           struct date_reading *out, struct err *err)
{
    const char *p = (const char *)view_data(text);
    struct scan s = {p, p + text->len, .fixed = true, .is_exact = true, env, arena, .err = err};
    struct parsed_format format = {0};
    struct datetime t;
    int64_t local_us = 0;
    date_format_parse(&format, template);
    if (classify_template(template, out, err) || read_text(&s, &format))
        return err->code;
    skip_spaces(&s);
    if (s.p < s.end)
        return err_set(err, ERR_INVALID_DATETIME_FORMAT,
                       "trailing characters remain in input string after datetime format");
    if (resolve(&s, text, &t))
        return err->code;
    out->days = date_from_ymd(t.year, t.month, t.day);
    if (out->has_time ? !datetime_join(&t, &local_us) : !date_in_range(out->days))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "%s out of range",
                       out->has_time ? "timestamp" : "date");
    out->time_us = t.hour * US_PER_HOUR + t.minute * US_PER_MIN + t.second * US_PER_SEC + t.us;
    out->seconds_east = s.f.zone && !s.f.zone_sign
                            ? tz_at_local(s.f.zone, local_us).seconds
                            : s.f.zone_sign * (s.f.zone_hour * 60 + s.f.zone_minute) * 60;
    return 0;
}

KERNEL(to_date)
{
    struct parsed_format format = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *text = arg_bytes(call, 0, row);
        struct scan s;
        struct datetime t;
        int rc = read_row(call, row, &format, &s, &t, err);
        int32_t date = rc ? 0 : date_from_ymd(t.year, t.month, t.day);
        if (rc == 0 && !date_in_range(date))
            rc = err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "date out of range: \"%.*s\"",
                         err_shown(text->len), (const char *)view_data(text));
        if (rc)
            return fail_row(call, i, rc);
        out_i32(call, row, date);
    }
    return 0;
}

KERNEL(to_timestamp)
{
    struct parsed_format format = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct scan s;
        struct datetime t;
        int64_t us = 0;
        int rc = read_row(call, row, &format, &s, &t, err);
        if (rc)
            return fail_row(call, i, rc);
        bool fits = datetime_join(&t, &us);
        if (fits && s.f.zone_sign)
            us -= s.f.zone_sign * (s.f.zone_hour * 60 + s.f.zone_minute) * US_PER_MIN;
        else if (fits)
            fits = datetime_local_to_instant(s.f.zone ? s.f.zone : call->env->zone, us, &us) == 0;
        if (!fits || !datetime_in_range(us))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range"));
        out_i64(call, row, s.f.precision ? datetime_round(us, s.f.precision) : us);
    }
    return 0;
}
