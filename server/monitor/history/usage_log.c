#include "server/monitor/history/usage_log.h"

#include <stdlib.h>

/* Habits are remembered for five weeks, so that a monthly job does not count as new. */
enum { HABITS_MAX = 4096, HABIT_INTERVALS = 5 * INTERVALS_PER_WEEK, TIMELINE_FIELDS = 5 };

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void usage_merge(struct usage *to, const struct usage *from)
{
    if (!to->last_us) {
        *to = *from;
        return;
    }
    to->first_us = smaller(to->first_us, from->first_us);
    to->last_us = larger(to->last_us, from->last_us);
    to->calls += from->calls;
    to->rows += from->rows;
    to->total_us += from->total_us;
    to->fastest_us = smaller(to->fastest_us, from->fastest_us);
    to->samples += from->samples;
    to->peak_rows = larger(to->peak_rows, from->peak_rows);
    to->peak_rows_per_call = larger(to->peak_rows_per_call, from->peak_rows_per_call);
}

/* ---- orders ---- */

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* The order has no meaning, but it keeps the entries of one kind and step together. */
static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct usage, first_us));
}

static uint64_t significance_of(const struct usage *entry)
{
    if (entry->kind == USAGE_STATEMENT)
        return entry->total_us;
    return entry->kind == USAGE_ROLE_READS ? entry->rows : entry->last_us;
}

static int compare_significance(const void *a, const void *b)
{
    return compare_numbers(significance_of(b), significance_of(a));
}

static int compare_calls(const void *a, const void *b)
{
    return compare_numbers(((const struct usage *)b)->calls, ((const struct usage *)a)->calls);
}

static int compare_fields(const struct usage *a, const struct usage *b, size_t count)
{
    const uint64_t left[TIMELINE_FIELDS] = {a->kind, a->role_oid, a->db_oid, a->id, a->last_us};
    const uint64_t right[TIMELINE_FIELDS] = {b->kind, b->role_oid, b->db_oid, b->id, b->last_us};
    for (size_t i = 0; i < count && i < TIMELINE_FIELDS; i++)
        if (left[i] != right[i])
            return compare_numbers(left[i], right[i]);
    return 0;
}

static int compare_timeline(const void *a, const void *b)
{
    return compare_fields(a, b, TIMELINE_FIELDS);
}

static void sort(struct usage_log *log, size_t from, size_t to,
                 int (*compare)(const void *, const void *))
{
    if (from < to)
        qsort(usage_log_at(log, from), to - from, sizeof(struct usage), compare);
}

/* ---- compaction ---- */

void usage_log_merge(struct usage_log *log)
{
    size_t kept = 0;
    sort(log, 0, usage_log_count(log), compare_keys);
    for (size_t i = 0; i < usage_log_count(log); i++) {
        if (kept && compare_keys(usage_log_at(log, kept - 1), usage_log_at(log, i)) == 0)
            usage_merge(usage_log_at(log, kept - 1), usage_log_at(log, i));
        else
            *usage_log_at(log, kept++) = *usage_log_at(log, i);
    }
    log->entries.len = kept * sizeof(struct usage);
}

/* Moves the entry into a longer step once all of that step is old enough, so that steps do not
 * overlap. Returns false if the entry has expired, or lies far in the future. */
static bool age_entry(struct usage *entry, uint64_t now_us, uint64_t interval_us)
{
    static const struct {
        uint64_t age, step; /* In intervals. */
    } tiers[] = {{INTERVALS_PER_HOUR / 6, INTERVALS_PER_HOUR / 12},
                 {INTERVALS_PER_DAY / 8, INTERVALS_PER_HOUR / 2},
                 {INTERVALS_PER_DAY, INTERVALS_PER_DAY / 8}};
    for (size_t i = 0; entry->step_us && i < sizeof tiers / sizeof *tiers; i++) {
        uint64_t step_us = tiers[i].step * interval_us;
        uint64_t start_us = entry->time_us - entry->time_us % step_us;
        if (step_us > entry->step_us && start_us + step_us + tiers[i].age * interval_us <= now_us) {
            entry->time_us = start_us;
            entry->step_us = step_us;
        }
    }
    uint64_t life_us = (entry->step_us ? INTERVALS_PER_WEEK : HABIT_INTERVALS) * interval_us;
    return entry->kind >= USAGE_INDEX_SCANS ||
           (entry->last_us + life_us >= now_us &&
            entry->last_us <= now_us + INTERVALS_PER_HOUR * interval_us);
}

/* Moves the entries to keep to the front of a step, and returns their number. Half of them are
 * chosen by their calls, because a fast statement needs a history before it becomes slow. */
static size_t choose_entries(struct usage_log *log, size_t from, size_t to)
{
    const struct usage *first = usage_log_at(log, from);
    size_t limit = first->step_us ? USAGE_STEP_ENTRIES_MAX : HABITS_MAX;
    if (first->kind >= USAGE_INDEX_SCANS || to - from <= limit) /* The catalog bounds indexes. */
        return to - from;
    sort(log, from, to, compare_significance);
    sort(log, from + limit / 2, to, compare_calls);
    return limit;
}

void usage_log_compact(struct usage_log *log, uint64_t now_us, uint64_t interval_us)
{
    size_t kept = 0;
    for (size_t i = 0; i < usage_log_count(log); i++)
        if (age_entry(usage_log_at(log, i), now_us, interval_us))
            *usage_log_at(log, kept++) = *usage_log_at(log, i);
    log->entries.len = kept * sizeof(struct usage);
    usage_log_merge(log);
    kept = 0;
    for (size_t from = 0, to = 0; from < usage_log_count(log); from = to) {
        const struct usage *first = usage_log_at(log, from);
        while (to < usage_log_count(log) && usage_log_at(log, to)->kind == first->kind &&
               usage_log_at(log, to)->time_us == first->time_us)
            to++;
        size_t count = choose_entries(log, from, to);
        memmove(usage_log_at(log, kept), first, count * sizeof *first);
        kept += count;
    }
    log->entries.len = kept * sizeof(struct usage);
}

/* ---- searching ---- */

void usage_log_sort(struct usage_log *log)
{
    sort(log, 0, usage_log_count(log), compare_timeline);
}

/* Returns the position of the first entry whose comparison with `key` gives at least `result`. */
static size_t search(const struct usage_log *log, const struct usage *key, enum usage_match match,
                     int result)
{
    size_t low = 0, high = usage_log_count(log);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_fields(usage_log_at(log, middle), key, match) < result)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct usage_range usage_log_find(const struct usage_log *log, const struct usage *key,
                                  enum usage_match match)
{
    size_t from = search(log, key, match, 0), to = search(log, key, match, 1);
    return (struct usage_range){from < to ? usage_log_at(log, from) : NULL, to - from};
}

bool usage_range_next(struct usage_range *rest, enum usage_match match, struct usage_range *group)
{
    if (!rest->count)
        return false;
    *group = (struct usage_range){rest->entries, 1};
    while (group->count < rest->count &&
           compare_fields(rest->entries, &rest->entries[group->count], match) == 0)
        group->count++;
    rest->entries += group->count;
    rest->count -= group->count;
    return true;
}
