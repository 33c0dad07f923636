/* backup_schedule.c: parses and checks the declaration of scheduled backups. */
#include "base/config/backup_schedule.h"

#include <stdlib.h>

#define SECOND_US UINT64_C(1000000)
#define DAY_US (86400 * SECOND_US)

enum { DAYS_MAX = 36500, TEXT_BYTES_MAX = 8192 };
static const char spaces[] = " \t\r\n";

const char *backup_schedule_field_name(enum backup_schedule_field field)
{
    static const char *const names[SCHEDULE_FIELD_COUNT] = {
        "to",     "every",      "at",         "keep",         "full-every",     "verify-every",
        "pace",   "key",        "continuous", "with-indexes", "marker-timeout", "endpoint",
        "region", "addressing", "part-size"};
    return names[field];
}

/* The message omits the value, in case a user has put a secret into it. */
static int refuse(enum backup_schedule_field field, const char *rule, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid backup schedule: \"%s\" %s",
                   backup_schedule_field_name(field), rule);
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static int take_value(const char **at, enum backup_schedule_field field, char *out, struct err *err)
{
    size_t len = 0;
    if (*out)
        return refuse(field, "is given twice", err);
    for (; !strchr(spaces, **at); ++*at) {
        *at += **at == '\\';
        if ((unsigned char)**at < ' ' || len + 1 == SCHEDULE_VALUE_BYTES)
            return refuse(field, "must have at most 511 bytes, and no control characters", err);
        out[len++] = **at;
    }
    return len ? 0 : refuse(field, "has no value", err);
}

static int take_pair(const char **at, struct backup_schedule *out, struct err *err)
{
    for (int field = 0; field < SCHEDULE_FIELD_COUNT; field++) {
        const char *name = backup_schedule_field_name(field);
        if (starts_with(*at, name) && (*at)[strlen(name)] == '=') {
            *at += strlen(name) + 1;
            return take_value(at, field, out->values[field], err);
        }
    }
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "invalid backup schedule: \"%.*s\" is not a field with a value",
            (int)strcspn(*at, "= \t\r\n"), *at);
    return err_hint(
        err,
        "Write the options of \"cairnctl backup schedule\" as in 'to=/backups every=6h keep=14d'.");
}

static int read_duration(const struct backup_schedule *s, enum backup_schedule_field field,
                         uint64_t default_us, uint64_t *us, struct err *err)
{
    static const struct {
        const char *name;
        uint64_t seconds;
    } units[] = {{"s", 1}, {"m", 60}, {"min", 60}, {"h", 3600}, {"d", 86400}, {"w", 604800}};
    char *unit;
    long long count = strtoll(s->values[field], &unit, 10);
    *us = *s->values[field] ? 0 : default_us;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        uint64_t unit_us = units[i].seconds * SECOND_US;
        if (strcmp(unit + (*unit == ' '), units[i].name) == 0 && count > 0 &&
            (uint64_t)count <= DAYS_MAX * DAY_US / unit_us)
            *us = (uint64_t)count * unit_us;
    }
    return *us ? 0
               : refuse(field, "must be a duration from 1s to 36500d, such as 15min, 6h or 7d",
                        err);
}

static bool read_number(const char *text, long min, long max, uint32_t *out)
{
    char *end;
    long number = strtol(text, &end, 10);
    if (*text)
        *out = (uint32_t)number;
    return !*text || (!*end && number >= min && number <= max);
}

static int read_switch(const struct backup_schedule *s, enum backup_schedule_field field,
                       bool *is_on, struct err *err)
{
    const char *text = s->values[field];
    *is_on = strcmp(text, "on") == 0;
    return *text && !*is_on && strcmp(text, "off") != 0 ? refuse(field, "must be on or off", err)
                                                        : 0;
}

static bool read_time_of_day(const char *text, uint64_t *us)
{
    char *colon;
    long hour = strtol(text, &colon, 10);
    uint32_t minute = 0;
    if (colon == text || *colon != ':' || strlen(colon) != 3 || hour < 0 || hour > 23 ||
        !read_number(colon + 1, 0, 59, &minute))
        return false;
    *us = ((uint64_t)hour * 60 + minute) * 60 * SECOND_US;
    return true;
}

static int read_times(struct backup_schedule *s, struct err *err)
{
    if (read_duration(s, SCHEDULE_EVERY, DAY_US, &s->every_us, err) ||
        read_duration(s, SCHEDULE_KEEP, 14 * DAY_US, &s->keep_us, err) ||
        read_duration(s, SCHEDULE_FULL_EVERY, s->keep_us < 7 * DAY_US ? s->keep_us : 7 * DAY_US,
                      &s->full_every_us, err) ||
        read_duration(s, SCHEDULE_VERIFY_EVERY, DAY_US, &s->verify_every_us, err) ||
        read_duration(s, SCHEDULE_MARKER_TIMEOUT, 30 * SECOND_US, &s->marker_timeout_us, err))
        return err->code;
    /* Someone who means six months must not lose the backups after six minutes. */
    if (strchr(s->values[SCHEDULE_KEEP], 'm') && !strstr(s->values[SCHEDULE_KEEP], "min"))
        return refuse(SCHEDULE_KEEP,
                      "has an ambiguous unit: write min for minutes, and give months in days", err);
    if (*s->values[SCHEDULE_AT] && !read_time_of_day(s->values[SCHEDULE_AT], &s->at_us))
        return refuse(SCHEDULE_AT, "must be a time of day in UTC, such as 02:30", err);
    if (*s->values[SCHEDULE_AT] && DAY_US % s->every_us && s->every_us % DAY_US)
        return refuse(SCHEDULE_AT, "needs an interval that divides a day, or is whole days", err);
    return 0;
}

static int check_destination(const struct backup_schedule *s, struct err *err)
{
    const char *to = s->values[SCHEDULE_TO], *endpoint = s->values[SCHEDULE_ENDPOINT];
    const char *addressing = s->values[SCHEDULE_ADDRESSING], *key = s->values[SCHEDULE_KEY];
    bool is_bucket = starts_with(to, "s3://") && strcspn(to + 5, "/") &&
                     !memchr(to + 5, '@', strcspn(to + 5, "/"));
    if (!is_bucket && *to != '/')
        return refuse(SCHEDULE_TO, "must be an absolute directory or s3://BUCKET/PREFIX", err);
    for (int field = SCHEDULE_ENDPOINT; !is_bucket && field < SCHEDULE_FIELD_COUNT; field++)
        if (*s->values[field])
            return refuse(field, "applies only to s3://BUCKET", err);
    if (*endpoint && (strpbrk(endpoint, "@?#") ||
                      (!starts_with(endpoint, "http://") && !starts_with(endpoint, "https://"))))
        return refuse(SCHEDULE_ENDPOINT, "must be an http or https URL without credentials", err);
    if (*addressing && strcmp(addressing, "path") != 0 && strcmp(addressing, "virtual") != 0)
        return refuse(SCHEDULE_ADDRESSING, "must be path or virtual", err);
    if (*key && !starts_with(key, "file:/"))
        return refuse(SCHEDULE_KEY, "must be file:PATH, with an absolute path on the nodes", err);
    return 0;
}

int backup_schedule_parse(const char *text, struct backup_schedule *out, struct err *err)
{
    *out = (struct backup_schedule){.pace_percent = 10};
    if (strlen(text) > TEXT_BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "a backup schedule can have at most %d bytes", TEXT_BYTES_MAX);
    for (text += strspn(text, spaces); *text; text += strspn(text, spaces))
        if (take_pair(&text, out, err))
            return err->code;
    if (!read_number(out->values[SCHEDULE_PACE], 1, 100, &out->pace_percent))
        return refuse(SCHEDULE_PACE, "must be between 1 and 100", err);
    if (!read_number(out->values[SCHEDULE_PART_SIZE], 5, 5120, &out->part_size_mb))
        return refuse(SCHEDULE_PART_SIZE, "must be between 5 and 5120 megabytes", err);
    if (read_switch(out, SCHEDULE_CONTINUOUS, &out->is_continuous, err) ||
        read_switch(out, SCHEDULE_WITH_INDEXES, &out->has_indexes, err))
        return err->code;
    if (out->has_indexes && !out->is_continuous)
        return refuse(SCHEDULE_WITH_INDEXES, "applies only to a continuous schedule", err);
    if (*out->values[SCHEDULE_MARKER_TIMEOUT] && !out->has_indexes)
        return refuse(SCHEDULE_MARKER_TIMEOUT, "applies only to a schedule with indexes", err);
    return check_destination(out, err) ? err->code : read_times(out, err);
}

bool backup_schedule_is_same_destination(const char *a, const char *b)
{
    while (*a || *b) {
        size_t len = strcspn(a, "/");
        if (len != strcspn(b, "/") || strncmp(a, b, len) != 0)
            return false;
        for (a += len; *a == '/'; a++)
            a += a[1] == '.' && (!a[2] || a[2] == '/');
        for (b += len; *b == '/'; b++)
            b += b[1] == '.' && (!b[2] || b[2] == '/');
    }
    return true;
}

void backup_schedule_put(struct buf *text, enum backup_schedule_field field, const char *value)
{
    buf_printf(text, "%s%s=", text->len ? " " : "", backup_schedule_field_name(field));
    for (; *value; value++)
        buf_printf(text, "%s%c", *value == '\\' || strchr(spaces, *value) ? "\\" : "", *value);
}

uint64_t backup_schedule_next_us(const struct backup_schedule *schedule, uint64_t time_us)
{
    uint64_t every_us = schedule->every_us;
    return time_us + every_us - (time_us + every_us - schedule->at_us % every_us) % every_us;
}
