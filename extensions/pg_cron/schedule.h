/* schedule.h: parses the schedules of jobs, and finds the times at which they are due.
 *
 * Times are seconds since 2000 in UTC. As in Vixie cron, a schedule whose minute or hour has
 * a leading asterisk follows the clock when the zone's offset changes. Any other is due only once
 * in an hour that repeats, and at the end of an hour that is skipped.
 */
#ifndef CAIRN_EXTENSIONS_PG_CRON_SCHEDULE_H
#define CAIRN_EXTENSIONS_PG_CRON_SCHEDULE_H

#include <stdint.h>

struct tz;

enum cron_field { CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELD_COUNT };

struct cron_schedule {
    uint32_t interval_s; /* If it is not 0, the other members are unused. */
    bool is_at_restart, has_last_day;
    bool has_asterisk[CRON_FIELD_COUNT];
    uint64_t values[CRON_FIELD_COUNT]; /* Each has a bit for each value. */
};

/* Returns false if the text is not a schedule. */
bool cron_schedule_parse(const char *text, struct cron_schedule *out);
/* Returns the last due time that is later than `after_s` and not later than `now_s`, or 0. An
 * interval counts from `after_s`. Other schedules are searched for at most 31 days. */
int64_t cron_schedule_find_due(const struct cron_schedule *schedule, const struct tz *zone,
                               int64_t after_s, int64_t now_s);

#endif
