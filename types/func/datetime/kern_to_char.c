/* Template patterns of dates, and to_char of dates and intervals by them. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "types/func/datetime/date_format.h"
#include "types/func/datetime/period_cache.h"
#include "types/func/kern.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/powers_of_ten.h"
#include "types/type/scalar/locale_use.h"
#include "types/type/scalar/text.h"

/* Longest first where one begins like another. `cased`: the case of the pattern is the case of the
 * result. */
static const struct {
    const char *text;
    enum token token;
    uint8_t digits; /* how many a reader takes when the next pattern follows at once */
    bool cased;
} patterns[] = {
    {"A.D.", T_AD_DOTS, 0, true}, {"B.C.", T_AD_DOTS, 0, true}, {"A.M.", T_AM_DOTS, 0, true},
    {"P.M.", T_AM_DOTS, 0, true}, {"AD", T_AD, 0, true},        {"BC", T_AD, 0, true},
    {"AM", T_AM, 0, true},        {"PM", T_AM, 0, true},        {"CC", T_CC, 2, false},
    {"DAY", T_DAY, 0, true},      {"DDD", T_DDD, 3, false},     {"DD", T_DD, 2, false},
    {"DY", T_DY, 0, true},        {"D", T_D, 1, false},         {"FF1", T_FF, 1, false},
    {"FF2", T_FF, 2, false},      {"FF3", T_FF, 3, false},      {"FF4", T_FF, 4, false},
    {"FF5", T_FF, 5, false},      {"FF6", T_FF, 6, false},      {"FX", T_FX, 0, false},
    {"HH24", T_HH24, 2, false},   {"HH12", T_HH12, 2, false},   {"HH", T_HH12, 2, false},
    {"IDDD", T_IDDD, 3, false},   {"ID", T_ID, 1, false},       {"IW", T_IW, 2, false},
    {"IYYY", T_IYYY, 4, false},   {"IYY", T_IYY, 3, false},     {"IY", T_IY, 2, false},
    {"I", T_I, 1, false},         {"J", T_J, 0, false},         {"MI", T_MI, 2, false},
    {"MM", T_MM, 2, false},       {"MONTH", T_MONTH, 0, true},  {"MON", T_MON, 0, true},
    {"MS", T_MS, 3, false},       {"OF", T_OF, 0, false},       {"Q", T_Q, 1, false},
    {"RM", T_RM, 0, true},        {"SSSSS", T_SSSS, 5, false},  {"SSSS", T_SSSS, 5, false},
    {"SS", T_SS, 2, false},       {"TZH", T_TZH, 0, false},     {"TZM", T_TZM, 2, false},
    {"TZ", T_TZ, 0, true},        {"US", T_US, 6, false},       {"WW", T_WW, 2, false},
    {"W", T_W, 1, false},         {"Y,YYY", T_Y_YYY, 0, false}, {"YYYY", T_YYYY, 4, false},
    {"YYY", T_YYY, 3, false},     {"YY", T_YY, 2, false},       {"Y", T_Y, 1, false},
};

const char *const date_months[12] = {"January",   "February", "March",    "April",
                                     "May",       "June",     "July",     "August",
                                     "September", "October",  "November", "December"};
const char *const date_days[7] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                  "Thursday", "Friday", "Saturday"};
const char *const date_romans[12] = {"I",   "II",   "III", "IV", "V",  "VI",
                                     "VII", "VIII", "IX",  "X",  "XI", "XII"};

static char to_upper(char c)
{
    return c >= 'a' && c <= 'z' ? (char)(c - 32) : c;
}
static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}
static bool is_alpha(char c)
{
    return (c | 32) >= 'a' && (c | 32) <= 'z';
}

static bool matches(const char *p, size_t left, const char *word)
{
    size_t n = strlen(word);
    if (left < n)
        return false;
    for (size_t i = 0; i < n; i++)
        if (to_upper(p[i]) != word[i])
            return false;
    return true;
}

/* Names come in three cases only; anything else is no pattern. */
static bool name_case(const char *p, size_t n, char *letter_case)
{
    size_t lower = 0, letters = 0;
    for (size_t i = 0; i < n; i++) {
        lower += is_lower(p[i]);
        letters += is_alpha(p[i]);
    }
    *letter_case = lower == 0 ? 'u' : lower == letters ? 'l' : 'c';
    return lower == 0 || lower == letters || (lower == letters - 1 && !is_lower(p[0]));
}

/* The piece at *p; false at the end, and when the statement is over. */
bool date_format_next(const uint8_t **at, const uint8_t *end, struct piece *out)
{
    const char *p = (const char *)*at;
    size_t left = (size_t)(end - *at);
    *out = (struct piece){0};
    if (left == 0 || compute_over(5))
        return false;
    bool translated = left >= 2 && (memcmp(p, "TM", 2) == 0 || memcmp(p, "tm", 2) == 0);
    out->fill = left >= 2 && (memcmp(p, "FM", 2) == 0 || memcmp(p, "fm", 2) == 0);
    if (out->fill || translated) {
        p += 2;
        left -= 2;
    }
    char first = left && is_alpha(*p) ? to_upper(*p) : 0;
    for (size_t i = 0; first && i < sizeof patterns / sizeof *patterns; i++) {
        if (patterns[i].text[0] != first || !matches(p, left, patterns[i].text))
            continue;
        size_t n = strlen(patterns[i].text);
        if (!name_case(p, n, &out->letter_case) || (!patterns[i].cased && out->letter_case == 'c'))
            continue;
        out->token = patterns[i].token;
        out->is_translated = translated;
        out->fill |= translated && patterns[i].digits == 0; /* names in the one language there is */
        out->text = (const uint8_t *)p;
        out->len = (uint32_t)n;
        out->digits = patterns[i].digits;
        p += n;
        left -= n;
        if (left >= 2 && (memcmp(p, "TH", 2) == 0 || memcmp(p, "th", 2) == 0)) {
            out->ordinal = *p;
            p += 2;
        }
        *at = (const uint8_t *)p;
        return true;
    }
    if (left == 0) { /* a lone FM */
        *at = end;
        out->text = end;
        return true;
    }
    if (*p == '"') { /* quoted text */
        const char *q = ++p;
        while (q < (const char *)end && *q != '"' && !compute_over(0))
            q += *q == '\\' && q + 1 < (const char *)end ? 2 : 1;
        out->text = (const uint8_t *)p;
        out->len = (uint32_t)(q - p);
        out->quoted = true;
        *at = (const uint8_t *)(q < (const char *)end ? q + 1 : q);
        return true;
    }
    if (*p == '\\' && left > 1 && p[1] == '"')
        p++;
    out->text = (const uint8_t *)p;
    out->len = text_char_len((const uint8_t *)p, end);
    *at = (const uint8_t *)p + out->len;
    return true;
}

/* ---- writing ---- */

struct moment {
    struct datetime t;
    int64_t hours; /* of an interval: beyond a day */
    bool interval;
    bool has_zone;
    struct tz_offset zone;
};

static void put_cased(struct buf *out, const char *text, char letter_case, int pad)
{
    int n = 0;
    for (; text[n]; n++) {
        char c = text[n];
        bool upper = letter_case == 'u' || (letter_case == 'c' && n == 0);
        buf_put_u8(out, (uint8_t)(upper ? to_upper(c) : c >= 'A' && c <= 'Z' ? c + 32 : c));
    }
    for (; n < pad; n++)
        buf_put_u8(out, ' ');
}

static bool is_fraction(const struct piece *p)
{
    return p->token == T_MS || p->token == T_US || p->token == T_FF;
}

static void put_number(struct buf *out, const struct piece *p, int64_t v, int width)
{
    size_t start = out->len;
    uint64_t magnitude = v < 0 ? -(uint64_t)v : (uint64_t)v;
    if (v < 0)
        buf_put_u8(out, '-');
    if (v < 0 && (is_fraction(p) || p->token == T_DD || p->token == T_DDD || p->token == T_WW))
        width--; /* The width of these fields includes the sign. */
    int count = (p->fill && !is_fraction(p)) || width < 1 ? 1 : width;
    while (magnitude >= pow10_u64[count])
        count++;
    for (uint8_t *digits = buf_extend(out, (size_t)count); count--; magnitude /= 10)
        digits[count] = (uint8_t)('0' + magnitude % 10);
    if (!p->ordinal || out->len == start)
        return;
    char last = (char)out->data[out->len - 1];
    bool teen = out->len - start > 1 && out->data[out->len - 2] == '1';
    const char *suffix = teen          ? "TH"
                         : last == '1' ? "ST"
                         : last == '2' ? "ND"
                         : last == '3' ? "RD"
                                       : "TH";
    put_cased(out, suffix, p->ordinal == 'T' ? 'u' : 'l', 0);
}

static void put_offset(struct buf *out, const struct piece *p, int32_t seconds)
{
    int32_t mag = abs(seconds);
    char sign = seconds < 0 ? '-' : '+';
    if (p->token == T_TZM)
        buf_printf(out, "%02d", mag / 60 % 60);
    else
        buf_printf(out, "%c%02d", sign, mag / 3600);
    if (p->token == T_OF && mag / 60 % 60)
        buf_printf(out, ":%02d", mag / 60 % 60);
}

/* The negative months of an interval count back from XII. Whole years are XII, or I if negative. */
static const char *roman_month(const struct moment *m)
{
    if (m->t.month == 0)
        return date_romans[m->t.year >= 0 ? 11 : 0];
    return date_romans[m->t.month < 0 ? 12 + m->t.month : m->t.month - 1];
}

/* Patterns with names, eras and zones. False: not one of them. */
static int put_word(struct buf *out, const struct piece *p, const struct moment *m, bool *done,
                    struct err *err)
{
    int pad = p->fill ? 0 : 9;
    int32_t dow =
        m->interval ? 0 : date_day_of_week(date_from_ymd(m->t.year, m->t.month, m->t.day));
    char text[8];
    *done = true;
    switch (p->token) {
    case T_AM:
        put_cased(out, m->hours % 24 >= 12 ? "PM" : "AM", p->letter_case, 0);
        return 0;
    case T_AM_DOTS:
        put_cased(out, m->hours % 24 >= 12 ? "P.M." : "A.M.", p->letter_case, 0);
        return 0;
    case T_RM:
        if (m->t.month || m->t.year)
            put_cased(out, roman_month(m), p->letter_case, p->fill ? 0 : 4);
        return 0;
    case T_AD:
    case T_AD_DOTS:
    case T_DAY:
    case T_DY:
    case T_D:
    case T_ID:
    case T_MONTH:
    case T_MON:
    case T_TZ:
    case T_TZH:
    case T_TZM:
    case T_OF:
        if (!m->interval)
            break;
        err_set(err, ERR_INVALID_DATETIME_FORMAT,
                "invalid format specification for an interval value");
        return err_hint(err, "Intervals are not tied to specific calendar dates.");
    default:
        *done = false;
        return 0;
    }
    switch (p->token) {
    case T_AD:
        put_cased(out, m->t.year <= 0 ? "BC" : "AD", p->letter_case, 0);
        break;
    case T_AD_DOTS:
        put_cased(out, m->t.year <= 0 ? "B.C." : "A.D.", p->letter_case, 0);
        break;
    case T_DAY:
        put_cased(out, date_days[dow], p->letter_case, pad);
        break;
    case T_MONTH:
        put_cased(out, date_months[m->t.month - 1], p->letter_case, pad);
        break;
    case T_DY:
    case T_MON:
        memcpy(text, p->token == T_DY ? date_days[dow] : date_months[m->t.month - 1], 3);
        text[3] = 0;
        put_cased(out, text, p->letter_case, 0);
        break;
    case T_TZ:
        if (m->has_zone)
            put_cased(out, m->zone.abbrev, p->letter_case == 'l' ? 'l' : 'u', 0);
        break;
    case T_D:
    case T_ID:
        put_number(out, p, p->token == T_D ? dow + 1 : dow ? dow : 7, 1);
        break;
    default:
        put_offset(out, p, m->has_zone ? m->zone.seconds : 0);
        break;
    }
    return 0;
}

static void put_year(struct buf *out, const struct piece *p, const struct moment *m)
{
    int32_t year = m->t.year, iso_week;
    if (p->token >= T_IYYY && p->token <= T_I && !m->interval)
        date_iso_week(date_from_ymd(m->t.year, m->t.month, m->t.day), &year, &iso_week);
    if (!m->interval && year <= 0)
        year = 1 - year;
    switch (p->token) {
    case T_Y_YYY:
        buf_printf(out, "%d,%03d", year / 1000, year % 1000);
        return;
    case T_YYYY:
    case T_IYYY:
        put_number(out, p, year, 4);
        return;
    case T_YYY:
    case T_IYY:
        put_number(out, p, year % 1000, 3 + (year < 0 && year % 1000 == 0));
        return;
    case T_YY:
    case T_IY:
        put_number(out, p, year % 100, 2 + (year < 0 && year % 100 == 0));
        return;
    default:
        put_number(out, p, year % 10, 1);
        return;
    }
}

static void put_fraction(struct buf *out, const struct piece *p, int32_t us)
{
    static const int32_t unit[] = {1000000, 100000, 10000, 1000, 100, 10, 1};
    put_number(out, p, us / unit[p->digits], p->digits);
}

static void put_calendar(struct buf *out, const struct piece *p, const struct moment *m)
{
    const struct datetime *t = &m->t;
    int32_t date = m->interval ? 0 : date_from_ymd(t->year, t->month, t->day), iso_year = 0,
            week = 0;
    int32_t dow = m->interval ? 0 : date_day_of_week(date);
    int32_t doy = m->interval ? (int32_t)(t->year * INT64_C(360) + t->month * 30 + t->day)
                              : date - date_from_ymd(t->year, 1, 1) + 1;
    if (!m->interval)
        date_iso_week(date, &iso_year, &week);
    switch (p->token) {
    case T_CC: {
        int32_t y = t->year, cc = m->interval ? y / 100 : y > 0 ? (y - 1) / 100 + 1 : y / 100 - 1;
        if (cc <= 99 && cc >= -99)
            put_number(out, p, cc, 2);
        else
            put_number(out, p, cc, 1);
        return;
    }
    case T_DDD:
        put_number(out, p, doy, 3);
        return;
    case T_IDDD:
        put_number(out, p, (week - 1) * 7 + (dow ? dow : 7), 3);
        return;
    case T_IW:
        put_number(out, p, week, 2);
        return;
    case T_WW:
        put_number(out, p, (doy - 1) / 7 + 1, 2);
        return;
    case T_W:
        put_number(out, p, (t->day - 1) / 7 + 1, 1);
        return;
    case T_J:
        if (t->year < 5874898 && t->year > -5874898)
            date = date_from_ymd(t->year, t->month, t->day);
        put_number(out, p, date + (int64_t)JULIAN_2000, 0);
        return;
    case T_Q:
        if (t->month)
            put_number(out, p, (t->month - 1) / 3 + 1, 1);
        return;
    default:
        put_year(out, p, m);
        return;
    }
}

static int put_piece(struct buf *out, const struct piece *p, const struct moment *m,
                     struct err *err)
{
    int64_t h = m->hours;
    switch (p->token) {
    case T_NONE:
        for (uint32_t i = 0; i < p->len; i++) {
            if (p->quoted && p->text[i] == '\\' && i + 1 < p->len)
                i++;
            buf_put_u8(out, p->text[i]);
        }
        return 0;
    case T_FX:
        return 0;
    case T_YYYY:
    case T_YY:
        put_year(out, p, m);
        return 0;
    case T_MM:
        put_number(out, p, m->t.month, 2);
        return 0;
    case T_DD:
        put_number(out, p, m->t.day, 2);
        return 0;
    case T_HH24:
        put_number(out, p, h, 2);
        return 0;
    case T_HH12:
        put_number(out, p, h % 12 == 0 ? 12 : h % 12, 2 + (h < 0 && h % 12 == 0));
        return 0;
    case T_MI:
        put_number(out, p, m->t.minute, 2);
        return 0;
    case T_SS:
        put_number(out, p, m->t.second, 2);
        return 0;
    case T_MS:
        put_number(out, p, m->t.us / 1000, 3);
        return 0;
    case T_US:
        put_number(out, p, m->t.us, 6);
        return 0;
    case T_FF:
        put_fraction(out, p, m->t.us);
        return 0;
    case T_SSSS:
        put_number(out, p, h * 3600 + m->t.minute * 60 + m->t.second, 1);
        return 0;
    default:
        break;
    }
    bool done;
    int rc = put_word(out, p, m, &done, err);
    if (!rc && !done)
        put_calendar(out, p, m);
    return rc;
}

void date_format_parse(struct parsed_format *format, const struct bytes_view *text)
{
    if (format->text == text || (format->text && view_equal(format->text, text)))
        return;
    format->text = text;
    format->rest = view_data(text);
    format->end = format->rest + text->len;
    format->count = 0;
    while (OPTIMIZATION(datetime_argument_reuse) && format->count < PARSED_PIECES_MAX &&
           date_format_next(&format->rest, format->end, &format->pieces[format->count]))
        format->count++;
}

int date_format_check_locale(const struct type_env *env, const struct bytes_view *text,
                             struct err *err)
{
    const uint8_t *at = view_data(text), *end = at + text->len;
    struct piece p;
    while ((env->missing_formats & LOCALE_DATE_NAMES) && date_format_next(&at, end, &p))
        if (p.is_translated &&
            (p.token == T_MONTH || p.token == T_MON || p.token == T_DAY || p.token == T_DY))
            return locale_use_check(env, LOCALE_DATE_NAMES, err);
    return 0;
}

static int write_moment(const struct parsed_format *format, const struct moment *m, struct buf *out,
                        struct err *err)
{
    struct piece p;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < format->count; i++)
        rc = put_piece(out, &format->pieces[i], m, err);
    for (const uint8_t *at = format->rest;
         !rc && at < format->end && date_format_next(&at, format->end, &p);)
        rc = put_piece(out, &p, m, err);
    return rc ? rc : compute_check(1 + format->text->len / 64, err);
}

/* Null: nothing to show (an infinite time, an empty template). */
static bool read_moment(const struct func_call *call, uint32_t row, uint32_t type, struct moment *m)
{
    *m = (struct moment){0};
    if (arg_bytes(call, 1, row)->len == 0)
        return false;
    if (type == TYPE_INTERVAL) {
        struct interval iv = interval_load(arg_bytes(call, 0, row));
        m->interval = true;
        m->t = (struct datetime){.year = iv.months / 12, .month = iv.months % 12, .day = iv.days};
        m->hours = iv.us / US_PER_HOUR;
        m->t.minute = (int32_t)(iv.us / US_PER_MIN % 60);
        m->t.second = (int32_t)(iv.us / US_PER_SEC % 60);
        m->t.us = (int32_t)(iv.us % US_PER_SEC);
        return !interval_infinite_sign(&iv);
    }
    int64_t us = arg_i64(call, 0, row);
    if (!datetime_finite(us))
        return false;
    if (type == TYPE_TIMESTAMPTZ) {
        m->has_zone = true;
        m->zone = tz_at(call->env->zone, us);
        datetime_instant_to_local(call->env->zone, us, &us);
    }
    datetime_split(us, &m->t);
    m->hours = m->t.hour;
    return true;
}

/* Returns the cache's entry for the row's time, or NULL if that is infinite. */
static struct period_text *find_period(struct period_cache *cache, const struct func_call *call,
                                       uint32_t row, uint32_t type)
{
    int64_t us = arg_i64(call, 0, row);
    if (!datetime_finite(us))
        return NULL;
    if (type == TYPE_TIMESTAMPTZ)
        datetime_instant_to_local(call->env->zone, us, &us);
    return period_cache_find(cache, us);
}

static int to_char_rows(struct func_call *call, uint32_t type, struct err *err)
{
    struct buf text = compute_buf();
    struct parsed_format format = {0};
    struct period_cache *cache = type == TYPE_INTERVAL ? NULL : period_cache_open(call);
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        struct period_text *known = cache ? find_period(cache, call, row, type) : NULL;
        if (known && known->len) {
            out_bytes(call, row, known->bytes, known->len);
            continue;
        }

        struct moment m;
        if (!read_moment(call, row, type, &m)) {
            out_null(call, row);
            continue;
        }
        buf_reset(&text);
        date_format_parse(&format, arg_bytes(call, 1, row));
        rc = date_format_check_locale(call->env, format.text, err);
        if (!rc)
            rc = write_moment(&format, &m, &text, err);
        if (rc) {
            call->failed = i;
            break;
        }

        out_bytes(call, row, text.data, text.len);
        if (known && text.len && text.len <= sizeof known->bytes) {
            known->len = (uint8_t)text.len;
            memcpy(known->bytes, text.data, text.len);
        }
    }
    buf_done(&text);
    return rc;
}

KERNEL(timestamp_to_char)
{
    return to_char_rows(call, TYPE_TIMESTAMP, err);
}
KERNEL(timestamptz_to_char)
{
    return to_char_rows(call, TYPE_TIMESTAMPTZ, err);
}
KERNEL(interval_to_char)
{
    return to_char_rows(call, TYPE_INTERVAL, err);
}
