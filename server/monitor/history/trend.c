/* trend.c: the rules and their thresholds, which docs/internals/observability.md lists. */
#include "server/monitor/history/trend.h"

#include <math.h>

/* ---- disks ---- */

enum {
    DISK_SEGMENTS = 6,
    DISK_EXTRAPOLATION = 24, /* A forecast reaches at most this many times as far as its basis. */
    DISK_HORIZON_INTERVALS = 14 * INTERVALS_PER_DAY,
};

/* Each segment of the window is represented by its largest free space, which hides temporary files.
 * The slowest fall between two segments decides, which hides a single large write. */
static bool is_filling(const struct node_series *series, size_t segment_steps,
                       struct trend_clock clock, struct trend_disk *out)
{
    size_t count = node_series_count(series), steps = DISK_SEGMENTS * segment_steps;
    if (count < steps)
        return false;
    const struct node_sample *window = node_series_at(series, count - steps);
    double free_bytes[DISK_SEGMENTS] = {0}, least_fall = INFINITY;
    for (size_t i = 0; i < steps; i++) {
        if (!window[i].disk_total_bytes)
            return false;
        double *largest = &free_bytes[i / segment_steps];
        *largest = fmax(*largest, (double)window[i].disk_free_bytes);
    }
    for (int i = 1; i < DISK_SEGMENTS; i++)
        least_fall = fmin(least_fall, free_bytes[i - 1] - free_bytes[i]);
    const struct node_sample *latest = &window[steps - 1];
    double span_us = (double)(window[steps - segment_steps].time_us - window->time_us);
    double segment_us = span_us / (DISK_SEGMENTS - 1);
    double horizon_us = fmin(DISK_EXTRAPOLATION * DISK_SEGMENTS * segment_us,
                             DISK_HORIZON_INTERVALS * (double)clock.interval_us);
    if (least_fall <= 0 || span_us <= 0 ||
        (double)latest->disk_free_bytes / least_fall * segment_us > horizon_us)
        return false;
    *out = (struct trend_disk){window->time_us, latest->disk_free_bytes, latest->disk_total_bytes,
                               (free_bytes[0] - free_bytes[DISK_SEGMENTS - 1]) / span_us};
    return true;
}

bool trend_find_filling_disk(const struct node_series tiers[NODE_TIER_COUNT],
                             struct trend_clock clock, struct trend_disk *out)
{
    /* The windows are 2 and 12 minutes, 1 and 6 hours, and 1 and 6 days long. */
    static const size_t segment_steps[NODE_TIER_COUNT][2] = {{2, 12}, {2, 12}, {8, 48}};
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        if (is_filling(&tiers[tier], segment_steps[tier][0], clock, out) ||
            is_filling(&tiers[tier], segment_steps[tier][1], clock, out))
            return true;
    return false;
}

/* ---- statements ---- */

enum {
    PLAN_CALLS_MIN = 5,
    PLAN_CHANGES_MAX = 6, /* With more changes in a day, the plan depends on the parameters. */
    PLAN_DELAY_US_MIN = 5000,
    DRIFT_CALLS_MIN = 20,
    DRIFT_DELAY_US_MIN = 20000,
    ROWS_FACTOR = 4,
    ROWS_GROWTH_MIN = 1000,
    TIME_FACTOR = 2,
    DELAY_FACTOR = 5,
};

static bool reads_more(const struct usage *before, double rows_per_call)
{
    double rows = trend_per_call(before->rows, before);
    return rows_per_call >= fmax(ROWS_FACTOR * rows, rows + ROWS_GROWTH_MIN);
}

/* `rows_per_call` is what the statement reads after the change. */
static bool is_slower(const struct trend_change *change, double rows_per_call, double delay_us_min)
{
    const struct usage *before = &change->before, *after = &change->after;
    double mean_us = trend_per_call(before->total_us, before);
    if (reads_more(before, rows_per_call))
        return trend_per_call(after->total_us, after) >= TIME_FACTOR * mean_us;
    return (double)after->fastest_us >= fmax(DELAY_FACTOR * mean_us, mean_us + delay_us_min);
}

/* Removes the entries since the last change of plan from the range, and returns them. */
static struct usage_range take_current_plan(struct usage_range *statement)
{
    size_t end = statement->count;
    while (statement->count &&
           statement->entries[statement->count - 1].sub_id == statement->entries[end - 1].sub_id)
        statement->count--;
    return (struct usage_range){statement->entries + statement->count, end - statement->count};
}

static struct usage sum_since(struct usage_range range, uint64_t since_us)
{
    struct usage sum = {0};
    for (size_t i = 0; i < range.count; i++)
        if (range.entries[i].first_us >= since_us)
            usage_merge(&sum, &range.entries[i]);
    return sum;
}

struct usage trend_sum_current_plan(struct usage_range statement)
{
    return sum_since(take_current_plan(&statement), 0);
}

static bool find_worse_plan(struct usage_range statement, struct trend_clock clock,
                            struct trend_change *out)
{
    uint32_t changes = 0;
    for (size_t i = 1; i < statement.count; i++)
        changes += statement.entries[i].sub_id != statement.entries[i - 1].sub_id &&
                   trend_is_recent(clock, statement.entries[i].last_us, INTERVALS_PER_DAY);
    if (!changes || changes > PLAN_CHANGES_MAX)
        return false;
    struct usage_range current = take_current_plan(&statement);
    out->before = trend_sum_current_plan(statement);
    out->after = sum_since(current, out->before.last_us); /* The old plan is out of use by then. */
    return out->before.calls >= PLAN_CALLS_MIN && out->after.calls >= PLAN_CALLS_MIN &&
           is_slower(out, trend_per_call(out->after.rows, &out->after), PLAN_DELAY_US_MIN);
}

static void subtract(struct usage *sum, const struct usage *entry)
{
    sum->calls -= entry->calls;
    sum->rows -= entry->rows;
    sum->total_us -= entry->total_us;
}

/* Finds the earliest recent step from which the statement has been slow in every step. */
static bool find_drift(struct usage_range statement, struct trend_clock clock,
                       struct trend_change *out)
{
    struct trend_change change = {0};
    struct usage earlier = sum_since(statement, 0);
    double least_rows = INFINITY;
    bool is_found = false;
    for (size_t i = statement.count - 1; i > 0; i--) {
        const struct usage *entry = &statement.entries[i];
        usage_merge(&change.after, entry);
        subtract(&earlier, entry);
        change.before = earlier;
        /* The preceding step may have both fast and slow calls, so it is left out if possible. */
        if (earlier.calls >= entry[-1].calls + DRIFT_CALLS_MIN)
            subtract(&change.before, &entry[-1]);
        change.before.sub_id = entry[-1].sub_id;
        least_rows = fmin(least_rows, trend_per_call(entry->rows, entry));
        if (change.before.calls < DRIFT_CALLS_MIN ||
            !trend_is_recent(clock, entry->last_us, INTERVALS_PER_DAY))
            break;
        if (change.after.calls >= DRIFT_CALLS_MIN &&
            change.after.last_us >= entry->first_us + INTERVALS_PER_MINUTE * clock.interval_us &&
            is_slower(&change, least_rows, DRIFT_DELAY_US_MIN)) {
            *out = change;
            is_found = true;
        }
    }
    return is_found;
}

/* Returns by which factor the role's other statements have become slower in the same period. */
static double measure_general_slowdown(const struct usage_log *log, const struct usage *period)
{
    double expected_us = 0, actual_us = 0;
    struct usage_range other, rest = usage_log_find(log, period, USAGE_SAME_ROLE);
    while (usage_range_next(&rest, USAGE_SAME_ID, &other)) {
        struct usage before = {0}, after = {0};
        for (size_t i = 0; i < other.count && other.entries[i].first_us <= period->last_us; i++)
            usage_merge(other.entries[i].last_us > period->first_us ? &after : &before,
                        &other.entries[i]);
        if (!before.calls || before.id == period->id)
            continue;
        expected_us += (double)after.calls * trend_per_call(before.total_us, &before);
        actual_us += (double)after.total_us;
    }
    return expected_us > 0 ? actual_us / expected_us : 1;
}

bool trend_find_slowdown(const struct usage_log *log, struct usage_range statement,
                         struct trend_clock clock, struct trend_change *out)
{
    /* The work of a statement without a plan, such as COMMIT or COPY, is not given by its text. */
    const struct usage *latest = &statement.entries[statement.count - 1];
    if (!latest->sub_id || !trend_is_recent(clock, latest->last_us, INTERVALS_PER_HOUR) ||
        (!find_worse_plan(statement, clock, out) && !find_drift(statement, clock, out)))
        return false;
    /* If every call queues for the same row, even the fastest one follows the machine's load. */
    double mean_us = trend_per_call(out->before.total_us, &out->before);
    return reads_more(&out->before, trend_per_call(out->after.rows, &out->after)) ||
           (double)out->after.fastest_us >=
               DELAY_FACTOR * mean_us * measure_general_slowdown(log, &out->after);
}

/* ---- roles ---- */

enum {
    HABIT_INTERVALS_MIN = 10 * INTERVALS_PER_MINUTE,
    HABIT_SAMPLES_MIN = 30,
    HABIT_CALLS_MIN = 100,
    SURGE_ROWS_MIN = 100000,
    SURGE_FACTOR = 10,
    SURGE_PER_CALL_FACTOR = 5,
};

static bool is_established(const struct usage *sum, struct trend_clock clock)
{
    return sum->samples >= HABIT_SAMPLES_MIN && sum->calls >= HABIT_CALLS_MIN &&
           sum->last_us >= sum->first_us + HABIT_INTERVALS_MIN * clock.interval_us;
}

bool trend_has_habits(struct usage_range reads, struct trend_clock clock, uint64_t time_us)
{
    struct usage sum = {0};
    for (size_t i = 0; i < reads.count && reads.entries[i].last_us <= time_us; i++)
        usage_merge(&sum, &reads.entries[i]);
    return is_established(&sum, clock);
}

bool trend_find_read_surge(struct usage_range reads, struct trend_clock clock,
                           struct trend_change *out)
{
    struct usage before = {0};
    uint64_t largest = 0;
    for (size_t i = 0, merged = 0; i < reads.count; i++) {
        const struct usage *entry = &reads.entries[i];
        /* The preceding interval is left out, because the surge may have started in it. */
        while (merged < i && reads.entries[merged].time_us + clock.interval_us < entry->time_us)
            usage_merge(&before, &reads.entries[merged++]);
        if (is_established(&before, clock) && entry->peak_rows > largest &&
            trend_is_recent(clock, entry->last_us, INTERVALS_PER_DAY) &&
            entry->peak_rows >= SURGE_ROWS_MIN &&
            entry->peak_rows >= SURGE_FACTOR * before.peak_rows &&
            (double)entry->peak_rows_per_call >=
                SURGE_PER_CALL_FACTOR * trend_per_call(before.rows, &before)) {
            *out = (struct trend_change){before, *entry};
            largest = entry->peak_rows;
        }
    }
    return largest != 0;
}
