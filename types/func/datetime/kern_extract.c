/* extract, date_part, date_trunc, date_bin, AT TIME ZONE: functions that are told a field or a zone
 * by name. */
#include <math.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/utf8.h"
#include "types/func/kern.h"
#include "types/func/zone.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"

enum field {
    F_NONE,
    F_MICROSECONDS,
    F_MILLISECONDS,
    F_SECOND,
    F_MINUTE,
    F_HOUR,
    F_DAY,
    F_WEEK,
    F_MONTH,
    F_QUARTER,
    F_YEAR,
    F_DECADE,
    F_CENTURY,
    F_MILLENNIUM,
    F_ISOYEAR,
    F_DOW,
    F_ISODOW,
    F_DOY,
    F_EPOCH,
    F_JULIAN,
    F_TIMEZONE,
    F_TIMEZONE_HOUR,
    F_TIMEZONE_MINUTE
};

static const struct {
    const char *name;
    enum field field;
} field_names[] = {
    {"microseconds", F_MICROSECONDS},
    {"microsecond", F_MICROSECONDS},
    {"us", F_MICROSECONDS},
    {"usec", F_MICROSECONDS},
    {"usecs", F_MICROSECONDS},
    {"milliseconds", F_MILLISECONDS},
    {"millisecond", F_MILLISECONDS},
    {"ms", F_MILLISECONDS},
    {"msec", F_MILLISECONDS},
    {"msecs", F_MILLISECONDS},
    {"second", F_SECOND},
    {"seconds", F_SECOND},
    {"sec", F_SECOND},
    {"secs", F_SECOND},
    {"s", F_SECOND},
    {"minute", F_MINUTE},
    {"minutes", F_MINUTE},
    {"min", F_MINUTE},
    {"mins", F_MINUTE},
    {"m", F_MINUTE},
    {"hour", F_HOUR},
    {"hours", F_HOUR},
    {"hr", F_HOUR},
    {"hrs", F_HOUR},
    {"h", F_HOUR},
    {"day", F_DAY},
    {"days", F_DAY},
    {"d", F_DAY},
    {"week", F_WEEK},
    {"weeks", F_WEEK},
    {"w", F_WEEK},
    {"month", F_MONTH},
    {"months", F_MONTH},
    {"mon", F_MONTH},
    {"mons", F_MONTH},
    {"quarter", F_QUARTER},
    {"qtr", F_QUARTER},
    {"year", F_YEAR},
    {"years", F_YEAR},
    {"yr", F_YEAR},
    {"yrs", F_YEAR},
    {"y", F_YEAR},
    {"decade", F_DECADE},
    {"decades", F_DECADE},
    {"dec", F_DECADE},
    {"decs", F_DECADE},
    {"century", F_CENTURY},
    {"centuries", F_CENTURY},
    {"cent", F_CENTURY},
    {"c", F_CENTURY},
    {"millennium", F_MILLENNIUM},
    {"millennia", F_MILLENNIUM},
    {"mil", F_MILLENNIUM},
    {"mils", F_MILLENNIUM},
    {"isoyear", F_ISOYEAR},
    {"dow", F_DOW},
    {"isodow", F_ISODOW},
    {"doy", F_DOY},
    {"epoch", F_EPOCH},
    {"julian", F_JULIAN},
    {"j", F_JULIAN},
    {"jd", F_JULIAN},
    {"timezone", F_TIMEZONE},
    {"timezone_h", F_TIMEZONE_HOUR},
    {"timezone_hour", F_TIMEZONE_HOUR},
    {"timezone_m", F_TIMEZONE_MINUTE},
    {"timezone_minute", F_TIMEZONE_MINUTE},
};

static enum field field_of(const struct bytes_view *v)
{
    int first = v->len ? *view_data(v) | 32 : 0;
    for (size_t i = 0; i < sizeof field_names / sizeof *field_names; i++)
        if (*field_names[i].name == first && strlen(field_names[i].name) == v->len &&
            strncasecmp(field_names[i].name, (const char *)view_data(v), v->len) == 0)
            return field_names[i].field;
    return F_NONE;
}

static int bad_unit(const struct bytes_view *unit, enum field f, const char *type, struct err *err)
{
    int n = (int)utf8_cut(view_data(unit), unit->len, 63);
    char lower[64];
    for (int i = 0; i < n; i++) {
        char c = (char)view_data(unit)[i];
        lower[i] = c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
    }
    if (f == F_NONE)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unit \"%.*s\" not recognized for type %s",
                       n, lower, type);
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "unit \"%.*s\" not supported for type %s", n,
                   lower, type);
}

/* A field's value: an integer scaled by 10^-scale; `infinite` +-1, or null (2) where PostgreSQL
 * gives null. */
struct value {
    int128 v;
    int32_t scale;
    int infinite;
};

static int32_t century_of(int32_t year, int32_t span)
{
    return year > 0 ? (year + span - 1) / span : -((span - 1 - (year - 1)) / span);
}

/* Fields that are the same for dates and timestamps. False: not one of them. */
static bool calendar_field(enum field f, const struct datetime *t, struct value *out)
{
    int32_t days = date_from_ymd(t->year, t->month, t->day), iso_year, iso_week;
    switch (f) {
    case F_DAY:
        out->v = t->day;
        return true;
    case F_MONTH:
        out->v = t->month;
        return true;
    case F_QUARTER:
        out->v = (t->month - 1) / 3 + 1;
        return true;
    case F_YEAR:
        out->v = t->year > 0 ? t->year : t->year - 1;
        return true;
    case F_DECADE:
        out->v = datetime_floor_div(t->year, 10);
        return true;
    case F_CENTURY:
        out->v = century_of(t->year, 100);
        return true;
    case F_MILLENNIUM:
        out->v = century_of(t->year, 1000);
        return true;
    case F_DOW:
        out->v = date_day_of_week(days);
        return true;
    case F_ISODOW:
        out->v = date_day_of_week(days) ? date_day_of_week(days) : 7;
        return true;
    case F_DOY:
        out->v = days - date_from_ymd(t->year, 1, 1) + 1;
        return true;
    case F_WEEK:
    case F_ISOYEAR:
        date_iso_week(days, &iso_year, &iso_week);
        out->v = f == F_WEEK ? iso_week : iso_year > 0 ? iso_year : iso_year - 1;
        return true;
    default:
        return false;
    }
}

static bool clock_field(enum field f, const struct datetime *t, struct value *out)
{
    switch (f) {
    case F_MICROSECONDS:
        out->v = t->second * US_PER_SEC + t->us;
        return true;
    case F_MILLISECONDS:
        out->v = t->second * US_PER_SEC + t->us;
        out->scale = 3;
        return true;
    case F_SECOND:
        out->v = t->second * US_PER_SEC + t->us;
        out->scale = 6;
        return true;
    case F_MINUTE:
        out->v = t->minute;
        return true;
    case F_HOUR:
        out->v = t->hour;
        return true;
    default:
        return false;
    }
}

/* Of an infinite point: growing fields are infinite, cyclic ones null. */
static bool infinite_field(enum field f, bool negative, struct value *out)
{
    switch (f) {
    case F_YEAR:
    case F_DECADE:
    case F_CENTURY:
    case F_MILLENNIUM:
    case F_ISOYEAR:
    case F_EPOCH:
    case F_JULIAN:
        out->infinite = negative ? -1 : 1;
        return true;
    case F_NONE:
        return false;
    default:
        out->infinite = 2;
        return true;
    }
}

static bool timestamp_field(enum field f, int64_t us, bool instant, const struct tz *zone,
                            struct value *out)
{
    if (!datetime_finite(us))
        return infinite_field(f, us < 0, out);
    int64_t local = us;
    int32_t offset = 0;
    if (instant) {
        offset = tz_at(zone, us).seconds;
        datetime_instant_to_local(zone, us, &local);
    }
    struct datetime t;
    datetime_split(local, &t);
    if (calendar_field(f, &t, out) || clock_field(f, &t, out))
        return true;
    switch (f) {
    case F_EPOCH:
        out->v = (int128)us - DATETIME_UNIX_EPOCH_US;
        out->scale = 6;
        return true;
    case F_JULIAN: {
        int64_t days = datetime_floor_div(local, US_PER_DAY);
        /* days and the fraction of one, as PostgreSQL's numeric division shows it */
        out->v = (int128)(days + JULIAN_2000) * US_PER_DAY + (local - days * US_PER_DAY);
        out->scale = -1;
        return true;
    }
    case F_TIMEZONE:
        out->v = offset;
        return instant;
    case F_TIMEZONE_HOUR:
        out->v = offset / 3600;
        return instant;
    case F_TIMEZONE_MINUTE:
        out->v = offset / 60 % 60;
        return instant;
    default:
        return false;
    }
}

static bool date_field(enum field f, int32_t days, struct value *out)
{
    if (!date_finite(days))
        return infinite_field(f, days < 0, out) && (f == F_EPOCH || f == F_JULIAN || f >= F_DAY) &&
               f < F_TIMEZONE;
    struct datetime t = {0};
    date_to_ymd(days, &t.year, &t.month, &t.day);
    if (calendar_field(f, &t, out))
        return true;
    out->v = f == F_EPOCH ? ((int128)days - DATE_UNIX_EPOCH) * 86400 : (int128)days + JULIAN_2000;
    return f == F_EPOCH || f == F_JULIAN;
}

static bool time_field(enum field f, int64_t us, struct value *out)
{
    struct datetime t = {.hour = (int32_t)(us / US_PER_HOUR),
                         .minute = (int32_t)(us / US_PER_MIN % 60),
                         .second = (int32_t)(us / US_PER_SEC % 60),
                         .us = (int32_t)(us % US_PER_SEC)};
    if (clock_field(f, &t, out))
        return true;
    out->v = us;
    out->scale = 6;
    return f == F_EPOCH;
}

static bool timetz_field(enum field f, const struct timetz *t, struct value *out)
{
    switch (f) {
    case F_TIMEZONE:
        out->v = -t->zone;
        return true;
    case F_TIMEZONE_HOUR:
        out->v = -t->zone / 3600;
        return true;
    case F_TIMEZONE_MINUTE:
        out->v = -t->zone / 60 % 60;
        return true;
    case F_EPOCH:
        out->v = t->us + t->zone * US_PER_SEC;
        out->scale = 6;
        return true;
    default:
        return time_field(f, t->us, out) && f != F_EPOCH;
    }
}

static bool interval_field(enum field f, const struct interval *iv, struct value *out)
{
    if (interval_infinite_sign(iv))
        return infinite_field(f == F_HOUR || f == F_DAY ? F_YEAR : f, iv->us < 0, out) &&
               (f <= F_MILLENNIUM || f == F_EPOCH);
    int64_t us = iv->us;
    int32_t years = iv->months / 12;
    struct datetime t = {.minute = (int32_t)(us / US_PER_MIN % 60),
                         .second = (int32_t)(us / US_PER_SEC % 60),
                         .us = (int32_t)(us % US_PER_SEC)};
    if (f == F_HOUR) {
        out->v = us / US_PER_HOUR;
        return true;
    }
    if (clock_field(f, &t, out))
        return true;
    switch (f) {
    case F_DAY:
        out->v = iv->days;
        return true;
    case F_WEEK:
        out->v = iv->days / 7;
        return true;
    case F_MONTH:
        out->v = iv->months % 12;
        return true;
    case F_QUARTER:
        out->v = iv->months >= 0 ? iv->months % 12 / 3 + 1 : iv->months % 12 / 3 - 1;
        return true;
    case F_YEAR:
        out->v = years;
        return true;
    case F_DECADE:
        out->v = years / 10;
        return true;
    case F_CENTURY:
        out->v = years / 100;
        return true;
    case F_MILLENNIUM:
        out->v = years / 1000;
        return true;
    case F_EPOCH:
        /* a year has 365.25 days here, a month 30 */
        out->v = ((int128)years * 36525 * 864 + (int128)(iv->months % 12) * 30 * 86400 +
                  (int128)iv->days * 86400) *
                     US_PER_SEC +
                 us;
        out->scale = 6;
        return true;
    default:
        return false;
    }
}

static bool read_field(struct func_call *call, uint32_t row, uint32_t type, enum field f,
                       struct value *out)
{
    *out = (struct value){0};
    switch (type) {
    case TYPE_DATE:
        return date_field(f, arg_i32(call, 1, row), out);
    case TYPE_TIME:
        return time_field(f, arg_i64(call, 1, row), out);
    case TYPE_TIMESTAMP:
        return timestamp_field(f, arg_i64(call, 1, row), false, NULL, out);
    case TYPE_TIMESTAMPTZ:
        return timestamp_field(f, arg_i64(call, 1, row), true, call->env->zone, out);
    case TYPE_TIMETZ: {
        struct timetz t = timetz_load(arg_bytes(call, 1, row));
        return timetz_field(f, &t, out);
    }
    default: {
        struct interval iv = interval_load(arg_bytes(call, 1, row));
        return interval_field(f, &iv, out);
    }
    }
}

static const char *type_text(uint32_t type)
{
    switch (type) {
    case TYPE_DATE:
        return "date";
    case TYPE_TIME:
        return "time without time zone";
    case TYPE_TIMETZ:
        return "time with time zone";
    case TYPE_TIMESTAMP:
        return "timestamp without time zone";
    case TYPE_TIMESTAMPTZ:
        return "timestamp with time zone";
    default:
        return "interval";
    }
}

/* ---- a batch at a time --------------------------------------------------------------------- */

#define INLINED static inline __attribute__((always_inline))

/* The batch kernels count from 0000-03-01, so that their arithmetic is unsigned and a leap day ends
 * its year. They take the years 2 to 9999, and leave other batches to the kernels for rows. */
enum { MARCH_DAYS = 730425, FIRST_DAY = -729754, END_DAY = 2921940 };
#define MARCH_US (MARCH_DAYS * US_PER_DAY)

struct civil {
    uint32_t year, month, day;
};

/* See Neri and Schneider, "Euclidean affine functions and their application to calendar
 * algorithms". */
INLINED struct civil civil_of(uint32_t days)
{
    uint32_t century = (4 * days + 3) / 146097, of_century = (4 * days + 3) % 146097 | 3;
    uint32_t of_year = of_century % 1461 / 4, packed = 2141 * of_year + 197913;
    bool is_next_year = of_year >= 306;
    return (struct civil){100 * century + of_century / 1461 + is_next_year,
                          (packed >> 16) - (is_next_year ? 12 : 0), (packed & 0xffff) / 2141 + 1};
}

static bool is_batch_of(const struct func_call *call, uint32_t type)
{
    return OPTIMIZATION(calendar_kernels) && call->n > 1 && call->n <= BATCH_ROWS &&
           call->args[0].form == VEC_CONST && call->args[1].form == VEC_FLAT &&
           (type == TYPE_DATE || type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ);
}

/* Returns the local time of each row, in microseconds from 0000-03-01. Returns NULL if one of them
 * is outside the range of the batch kernels. */
static uint64_t *read_local_times(struct func_call *call, uint32_t type)
{
    const struct tz *zone = type == TYPE_TIMESTAMPTZ ? call->env->zone : NULL;
    const void *values = call->args[1].data;
    const uint16_t *sel = call->sel;
    uint32_t n = call->n;
    uint64_t *times = arena_alloc(call->arena, n * sizeof *times);
    bool is_outside = false;
    for (uint32_t i = 0; type == TYPE_DATE && i < n; i++) {
        int64_t days = ((const int32_t *)values)[sel ? sel[i] : i];
        is_outside |= days < FIRST_DAY || days >= END_DAY;
        times[i] = (uint64_t)(days + MARCH_DAYS) * US_PER_DAY;
    }
    for (uint32_t i = 0; type != TYPE_DATE && i < n; i++) {
        int64_t us = ((const int64_t *)values)[sel ? sel[i] : i];
        is_outside |= us < FIRST_DAY * US_PER_DAY || us >= END_DAY * US_PER_DAY;
        times[i] = (uint64_t)us + MARCH_US;
    }
    if (is_outside)
        return NULL;
    bool is_fixed = tz_is_fixed(zone);
    int64_t seconds = tz_at(zone, 0).seconds;
    for (uint32_t i = 0; (seconds || !is_fixed) && i < n; i++) {
        if (!is_fixed)
            seconds = tz_at(zone, (int64_t)times[i] - MARCH_US).seconds;
        times[i] += (uint64_t)(seconds * US_PER_SEC);
    }
    return times;
}

/* Returns a field of a day. */
INLINED uint64_t field_of_day(enum field f, uint32_t days)
{
    struct civil c = civil_of(days);
    if (f == F_YEAR || f == F_MONTH || f == F_DAY)
        return f == F_YEAR ? c.year : f == F_MONTH ? c.month : c.day;
    if (f == F_DOW || f == F_ISODOW) /* The first day is a Wednesday. */
        return f == F_DOW ? (days + 3) % 7 : (days + 2) % 7 + 1;
    struct datetime t = {.year = (int32_t)c.year, .month = (int32_t)c.month, .day = (int32_t)c.day};
    struct value v = {0};
    calendar_field(f, &t, &v);
    return (uint64_t)v.v;
}

/* Returns a field of each row, or NULL if the batch needs the kernel for rows. */
static const uint64_t *extract_batch(struct func_call *call, uint32_t type)
{
    enum field f = is_batch_of(call, type) ? field_of(arg_bytes(call, 0, 0)) : F_NONE;
    if (f < (type == TYPE_DATE ? F_DAY : F_MINUTE) || f > F_DOY)
        return NULL;
    uint64_t *values = read_local_times(call, type), last_day = UINT64_MAX, last = 0;
    for (uint32_t i = 0, n = call->n; values && f < F_DAY && i < n; i++)
        values[i] = f == F_HOUR ? values[i] / US_PER_HOUR % 24 : values[i] / US_PER_MIN % 60;
    for (uint32_t i = 0, n = call->n; values && f >= F_DAY && i < n; i++) {
        uint64_t day = values[i] / US_PER_DAY;
        if (day != last_day)
            last = field_of_day(f, (uint32_t)(last_day = day));
        values[i] = last;
    }
    return values;
}

/* Writes the results of date_part. Returns false if the batch needs the kernel for rows. */
static bool part_batch(struct func_call *call, uint32_t type)
{
    const uint64_t *values = extract_batch(call, type);
    const uint16_t *sel = call->sel;
    double *out = call->out->data;
    for (uint32_t i = 0, n = values ? call->n : 0; i < n; i++)
        out[sel ? sel[i] : i] = (double)(int32_t)values[i];
    return values != NULL;
}

/* Returns the first day of the week, month, quarter or year of a day, or the day itself. */
INLINED uint32_t truncate_day(enum field f, uint32_t days)
{
    if (f <= F_WEEK)
        return f == F_WEEK ? days - (days + 2) % 7 : days;
    struct civil c = civil_of(days);
    if (f == F_MONTH)
        return days - (c.day - 1);
    uint32_t month = f == F_YEAR ? 1 : c.month - (c.month - 1) % 3;
    return (uint32_t)(date_from_ymd((int32_t)c.year, (int32_t)month, 1) + MARCH_DAYS);
}

/* Writes the results of date_trunc. Returns false if the batch needs the kernel for rows. */
static bool trunc_batch(struct func_call *call, uint32_t type)
{
    enum field f = is_batch_of(call, type) ? field_of(arg_bytes(call, 0, 0)) : F_NONE;
    const uint64_t *times = f >= F_SECOND && f <= F_YEAR ? read_local_times(call, type) : NULL;
    uint64_t last_day = UINT64_MAX;
    int64_t last = 0;
    /* Below a day, the result keeps the offset of the original instant. */
    for (uint32_t i = 0; times && f < F_DAY && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        uint64_t rest = f == F_HOUR     ? times[i] % US_PER_HOUR
                        : f == F_MINUTE ? times[i] % US_PER_MIN
                                        : times[i] % US_PER_SEC;
        out_i64(call, row, arg_i64(call, 1, row) - (int64_t)rest);
    }
    for (uint32_t i = 0; times && f >= F_DAY && i < call->n; i++) {
        uint64_t day = times[i] / US_PER_DAY;
        if (day != last_day) {
            last = truncate_day(f, (uint32_t)(last_day = day)) * US_PER_DAY - MARCH_US;
            if (type == TYPE_TIMESTAMPTZ)
                last -= tz_at_local(call->env->zone, last).seconds * US_PER_SEC;
        }
        out_i64(call, call_row(call, i), last);
    }
    return times != NULL;
}

/* ---- extract and date_part ----------------------------------------------------------------- */

/* Extracts a constant field as 64-bit values of one scale. Returns false, without changing the
 * output, if a row has another kind of result or an error. */
static bool extract_fixed_point(struct func_call *call, uint32_t type)
{
    if (!OPTIMIZATION(extract_fixed_point) || !call->n || call->args[0].form != VEC_CONST)
        return false;
    enum field f = field_of(arg_bytes(call, 0, 0));
    const uint64_t *values = extract_batch(call, type);
    bool is_epoch = (type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ) && f == F_EPOCH;
    struct vec out;
    vec_alloc(&out, PHYS_INT64, call->out->n, call->arena);
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct value v = {0};
        if (values) {
            v.v = values[i];
        } else if (is_epoch && datetime_finite(arg_i64(call, 1, row))) {
            v.v = (int128)arg_i64(call, 1, row) - DATETIME_UNIX_EPOCH_US;
            v.scale = 6;
        } else if (f == F_NONE || !read_field(call, row, type, f, &v)) {
            return false;
        }
        if (v.infinite || v.scale < 0 || v.v >= INT64_MAX || v.v <= -INT64_MAX)
            return false;
        ((int64_t *)out.data)[row] = (int64_t)v.v;
        out.dec_scale = (int16_t)v.scale;
    }
    *call->out = out;
    return true;
}

/* extract: numeric, with six decimals for seconds and epoch, three for milliseconds. */
static int extract_rows(struct func_call *call, uint32_t type, struct err *err)
{
    if (extract_fixed_point(call, type))
        return 0;
    const struct bytes_view *unit = NULL; /* mostly a constant */
    enum field f = F_NONE;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        if (unit != arg_bytes(call, 0, row))
            f = field_of(unit = arg_bytes(call, 0, row));
        struct value v;
        if (f == F_NONE || !read_field(call, row, type, f, &v))
            return fail_row(call, i, bad_unit(arg_bytes(call, 0, row), f, type_text(type), err));
        if (v.infinite == 2) {
            out_null(call, row);
            continue;
        }
        struct numeric n;
        if (v.infinite) {
            n = (struct numeric){.kind = v.infinite > 0 ? NUMERIC_INF : NUMERIC_NEG_INF};
        } else if (v.scale < 0) {
            struct numeric us = numeric_of_i128(v.v % US_PER_DAY, 0, call->arena);
            struct numeric day = numeric_of_i128(US_PER_DAY, 0, call->arena);
            struct numeric whole = numeric_of_i128(v.v / US_PER_DAY, 0, call->arena);
            int rc = numeric_div(&us, &day, call->arena, &us, err);
            if (rc == 0)
                rc = numeric_add(&whole, &us, false, call->arena, &n, err);
            if (rc)
                return fail_row(call, i, rc);
        } else {
            n = numeric_of_i128(v.v, v.scale, call->arena);
        }
        out_view(call, row, numeric_close_num(&n, call->arena).u.bytes);
    }
    return 0;
}

KERNEL(extract_date)
{
    return extract_rows(call, TYPE_DATE, err);
}
KERNEL(extract_time)
{
    return extract_rows(call, TYPE_TIME, err);
}
KERNEL(extract_timetz)
{
    return extract_rows(call, TYPE_TIMETZ, err);
}
KERNEL(extract_timestamp)
{
    return extract_rows(call, TYPE_TIMESTAMP, err);
}
KERNEL(extract_timestamptz)
{
    return extract_rows(call, TYPE_TIMESTAMPTZ, err);
}
KERNEL(extract_interval)
{
    return extract_rows(call, TYPE_INTERVAL, err);
}

/* date_part: the same in double precision. */
static int part_rows(struct func_call *call, uint32_t type, struct err *err)
{
    static const double unit[] = {1, 10, 100, 1e3, 1e4, 1e5, 1e6};
    const struct bytes_view *name = NULL; /* mostly a constant */
    enum field f = F_NONE;
    if (part_batch(call, type))
        return 0;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        if (name != arg_bytes(call, 0, row))
            f = field_of(name = arg_bytes(call, 0, row));
        struct value v;
        if (f == F_NONE || !read_field(call, row, type, f, &v))
            return fail_row(call, i, bad_unit(arg_bytes(call, 0, row), f, type_text(type), err));
        if (v.infinite == 2)
            out_null(call, row);
        else if (v.infinite)
            out_f64(call, row, v.infinite > 0 ? INFINITY : -INFINITY);
        else
            out_f64(call, row,
                    v.scale < 0 ? (double)(v.v / US_PER_DAY) +
                                      (double)(v.v % US_PER_DAY) / (double)US_PER_DAY
                                : (double)v.v / unit[v.scale]);
    }
    return 0;
}

KERNEL(time_part)
{
    return part_rows(call, TYPE_TIME, err);
}
KERNEL(timetz_part)
{
    return part_rows(call, TYPE_TIMETZ, err);
}
KERNEL(timestamp_part)
{
    return part_rows(call, TYPE_TIMESTAMP, err);
}
KERNEL(timestamptz_part)
{
    return part_rows(call, TYPE_TIMESTAMPTZ, err);
}
KERNEL(interval_part)
{
    return part_rows(call, TYPE_INTERVAL, err);
}

/* date_part(text, date) goes through timestamp, as PostgreSQL's does. */
KERNEL(sql_1384)
{
    static const double unit[] = {1, 10, 100, 1e3, 1e4, 1e5, 1e6};
    if (part_batch(call, TYPE_DATE))
        return 0;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        enum field f = field_of(arg_bytes(call, 0, row));
        struct value v = {0};
        int64_t us;
        if (datetime_date_to_timestamp(arg_i32(call, 1, row), &us))
            return fail_row(
                call, i,
                err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "date out of range for timestamp"));
        if (f == F_NONE || !timestamp_field(f, us, false, NULL, &v))
            return fail_row(call, i,
                            bad_unit(arg_bytes(call, 0, row), f, type_text(TYPE_TIMESTAMP), err));
        if (v.infinite == 2)
            out_null(call, row);
        else if (v.infinite)
            out_f64(call, row, v.infinite > 0 ? INFINITY : -INFINITY);
        else
            out_f64(call, row,
                    v.scale < 0 ? (double)(v.v / US_PER_DAY) : (double)v.v / unit[v.scale]);
    }
    return 0;
}

/* ---- date_trunc ---------------------------------------------------------------------------- */

/* Cuts a local time down to the start of a field, F_MICROSECONDS to F_MILLENNIUM: everything finer
 * goes to its first value. */
static void truncate_to(enum field f, struct datetime *t)
{
    if (f == F_WEEK) {
        int32_t days = date_from_ymd(t->year, t->month, t->day);
        days -= (date_day_of_week(days) + 6) % 7;
        date_to_ymd(days, &t->year, &t->month, &t->day);
    } else if (f == F_MILLENNIUM || f == F_CENTURY) {
        int32_t span = f == F_CENTURY ? 100 : 1000;
        t->year = t->year > 0 ? (t->year + span - 1) / span * span - span + 1
                              : -((span - 1 - (t->year - 1)) / span) * span + 1;
    } else if (f == F_DECADE) {
        t->year = (int32_t)datetime_floor_div(t->year, 10) * 10;
    } else if (f == F_QUARTER) {
        t->month = 3 * ((t->month - 1) / 3) + 1;
    }
    if (f >= F_YEAR)
        t->month = 1;
    if (f >= F_MONTH)
        t->day = 1;
    if (f >= F_DAY)
        t->hour = 0;
    if (f >= F_HOUR)
        t->minute = 0;
    if (f >= F_MINUTE)
        t->second = 0;
    if (f >= F_SECOND)
        t->us = 0;
    else if (f == F_MILLISECONDS)
        t->us = t->us / 1000 * 1000;
}

/* date_trunc knows the units of intervals only. */
static enum field trunc_field_of(const struct bytes_view *unit)
{
    enum field f = field_of(unit);
    return f >= F_ISOYEAR && f <= F_JULIAN ? F_NONE : f;
}

static int trunc_point(const struct type_env *env, const struct bytes_view *unit, int64_t us,
                       const struct tz *zone, bool instant, int64_t *out, struct err *err)
{
    enum field f = trunc_field_of(unit);
    struct datetime t;
    int64_t local = us;
    *out = us;
    bool is_valid = f != F_NONE && f <= F_MILLENNIUM;
    if (!datetime_finite(us) && (is_valid || env->pg_version != PG_18))
        return 0;
    if (!is_valid)
        return bad_unit(unit, f,
                        instant ? "timestamp with time zone" : "timestamp without time zone", err);
    if (instant)
        datetime_instant_to_local(zone, us, &local);
    datetime_split(local, &t);
    truncate_to(f, &t);
    if (!datetime_join(&t, &local))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range");
    if (instant && f <= F_HOUR) {
        /* within the hour the offset stays that of the original instant */
        *out = local - tz_at(zone, us).seconds * US_PER_SEC;
        return 0;
    }
    if (instant && datetime_local_to_instant(zone, local, &local))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range");
    *out = local;
    return 0;
}

static int trunc_rows(struct func_call *call, bool instant, struct err *err)
{
    if (trunc_batch(call, instant ? TYPE_TIMESTAMPTZ : TYPE_TIMESTAMP))
        return 0;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t us = 0;
        int rc = trunc_point(call->env, arg_bytes(call, 0, row), arg_i64(call, 1, row),
                             call->env->zone, instant, &us, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, us);
    }
    return 0;
}

KERNEL(timestamp_trunc)
{
    return trunc_rows(call, false, err);
}
KERNEL(timestamptz_trunc)
{
    return trunc_rows(call, true, err);
}

static bool trunc_interval(enum field f, struct interval *iv)
{
    static const int64_t unit[] = {[F_SECOND] = US_PER_SEC,
                                   [F_MINUTE] = US_PER_MIN,
                                   [F_HOUR] = US_PER_HOUR,
                                   [F_MILLISECONDS] = 1000,
                                   [F_MICROSECONDS] = 1};
    if (interval_infinite_sign(iv))
        return f <= F_MILLENNIUM && f != F_WEEK;
    if (f >= F_MICROSECONDS && f <= F_HOUR) {
        iv->us = iv->us / unit[f] * unit[f];
        return true;
    }
    iv->us = 0;
    if (f == F_DAY)
        return true;
    iv->days = 0;
    int32_t months = f == F_MONTH        ? 1
                     : f == F_QUARTER    ? 3
                     : f == F_YEAR       ? 12
                     : f == F_DECADE     ? 120
                     : f == F_CENTURY    ? 1200
                     : f == F_MILLENNIUM ? 12000
                                         : 0;
    if (months)
        iv->months = iv->months / months * months;
    return months != 0;
}

KERNEL(interval_trunc)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *unit = arg_bytes(call, 0, row);
        enum field f = trunc_field_of(unit);
        struct interval iv = interval_load(arg_bytes(call, 1, row));
        if (f == F_NONE || !trunc_interval(f, &iv)) {
            int rc = bad_unit(unit, f, "interval", err);
            if (f == F_WEEK)
                err_detail(err, "Months usually have fractional weeks.");
            return fail_row(call, i, rc);
        }
        out_view(call, row, interval_datum(&iv, call->arena).u.bytes);
    }
    return 0;
}

/* ---- date_bin ------------------------------------------------------------------------------ */

static int bin_rows(struct func_call *call, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct interval stride = interval_load(arg_bytes(call, 0, row));
        int64_t us = arg_i64(call, 1, row), origin = arg_i64(call, 2, row), step, diff;
        if (!datetime_finite(us)) {
            out_i64(call, row, us);
            continue;
        }
        if (!datetime_finite(origin))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "origin out of range"));
        if (interval_infinite_sign(&stride))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW,
                                    "timestamps cannot be binned into infinite intervals"));
        if (stride.months)
            return fail_row(call, i,
                            err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                                    "timestamps cannot be binned into "
                                    "intervals containing months or years"));
        if (__builtin_mul_overflow((int64_t)stride.days, US_PER_DAY, &step) ||
            __builtin_add_overflow(step, stride.us, &step))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "interval out of range"));
        if (step <= 0)
            return fail_row(
                call, i,
                err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "stride must be greater than zero"));
        if (__builtin_sub_overflow(us, origin, &diff))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "interval out of range"));
        int64_t bin = origin + diff / step * step; /* toward the origin; before it, one lower */
        if (diff % step < 0 && (__builtin_sub_overflow(bin, step, &bin) || !datetime_in_range(bin)))
            return fail_row(call, i,
                            err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range"));
        out_i64(call, row, bin);
    }
    return 0;
}

KERNEL(timestamp_bin)
{
    return bin_rows(call, err);
}
KERNEL(timestamptz_bin)
{
    return bin_rows(call, err);
}

KERNEL(timestamptz_trunc_zone)
{
    struct zone_ref z = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t us = 0;
        int rc = zone_find(call, arg_bytes(call, 2, row), &z, err);
        if (z.fixed && !z.zone)
            z.zone = tz_fixed(z.seconds, call->arena);
        if (rc == 0)
            rc = trunc_point(call->env, arg_bytes(call, 0, row), arg_i64(call, 1, row), z.zone,
                             true, &us, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, us);
    }
    return 0;
}
