/* backup_schedule.h: the value of the cluster setting backup_schedule (backup-restore.md).
 *
 * The value is a list of name=value pairs that are separated by white space, such as
 * "to=/backups every=6h". A backslash makes the next character part of the value. The value has no
 * secrets and no commands, because every role can read it and the nodes act on it.
 */
#ifndef CAIRN_BASE_CONFIG_BACKUP_SCHEDULE_H
#define CAIRN_BASE_CONFIG_BACKUP_SCHEDULE_H

#include "base/buf.h"
#include "base/err.h"

enum backup_schedule_field {
    SCHEDULE_TO,
    SCHEDULE_EVERY,
    SCHEDULE_AT,
    SCHEDULE_KEEP,
    SCHEDULE_FULL_EVERY,
    SCHEDULE_VERIFY_EVERY,
    SCHEDULE_PACE,
    SCHEDULE_KEY,
    SCHEDULE_CONTINUOUS,
    SCHEDULE_WITH_INDEXES,
    SCHEDULE_MARKER_TIMEOUT,
    SCHEDULE_ENDPOINT,
    SCHEDULE_REGION,
    SCHEDULE_ADDRESSING,
    SCHEDULE_PART_SIZE,
    SCHEDULE_FIELD_COUNT,
};
enum { SCHEDULE_VALUE_BYTES = 512 };

struct backup_schedule {
    char values[SCHEDULE_FIELD_COUNT][SCHEDULE_VALUE_BYTES]; /* Empty if the field is absent. */
    /* The numeric fields, with their defaults. */
    uint64_t every_us, at_us, keep_us, full_every_us, verify_every_us, marker_timeout_us;
    uint32_t pace_percent, part_size_mb;
    bool is_continuous, has_indexes;
};

const char *backup_schedule_field_name(enum backup_schedule_field field);
/* Fails with invalid_parameter_value (22023), and *out is then undefined. */
int backup_schedule_parse(const char *text, struct backup_schedule *out,
                          struct err *err) MUST_CHECK;
/* Repeated and trailing slashes, and "/./", make no difference. */
bool backup_schedule_is_same_destination(const char *a, const char *b);
/* Appends one pair to the text of a schedule. */
void backup_schedule_put(struct buf *text, enum backup_schedule_field field, const char *value);
/* Returns the first scheduled time after `time_us`. Both count from the Unix epoch. */
uint64_t backup_schedule_next_us(const struct backup_schedule *schedule, uint64_t time_us);

#endif
