/* schedule.c: the syntax of Vixie cron with the additions of pg_cron, and its calendar. */
#include "extensions/pg_cron/schedule.h"

#include <string.h>
#include <strings.h>

#include "types/type/datetime/datetime.h"
#include "types/type/datetime/tz.h"

#define BLANKS " \t\r\n"

enum { TEXT_BYTES_MAX = 999, NAME_BYTES = 3, INTERVAL_S_MAX = 59, SUNDAY_TOO = 7 };
enum {
    MINUTE_S = 60,
    HOUR_S = 3600,
    DAY_S = 86400,
    SEARCH_S = 31 * DAY_S,
    SHIFT_S_MAX = 3 * HOUR_S
};

static const struct field {
    uint32_t low, high;
    const char *names;
} fields[CRON_FIELD_COUNT] = {{0, 59, ""},
                              {0, 23, ""},
                              {1, 31, ""},
                              {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                              {0, SUNDAY_TOO, "sunmontuewedthufrisat"}};

/* ---- parsing ---- */

static bool take_char(const char **at, char wanted)
{
    bool is_there = **at == wanted;
    *at += is_there;
    return is_there;
}

static bool take_number(const char **at, uint32_t low, uint32_t high, uint32_t *out)
{
    const char *start = *at;
    for (*out = 0; **at >= '0' && **at <= '9' && *out <= high; ++*at)
        *out = (*out * 10) + (uint32_t)(**at - '0');
    return *at != start && *out >= low && *out <= high;
}

static bool take_value(const char **at, const struct field *field, uint32_t *out)
{
    for (size_t i = 0; field->names[i]; i += NAME_BYTES) {
        if (strncasecmp(*at, field->names + i, NAME_BYTES) != 0)
            continue;
        *at += NAME_BYTES;
        *out = field->low + (uint32_t)(i / NAME_BYTES);
        return true;
    }
    return take_number(at, field->low, field->high, out);
}

static bool take_range(const char **at, const struct field *field, uint64_t *values)
{
    uint32_t first = field->low, last = field->high, step = 1;
    if (!take_char(at, '*')) {
        if (!take_value(at, field, &first) || **at == '/')
            return false;
        last = first;
        if (take_char(at, '-') && !take_value(at, field, &last))
            return false;
    }
    if (take_char(at, '/') && !take_number(at, 1, field->high, &step))
        return false;
    for (uint32_t value = first; value <= last; value += step)
        *values |= UINT64_C(1) << value;
    return true;
}

static bool parse_fields(const char *at, struct cron_schedule *out)
{
    for (int i = 0; i < CRON_FIELD_COUNT; i++) {
        out->has_asterisk[i] = *at == '*';
        if (i == CRON_DAY && take_char(&at, '$'))
            out->has_last_day = true;
        else
            do {
                if (!take_range(&at, &fields[i], &out->values[i]))
                    return false;
            } while (take_char(&at, ','));
        if (*at && !strchr(BLANKS, *at))
            return false;
        at += strspn(at, BLANKS);
    }
    out->values[CRON_WEEKDAY] |= out->values[CRON_WEEKDAY] >> SUNDAY_TOO;
    return !*at;
}

static bool is_last_word(const char *at, const char *word)
{
    size_t len = strlen(word);
    return strncasecmp(at, word, len) == 0 && !at[len + strspn(at + len, BLANKS)];
}

bool cron_schedule_parse(const char *text, struct cron_schedule *out)
{
    static const char *const aliases[][2] = {{"@yearly", "0 0 1 1 *"},  {"@annually", "0 0 1 1 *"},
                                             {"@monthly", "0 0 1 * *"}, {"@weekly", "0 0 * * 0"},
                                             {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
                                             {"@hourly", "0 * * * *"}};
    if (strlen(text) > TEXT_BYTES_MAX)
        return false;
    text += strspn(text, BLANKS);
    *out = (struct cron_schedule){.is_at_restart = is_last_word(text, "@reboot") ||
                                                   is_last_word(text, "@restart")};
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (is_last_word(text, aliases[i][0]))
            return parse_fields(aliases[i][1], out);
    const char *at = text;
    uint32_t seconds = 0;
    if (take_number(&at, 1, INTERVAL_S_MAX, &seconds)) {
        at += strspn(at, BLANKS);
        if (is_last_word(at, "second") || is_last_word(at, "seconds"))
            out->interval_s = seconds;
    }
    return out->is_at_restart || out->interval_s || parse_fields(text, out);
}

/* ---- due times ---- */

static bool has_value(const struct cron_schedule *schedule, enum cron_field field, int64_t value)
{
    return schedule->values[field] >> value & 1;
}

static bool matches(const struct cron_schedule *schedule, int64_t local_s)
{
    int32_t days = (int32_t)(local_s / DAY_S), year = 0, month = 0, day = 0;
    if (local_s < 0 || !has_value(schedule, CRON_MINUTE, local_s % HOUR_S / MINUTE_S) ||
        !has_value(schedule, CRON_HOUR, local_s % DAY_S / HOUR_S))
        return false;
    date_to_ymd(days, &year, &month, &day);
    bool is_day = schedule->has_last_day ? day == date_days_in_month(year, month)
                                         : has_value(schedule, CRON_DAY, day);
    bool is_weekday = has_value(schedule, CRON_WEEKDAY, date_day_of_week(days));
    bool needs_both = schedule->has_asterisk[CRON_DAY] || schedule->has_asterisk[CRON_WEEKDAY];
    return has_value(schedule, CRON_MONTH, month) &&
           (needs_both ? is_day && is_weekday : is_day || is_weekday);
}

static int64_t offset_at(const struct tz *zone, int64_t time_s)
{
    return tz_at(zone, time_s * 1000000).seconds;
}

static bool is_due(const struct cron_schedule *schedule, const struct tz *zone, int64_t time_s)
{
    int64_t offset_s = offset_at(zone, time_s);
    if (schedule->has_asterisk[CRON_MINUTE] || schedule->has_asterisk[CRON_HOUR])
        return matches(schedule, time_s + offset_s);
    int64_t shift_s = offset_at(zone, time_s - SHIFT_S_MAX) - offset_s;
    if (shift_s > 0 && offset_at(zone, time_s - shift_s) != offset_s)
        return false; /* The clock has shown this time before. */
    for (int64_t skipped_s = offset_at(zone, time_s - MINUTE_S); skipped_s < offset_s;
         skipped_s += MINUTE_S)
        if (matches(schedule, time_s + skipped_s))
            return true;
    return matches(schedule, time_s + offset_s);
}

int64_t cron_schedule_find_due(const struct cron_schedule *schedule, const struct tz *zone,
                               int64_t after_s, int64_t now_s)
{
    if (schedule->is_at_restart || now_s - after_s < schedule->interval_s)
        return 0;
    if (schedule->interval_s)
        return now_s - ((now_s - after_s) % schedule->interval_s);
    for (int64_t time_s = now_s - (now_s % MINUTE_S); time_s > after_s && time_s > now_s - SEARCH_S;
         time_s -= MINUTE_S)
        if (is_due(schedule, zone, time_s))
            return time_s;
    return 0;
}
