#include <math.h>
#include <stdlib.h>

#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/datetime.h"
#include "types/type/datetime/datetime_fields.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/scalar_io.h"

/* Reading dates and times. The text is cut into fields (datetime_fields.h), which get their meaning
 * one by one, from left to right, by PostgreSQL's rules: what a number is hangs on its length, on
 * what is known already and on DateStyle's order. Each field says what it gives (a mask of parts);
 * a part given twice is a bad text. */

enum {
    YEAR = 1,
    MONTH = 2,
    DAY = 4,
    HOUR = 8,
    MINUTE = 16,
    SECOND = 32,
    FRACTION = 64,
    ZONE = 128,
    SUMMER = 256,      /* the word DST */
    SUMMER_ZONE = 512, /* an abbreviation that means summer time */
    DAY_OF_YEAR = 1024,
    POINT = 2048,
    MERIDIEM = 4096,
    ERA = 8192,
    WEEKDAY = 16384,
    DATE = YEAR | MONTH | DAY,
    SECONDS = SECOND | FRACTION,
    CLOCK = HOUR | MINUTE | SECONDS
};

enum outcome { OK, BAD_SYNTAX, BAD_FIELD, BAD_MONTH_DAY, BAD_ZONE, UNKNOWN_ZONE };

struct reading {
    const struct type_env *env;
    struct datetime_fields f;
    unsigned have;
    struct datetime t;
    int32_t doy;
    bool two_digits, bc, text_month, julian;
    bool time_only;        /* for time and timetz */
    int meridiem;          /* -1 none, 0 AM, 1 PM */
    int label;             /* what the next number is, 0 = nothing said; 't': a time */
    int32_t east;          /* seconds */
    int point;             /* enum word_point of EPOCH on, -1 = none */
    const struct tz *zone; /* a full zone name: its offset is that day's */
    const char *unknown_zone;
    struct arena scratch; /* POSIX zones; begun when one comes */
    bool has_scratch;
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}
static bool is_alpha(char c)
{
    return (c | 32) >= 'a' && (c | 32) <= 'z';
}

/* A whole number of 32 bits. */
static enum outcome read_int(const char *text, const char **end, int32_t *out)
{
    char *stop;
    long v = strtol(text, &stop, 10);
    *end = stop;
    *out = (int32_t)v;
    return v > INT32_MAX || v < INT32_MIN ? BAD_FIELD : OK;
}

/* ".5" in microseconds; "." is none. */
static enum outcome read_fraction(const char *point, int32_t *us)
{
    char *end = NULL;
    *us = point[1] ? (int32_t)rint(strtod(point, &end) * 1000000) : 0;
    return point[1] && *end ? BAD_SYNTAX : OK;
}

/* ---- zones --------------------------------------------------------------------------------- */

/* +hh, +hhmm, +hh:mm, +hh:mm:ss */
static enum outcome read_offset(struct reading *r, const char *text)
{
    int32_t h, m = 0, s = 0;
    const char *end;
    if (text[0] != '+' && text[0] != '-')
        return BAD_SYNTAX;
    bool over = read_int(text + 1, &end, &h);
    if (*end == ':') {
        over |= read_int(end + 1, &end, &m) != OK;
        if (*end == ':')
            over |= read_int(end + 1, &end, &s) != OK;
    } else if (!*end && end - text > 3) {
        m = h % 100;
        h /= 100;
    }
    if (over || h < 0 || h > 15 || m < 0 || m > 59 || s < 0 || s > 59)
        return BAD_ZONE;
    r->east = (h * 60 + m) * 60 + s;
    if (text[0] == '-')
        r->east = -r->east;
    return *end ? BAD_SYNTAX : OK;
}

static struct arena *open_scratch(struct reading *r)
{
    if (!r->has_scratch)
        arena_init(&r->scratch, NULL);
    r->has_scratch = true;
    return &r->scratch;
}

/* Version 18 prefers the meaning that an abbreviation has in the session's zone. */
static bool find_own_abbrev(struct reading *r, const char *word, unsigned *gives)
{
    if (r->env->pg_version != PG_18 || !r->env->zone)
        return false;
    const struct tz *own = tz_own_abbrev(r->env->zone, word, strlen(word), open_scratch(r));
    if (!own)
        return false;
    struct tz_offset latest = tz_at(own, DATETIME_END_US);
    r->east = latest.seconds;
    r->zone = r->time_only || tz_is_fixed(own) ? NULL : own;
    *gives = ZONE | (latest.dst ? SUMMER_ZONE : 0);
    return true;
}

/* A zone's full name or POSIX specification. */
static bool find_zone(struct reading *r, const char *name)
{
    size_t len = strlen(name);
    if (r->env->names && r->env->names->zone_of)
        r->zone = r->env->names->zone_of(r->env->names_ctx, name, len);
    if (r->zone)
        return true;
    r->zone = tz_posix(name, len, open_scratch(r));
    return r->zone != NULL;
}

static enum outcome read_zone_name(struct reading *r, const char *name)
{
    if (find_zone(r, name))
        return OK;
    r->unknown_zone = name;
    return UNKNOWN_ZONE;
}

/* ---- numbers ------------------------------------------------------------------------------- */

static int32_t cut_tail(char *text, size_t at)
{
    int32_t v = (int32_t)strtol(text + at, NULL, 10);
    text[at] = 0;
    return v;
}

/* Digits run together: a date while none is complete, else a time. */
static enum outcome read_run(struct reading *r, char *text, bool date_known, unsigned *gives)
{
    size_t n = strspn(text, "0123456789");
    char *point = strchr(text, '.');
    if (input_rules_refuse_junk(r->env) && text[strspn(text, "0123456789.")])
        return BAD_SYNTAX;
    if (point) {
        r->t.us = (int32_t)rint(strtod(point, NULL) * 1000000);
        *point = 0;
        n = strlen(text);
    } else if (!date_known && n >= 6) {
        r->t.day = cut_tail(text, n - 2);
        r->t.month = cut_tail(text, n - 4);
        r->t.year = cut_tail(text, 0);
        r->two_digits |= n == 6;
        *gives = DATE;
        return OK;
    }
    if ((r->have & CLOCK) == CLOCK || (n != 6 && n != 4))
        return BAD_SYNTAX;
    r->t.second = n == 6 ? cut_tail(text, 4) : 0;
    r->t.minute = cut_tail(text, 2);
    r->t.hour = cut_tail(text, 0);
    *gives = CLOCK;
    return OK;
}

/* Which part of a date a number is. `have`: what is known of it. */
static unsigned number_part(struct reading *r, unsigned have, size_t digits, int32_t v)
{
    bool ymd = r->env->date_order == TYPE_ORDER_YMD, dmy = r->env->date_order == TYPE_ORDER_DMY;
    switch (have) {
    case 0:
        return digits >= 3 || ymd ? YEAR : dmy ? DAY : MONTH;
    case YEAR:
    case DAY:
        return MONTH;
    case MONTH:
        return r->text_month && (digits >= 3 || ymd) ? YEAR : DAY;
    case YEAR | MONTH:
        if (r->text_month && digits >= 3 && r->two_digits) {
            /* 08-jan-1999 in YMD order: what looked like a year was the day */
            r->t.day = r->t.year;
            r->t.year = v;
            r->two_digits = false;
            return 0;
        }
        return DAY;
    default:
        return YEAR;
    }
}

/* One number of a date, or a time behind a complete one. */
static enum outcome read_number(struct reading *r, char *text, unsigned have, unsigned *gives)
{
    int32_t v;
    const char *end;
    size_t len = strlen(text);
    if (read_int(text, &end, &v))
        return BAD_FIELD;
    if (*end == '.') {
        if (end - text > 2)
            return read_run(r, text, true, gives);
        enum outcome o = read_fraction(end, &r->t.us);
        if (o)
            return o;
    } else if (*end || end == text) {
        return BAD_SYNTAX;
    }
    have &= DATE;
    if (len == 3 && have == YEAR && v >= 1 && v <= 366) {
        r->doy = v;
        *gives = DAY_OF_YEAR | MONTH | DAY;
        return OK;
    }
    if (have == DATE)
        return read_run(r, text, true, gives);
    unsigned part = number_part(r, have, len, v);
    *gives = part ? part : DAY;
    if (part == YEAR) {
        r->t.year = v;
        r->two_digits = len <= 2;
    } else if (part == MONTH) {
        r->t.month = v;
    } else if (part == DAY) {
        r->t.day = v;
    }
    return OK;
}

/* 1999-01-08, 1/8/1999, 08-jan-1999, 1999.008: a month's name first, then the numbers. */
static enum outcome read_date(struct reading *r, char *text, unsigned *gives)
{
    char *pieces[FIELDS_MAX];
    int n = 0;
    while (*text && n < FIELDS_MAX) {
        while (*text && !is_digit(*text) && !is_alpha(*text))
            text++;
        if (!*text)
            return BAD_SYNTAX;
        pieces[n++] = text;
        bool digits = is_digit(*text);
        while (*text && (digits ? is_digit(*text) : is_alpha(*text)))
            text++;
        if (*text)
            *text++ = 0;
    }
    unsigned have = r->have;
    *gives = 0;
    for (int i = 0; i < n; i++) {
        int value;
        if (!is_alpha(pieces[i][0]))
            continue;
        enum word_kind kind = datetime_word(pieces[i], &value);
        if (kind == WORD_NOISE)
            continue;
        if (kind != WORD_MONTH || (have & MONTH))
            return BAD_SYNTAX;
        r->t.month = value;
        r->text_month = true;
        have |= MONTH;
        *gives |= MONTH;
        pieces[i] = NULL;
    }
    for (int i = 0; i < n; i++) {
        unsigned part = 0;
        if (!pieces[i])
            continue;
        enum outcome o = read_number(r, pieces[i], have, &part);
        if (o || (have & part))
            return o ? o : BAD_SYNTAX;
        have |= part;
        *gives |= part;
    }
    return (have & ~(unsigned)(DAY_OF_YEAR | ZONE)) == DATE ? OK : BAD_SYNTAX;
}

/* hh:mm[:ss[.f]], mm:ss.f */
static enum outcome read_clock(struct reading *r, const char *text, unsigned *gives)
{
    int32_t part[3] = {0};
    const char *p;
    bool over = read_int(text, &p, &part[0]) != OK;
    if (*p != ':')
        return BAD_SYNTAX;
    over |= read_int(p + 1, &p, &part[1]) != OK;
    bool seconds = *p == ':';
    if (seconds)
        over |= read_int(p + 1, &p, &part[2]) != OK;
    r->t.us = 0;
    if (*p == '.') {
        if (read_fraction(p, &r->t.us))
            return BAD_SYNTAX;
        if (!seconds) {
            part[2] = part[1];
            part[1] = part[0];
            part[0] = 0;
        }
    } else if (*p) {
        return BAD_SYNTAX;
    }
    r->t.hour = part[0];
    r->t.minute = part[1];
    r->t.second = part[2];
    *gives = CLOCK;
    bool good =
        !over && part[0] >= 0 && part[1] >= 0 && part[1] <= 59 && part[2] >= 0 && part[2] <= 60;
    return good ? OK : BAD_FIELD;
}

/* Not beyond 24:00:00; second 60 is the next minute's. */
static enum outcome check_clock(const struct datetime *t)
{
    int64_t us = t->hour * US_PER_HOUR + t->minute * US_PER_MIN + t->second * US_PER_SEC + t->us;
    bool good = t->hour >= 0 && t->hour <= 24 && t->minute >= 0 && t->minute <= 59 &&
                t->second >= 0 && t->second <= 60 && us <= US_PER_DAY;
    return good ? OK : BAD_FIELD;
}

/* ---- labels: y2001m02d04, J2451187.5, T120000 ---------------------------------------------- */

static void set_julian(struct reading *r, int32_t day)
{
    date_to_ymd(day - JULIAN_2000, &r->t.year, &r->t.month, &r->t.day);
    r->julian = true;
}

static enum outcome read_julian(struct reading *r, int32_t v, const char *end, unsigned *gives)
{
    if (v < 0 || v > JULIAN_2000 + DATE_END_DAYS)
        return BAD_FIELD;
    set_julian(r, v);
    *gives = DATE;
    if (*end != '.')
        return OK;
    char *stop;
    int64_t us = (int64_t)(strtod(end, &stop) * (double)US_PER_DAY);
    if (*stop)
        return BAD_SYNTAX;
    r->t.hour = (int32_t)(us / US_PER_HOUR);
    r->t.minute = (int32_t)(us / US_PER_MIN % 60);
    r->t.second = (int32_t)(us / US_PER_SEC % 60);
    r->t.us = (int32_t)(us % US_PER_SEC);
    *gives |= CLOCK;
    return OK;
}

static enum outcome read_labelled(struct reading *r, char *text, unsigned *gives)
{
    int32_t v;
    const char *end;
    int label = r->label;
    r->label = 0;
    if (read_int(text, &end, &v))
        return BAD_FIELD;
    if (*end && (*end != '.' || !strchr("jst", label)))
        return BAD_SYNTAX;
    switch (label) {
    case 'y':
        r->t.year = v;
        *gives = YEAR;
        return OK;
    case 'm': /* behind month and hour: minutes */
        if ((r->have & (MONTH | HOUR)) != (MONTH | HOUR)) {
            r->t.month = v;
            *gives = MONTH;
            return OK;
        }
        r->t.minute = v;
        *gives = MINUTE;
        return OK;
    case 'n':
        r->t.minute = v;
        *gives = MINUTE;
        return OK;
    case 'd':
        r->t.day = v;
        *gives = DAY;
        return OK;
    case 'h':
        r->t.hour = v;
        *gives = HOUR;
        return OK;
    case 's':
        r->t.second = v;
        *gives = *end ? SECONDS : SECOND;
        return *end ? read_fraction(end, &r->t.us) : OK;
    case 'j':
        return read_julian(r, v, end, gives);
    default: {
        enum outcome o = read_run(r, text, true, gives);
        return o == OK && *gives != CLOCK ? BAD_SYNTAX : o;
    }
    }
}

/* ---- words --------------------------------------------------------------------------------- */

/* Who reads the clock says so: the value is of this moment only. */
static int64_t read_now(const struct type_env *env)
{
    if (env->read_now)
        *env->read_now = true;
    return env->now_us;
}

static int64_t local_now(const struct type_env *env)
{
    int64_t local = env->now_us;
    datetime_instant_to_local(env->zone, read_now(env), &local);
    return local;
}

static enum outcome read_point(struct reading *r, int point, unsigned *gives)
{
    struct datetime t;
    if (r->time_only && point != POINT_NOW && point != POINT_MIDNIGHT)
        return BAD_SYNTAX;
    if (point == POINT_MIDNIGHT) {
        r->t.hour = r->t.minute = r->t.second = r->t.us = 0;
        r->east = 0;
        *gives = CLOCK | ZONE;
        return OK;
    }
    if (point >= POINT_EPOCH) {
        r->point = point;
        *gives = input_rules_refuse_junk(r->env) ? DATE | CLOCK | ZONE : POINT;
        return OK;
    }
    int64_t days = point == POINT_TOMORROW ? 1 : point == POINT_YESTERDAY ? -1 : 0;
    datetime_split(local_now(r->env) + days * US_PER_DAY, &t);
    r->t.year = t.year;
    r->t.month = t.month;
    r->t.day = t.day;
    r->julian = true; /* the year is complete */
    *gives = DATE;
    if (point == POINT_NOW) {
        r->t = t;
        r->east = tz_at(r->env->zone, r->env->now_us).seconds;
        *gives = DATE | CLOCK | ZONE;
    }
    return OK;
}

static void read_month(struct reading *r, int month, unsigned *gives)
{
    *gives = MONTH;
    if ((r->have & MONTH) && !r->text_month && !(r->have & DAY) && r->t.month >= 1 &&
        r->t.month <= 31) { /* "8 January": what was taken for the month was the day */
        r->t.day = r->t.month;
        *gives = DAY;
    }
    r->text_month = true;
    r->t.month = month;
}

static enum outcome read_word(struct reading *r, int i, unsigned *gives)
{
    const char *word = r->f.text[i];
    int value = 0, next = i + 1 < r->f.n ? r->f.kind[i + 1] : -1;
    bool summer;
    if (*word == '+' && !input_rules_accept_new_forms(r->env))
        return BAD_SYNTAX;
    if (find_own_abbrev(r, word, gives))
        return OK;
    if (abbrev_set_find(r->env->abbrev_set, word, strlen(word), &r->east, &summer)) {
        *gives = ZONE | (summer ? SUMMER_ZONE : 0);
        r->zone = r->time_only ? NULL : tz_abbrev_history(word, strlen(word), open_scratch(r));
        return OK;
    }
    switch (datetime_word(word, &value)) {
    case WORD_NOISE:
        return OK;
    case WORD_POINT:
        return read_point(r, value, gives);
    case WORD_MONTH:
        read_month(r, value, gives);
        return r->time_only ? BAD_SYNTAX : OK;
    case WORD_WEEKDAY:
        *gives = WEEKDAY;
        return r->time_only ? BAD_SYNTAX : OK;
    case WORD_SUMMER:
        r->east += 3600;
        *gives = SUMMER | SUMMER_ZONE;
        return OK;
    case WORD_MERIDIEM:
        r->meridiem = value;
        *gives = MERIDIEM;
        return OK;
    case WORD_ERA:
        r->bc = value;
        *gives = ERA;
        return OK;
    case WORD_LABEL:
        if (input_rules_refuse_junk(r->env) && (r->label || value != 'j'))
            return BAD_SYNTAX;
        r->label = value;
        return OK;
    case WORD_CLOCK: /* the T of ISO 8601 */
        if ((!r->time_only && (r->have & DATE) != DATE) ||
            (next != FIELD_NUMBER && next != FIELD_TIME && next != FIELD_DATE))
            return BAD_SYNTAX;
        r->label = 't';
        return OK;
    default:
        *gives = ZONE;
        return find_zone(r, word) ? OK : BAD_SYNTAX;
    }
}

/* ---- fields -------------------------------------------------------------------------------- */

/* 120000-03: a time and its zone in one. */
static enum outcome read_run_and_zone(struct reading *r, char *text, unsigned *gives)
{
    char *sign = strchr(text, '-');
    if ((r->have & CLOCK) == CLOCK || !sign)
        return BAD_SYNTAX;
    enum outcome o = read_offset(r, sign);
    *sign = 0;
    if (o == OK)
        o = read_run(r, text, r->time_only || (r->have & DATE) == DATE, gives);
    *gives |= ZONE;
    return o;
}

static enum outcome read_date_field(struct reading *r, int i, unsigned *gives)
{
    char *text = r->f.text[i];
    int n = r->f.n;
    if (r->label == 'j' && !r->time_only) { /* J2451187-03 */
        const char *end;
        int32_t v;
        r->label = 0;
        if (read_int(text, &end, &v) || v < 0 || v > JULIAN_2000 + DATE_END_DAYS)
            return BAD_FIELD;
        set_julian(r, v);
        *gives = DATE | CLOCK | ZONE;
        return read_offset(r, end);
    }
    bool labelled = r->label != 0;
    bool is_date = r->time_only ? i == 0 && n >= 2 &&
                                      (r->f.kind[n - 1] == FIELD_DATE || r->f.kind[1] == FIELD_TIME)
                                : !labelled && (r->have & (MONTH | DAY)) != (MONTH | DAY);
    if (is_date)
        return read_date(r, text, gives);
    if (labelled && r->label != 't')
        return BAD_SYNTAX;
    r->label = 0;
    if (is_digit(text[0]) || labelled)
        return read_run_and_zone(r, text, gives);
    *gives = ZONE;
    return read_zone_name(r, text);
}

static enum outcome read_number_field(struct reading *r, int i, unsigned *gives)
{
    char *text = r->f.text[i];
    size_t len = strlen(text);
    const char *point = strchr(text, '.');
    if (r->label)
        return read_labelled(r, text, gives);
    bool run = point && point - text > 2;
    if (r->time_only) {
        if (point && i == 0 && r->f.n >= 2 && r->f.kind[r->f.n - 1] == FIELD_DATE)
            return read_date(r, text, gives);
        if (run || (!point && len > 4))
            return read_run(r, text, true, gives);
        return point ? BAD_SYNTAX : read_number(r, text, r->have | DATE, gives);
    }
    if (point && !(r->have & DATE))
        return read_date(r, text, gives);
    if (run || (!point && len >= 6 && (!(r->have & DATE) || !(r->have & CLOCK))))
        return read_run(r, text, (r->have & DATE) == DATE, gives);
    return read_number(r, text, r->have, gives);
}

static enum outcome read_field(struct reading *r, int i, unsigned *gives)
{
    enum outcome o;
    switch ((enum field_kind)r->f.kind[i]) {
    case FIELD_NUMBER:
        return read_number_field(r, i, gives);
    case FIELD_DATE:
        return read_date_field(r, i, gives);
    case FIELD_TIME:
        if (r->label && r->label != 't')
            return BAD_SYNTAX;
        r->label = 0;
        o = read_clock(r, r->f.text[i], gives);
        return o ? o : check_clock(&r->t);
    case FIELD_ZONE:
        *gives = ZONE;
        return read_offset(r, r->f.text[i]);
    default:
        return read_word(r, i, gives);
    }
}

static enum outcome check_year(struct reading *r)
{
    if (r->julian || !(r->have & YEAR))
        return OK;
    if (r->t.year <= 0 && !(r->two_digits && !r->bc && r->t.year == 0))
        return BAD_FIELD;
    if (r->bc)
        r->t.year = 1 - r->t.year;
    else if (r->two_digits)
        r->t.year += r->t.year < 70 ? 2000 : r->t.year < 100 ? 1900 : 0;
    return OK;
}

static enum outcome check_date(struct reading *r)
{
    enum outcome o = check_year(r);
    if (o)
        return o;
    if ((r->have & DAY_OF_YEAR) && r->t.year < 6000000 && r->t.year > -6000000)
        date_to_ymd(date_from_ymd(r->t.year, 1, 1) + r->doy - 1, &r->t.year, &r->t.month,
                    &r->t.day);
    if ((r->have & MONTH) && (r->t.month < 1 || r->t.month > 12))
        return BAD_MONTH_DAY;
    if ((r->have & DAY) && (r->t.day < 1 || r->t.day > 31))
        return BAD_MONTH_DAY;
    if ((r->have & DATE) == DATE && r->t.day > date_days_in_month(r->t.year, r->t.month))
        return BAD_FIELD;
    return OK;
}

static enum outcome check_all(struct reading *r)
{
    enum outcome o = check_date(r);
    if (o)
        return o;
    if (r->meridiem >= 0 && r->t.hour > 12)
        return BAD_FIELD;
    if (r->meridiem == 0 && r->t.hour == 12)
        r->t.hour = 0;
    else if (r->meridiem == 1 && r->t.hour != 12)
        r->t.hour += 12;
    if (r->time_only && check_clock(&r->t))
        return BAD_FIELD;
    unsigned need = r->time_only ? CLOCK : DATE;
    if ((r->have & need) != need)
        return BAD_SYNTAX;
    return (r->have & SUMMER) && (r->zone || !(r->have & ZONE)) ? BAD_SYNTAX : OK;
}

static enum outcome read_text(struct reading *r, const struct type_env *env, const char *text,
                              size_t len, bool time_only)
{
    r->env = env;
    r->have = 0;
    r->t = (struct datetime){0};
    r->two_digits = r->bc = r->text_month = r->julian = r->has_scratch = false;
    r->time_only = time_only;
    r->meridiem = r->point = -1;
    r->label = 0;
    r->east = 0;
    r->zone = NULL;
    if (!datetime_cut(text, len, DATETIME_TEXT_MAX, &r->f) || r->f.n == 0)
        return BAD_SYNTAX;
    for (int i = 0; i < r->f.n; i++) {
        unsigned gives = 0;
        enum outcome o = read_field(r, i, &gives);
        if (o || (gives & r->have))
            return o ? o : BAD_SYNTAX;
        r->have |= gives;
    }
    if (r->label && input_rules_refuse_junk(env))
        return BAD_SYNTAX;
    return r->point >= 0 ? OK : check_all(r);
}

static void end_reading(struct reading *r)
{
    if (r->has_scratch)
        arena_done(&r->scratch);
}

static int report(enum outcome o, const struct reading *r, const char *type, const char *text,
                  size_t len, struct err *err)
{
    int n = (int)len;
    switch (o) {
    case OK:
        return 0;
    case BAD_FIELD:
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW,
                       "date/time field value out of range: \"%.*s\"", n, text);
    case BAD_MONTH_DAY:
        err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "date/time field value out of range: \"%.*s\"", n,
                text);
        return err_hint(err, "Perhaps you need a different \"datestyle\" setting.");
    case BAD_ZONE:
        return err_set(err, ERR_INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
                       "time zone displacement out of range: \"%.*s\"", n, text);
    case UNKNOWN_ZONE:
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "time zone \"%s\" not recognized",
                       r->unknown_zone);
    case BAD_SYNTAX:
        break;
    }
    return err_set(err, ERR_INVALID_DATETIME_FORMAT, "invalid input syntax for type %s: \"%.*s\"",
                   type, n, text);
}

/* ---- the types ----------------------------------------------------------------------------- */

int date_in(const struct type_env *env, const char *text, size_t len, int32_t *out, struct err *err)
{
    struct reading r;
    enum outcome o = read_text(&r, env, text, len, false);
    end_reading(&r);
    if (o)
        return report(o, &r, "date", text, len, err);
    if (r.point >= 0) {
        *out = r.point == POINT_INFINITY         ? DATE_INFINITY
               : r.point == POINT_MINUS_INFINITY ? DATE_MINUS_INFINITY
                                                 : DATE_UNIX_EPOCH;
        return 0;
    }
    bool near = r.t.year >= -4713 && r.t.year <= 5874897;
    int32_t days = near ? date_from_ymd(r.t.year, r.t.month, r.t.day) : 0;
    if (!near || !date_in_range(days))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "date out of range: \"%.*s\"",
                       err_shown(len), text);
    *out = days;
    return 0;
}

static int64_t time_of(const struct datetime *t)
{
    return t->hour * US_PER_HOUR + t->minute * US_PER_MIN + t->second * US_PER_SEC + t->us;
}

/* The offset of a zone with summer time is that of a date, which must be there, and whole. */
static enum outcome check_time_zone(const struct reading *r)
{
    int64_t now = r->env->now_us, later = now + 182 * US_PER_DAY;
    if (r->have & DATE)
        return (r->have & DATE) == DATE ? OK : BAD_SYNTAX;
    return r->zone && tz_at(r->zone, now).seconds != tz_at(r->zone, later).seconds ? BAD_SYNTAX
                                                                                   : OK;
}

int time_in(const struct type_env *env, const char *text, size_t len, int32_t typmod, int64_t *out,
            struct err *err)
{
    struct reading r;
    enum outcome o = read_text(&r, env, text, len, true);
    if (o == OK)
        o = check_time_zone(&r);
    end_reading(&r);
    if (o)
        return report(o, &r, "time", text, len, err);
    *out = datetime_round(time_of(&r.t), typmod);
    return 0;
}

static enum outcome time_offset(struct reading *r)
{
    const struct tz *zone = r->have & ZONE ? r->zone : r->env->zone;
    bool dated = (r->have & DATE) == DATE;
    int64_t local;
    if (check_time_zone(r))
        return BAD_SYNTAX;
    if ((r->have & ZONE) && !zone)
        return OK;
    if (dated && !datetime_join(&r->t, &local))
        return BAD_SYNTAX;
    if (!dated) {
        local = local_now(r->env);
        local += time_of(&r->t) - ((local % US_PER_DAY) + US_PER_DAY) % US_PER_DAY;
    }
    r->east = tz_at_local(zone, local).seconds;
    return OK;
}

int timetz_in(const struct type_env *env, const char *text, size_t len, int32_t typmod,
              struct timetz *out, struct err *err)
{
    struct reading r;
    enum outcome o = read_text(&r, env, text, len, true);
    if (o == OK)
        o = time_offset(&r);
    end_reading(&r);
    if (o)
        return report(o, &r, "time with time zone", text, len, err);
    *out = (struct timetz){.us = datetime_round(time_of(&r.t), typmod), .zone = -r.east};
    return 0;
}

/* Local time to what the type holds; false: beyond the calendar, as the instant counts. */
static bool make_point(const struct reading *r, bool with_zone, int64_t *us)
{
    if (r->t.year < -4714 || r->t.year > 294277)
        return false;
    int128 v = (int128)date_from_ymd(r->t.year, r->t.month, r->t.day) * US_PER_DAY + time_of(&r->t);
    if (with_zone) {
        const struct tz *zone = r->have & ZONE ? r->zone : r->env->zone;
        int32_t east = r->have & ZONE && !zone ? r->east : 0;
        if (v > INT64_MAX || v < INT64_MIN)
            return false;
        if (!(r->have & ZONE) || zone)
            east = tz_at_local(zone, (int64_t)v).seconds;
        v -= (int128)east * US_PER_SEC;
    }
    *us = (int64_t)v;
    return v >= DATETIME_MIN_US && v < DATETIME_END_US;
}

int timestamp_in(const struct type_env *env, const char *text, size_t len, int32_t typmod,
                 bool with_zone, int64_t *out, struct err *err)
{
    struct reading r;
    int64_t us = 0;
    enum outcome o = read_text(&r, env, text, len, false);
    bool fits = o == OK && (r.point >= 0 || make_point(&r, with_zone, &us));
    end_reading(&r);
    if (o)
        return report(o, &r, with_zone ? "timestamp with time zone" : "timestamp", text, len, err);
    if (!fits)
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range: \"%.*s\"",
                       err_shown(len), text);
    if (r.point >= 0)
        us = r.point == POINT_INFINITY         ? DATETIME_INFINITY
             : r.point == POINT_MINUS_INFINITY ? DATETIME_MINUS_INFINITY
                                               : DATETIME_UNIX_EPOCH_US;
    *out = datetime_round(us, typmod);
    return 0;
}
