/* usage_log.h: what statements, roles and indexes have done over time, in bounded space.
 *
 * A log is an array of entries. Entries with the same key can be merged, whether they come from
 * different cores, samples or nodes. As entries age, they are merged into longer steps, and only
 * the most significant ones of each step are kept.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_USAGE_LOG_H
#define CAIRN_SERVER_MONITOR_HISTORY_USAGE_LOG_H

#include "server/monitor/history/node_series.h"

/* Each comment names the parts of the key. The numbers are stored and sent. */
enum usage_kind {
    USAGE_STATEMENT,    /* The step, role, database, query ID and plan ID. */
    USAGE_ROLE_READS,   /* The step and the role. */
    USAGE_ROLE_COMMAND, /* The role and the class of commands (command_class.h). */
    USAGE_ROLE_ADDRESS, /* The role and the halves of an IPv6 address, or 0 for the Unix socket. */
    USAGE_INDEX_SCANS,  /* The table and the index. */
    USAGE_INDEX_TABLE,  /* The same key. It counts the scans and written rows of the table. */
    USAGE_KIND_COUNT
};

enum { USAGE_STEP_ENTRIES_MAX = 64 };

/* The fields are stored and sent in this order (history_codec.h), so new ones must be appended. */
struct usage {
    /* The key. The step is 0 for the kinds that have no steps. */
    uint64_t kind, time_us, step_us, role_oid, db_oid, id, sub_id;

    uint64_t first_us, last_us; /* All calls lie between these times. */
    uint64_t calls, rows, total_us;
    uint64_t fastest_us; /* A lower bound of the duration of every call. */
    /* Of USAGE_ROLE_READS: the number of samples, and the largest values in one sample. */
    uint64_t samples, peak_rows, peak_rows_per_call;
};

/* A zeroed struct is an empty log. */
struct usage_log {
    struct buf entries;
};

static inline size_t usage_log_count(const struct usage_log *log)
{
    return log->entries.len / sizeof(struct usage);
}

static inline struct usage *usage_log_at(const struct usage_log *log, size_t index)
{
    return (struct usage *)log->entries.data + index;
}

static inline void usage_log_add(struct usage_log *log, const struct usage *entry)
{
    buf_put(&log->entries, entry, sizeof *entry);
}

/* Adds the values of `from` to `to`. If `to` is zeroed, it becomes a copy. */
void usage_merge(struct usage *to, const struct usage *from);
/* Merges the entries that have the same key. */
void usage_log_merge(struct usage_log *log);
/* Merges old entries into longer steps, and drops those that have expired or exceed the limits. */
void usage_log_compact(struct usage_log *log, uint64_t now_us, uint64_t interval_us);

/* Consecutive entries of a log. */
struct usage_range {
    const struct usage *entries;
    size_t count;
};

/* Sorts the log by kind, role, database, `id` and the time of the last call. */
void usage_log_sort(struct usage_log *log);

/* How much of that order two entries must share. */
enum usage_match { USAGE_SAME_KIND = 1, USAGE_SAME_ROLE = 2, USAGE_SAME_ID = 4 };

/* Returns the entries of a sorted log that match `key`. */
struct usage_range usage_log_find(const struct usage_log *log, const struct usage *key,
                                  enum usage_match match);
/* Moves the first group of matching entries from *rest to *group. Returns false at the end. */
bool usage_range_next(struct usage_range *rest, enum usage_match match, struct usage_range *group);

#endif
