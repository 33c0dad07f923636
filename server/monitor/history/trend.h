/* trend.h: the rules that decide whether a history shows a change that deserves attention.
 *
 * Mean latency and throughput follow the load of the machine, so no rule relies on them alone. The
 * rules use rows read per call and the time of the fastest call, on which load has little effect.
 * The functions are pure, and take entries in the order of usage_log_sort.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_TREND_H
#define CAIRN_SERVER_MONITOR_HISTORY_TREND_H

#include "server/monitor/history/usage_log.h"

struct trend_clock {
    uint64_t now_us, interval_us;
};

/* Returns whether a time lies within the given number of intervals before now. */
static inline bool trend_is_recent(struct trend_clock clock, uint64_t time_us, uint64_t intervals)
{
    return time_us + intervals * clock.interval_us >= clock.now_us;
}

static inline double trend_per_call(uint64_t total, const struct usage *usage)
{
    return usage->calls ? (double)total / (double)usage->calls : 0;
}

struct trend_disk {
    uint64_t since_us, free_bytes, total_bytes;
    double bytes_per_us;
};
/* Returns whether free space has fallen steadily, and will soon run out at that rate. */
bool trend_find_filling_disk(const struct node_series tiers[NODE_TIER_COUNT],
                             struct trend_clock clock, struct trend_disk *out);

/* The sums of the entries before and after a change. */
struct trend_change {
    struct usage before, after;
};
/* Returns whether a statement of the log is now much slower than it was. */
bool trend_find_slowdown(const struct usage_log *log, struct usage_range statement,
                         struct trend_clock clock, struct trend_change *out);
/* Returns the sum of a statement's entries since its plan last changed. */
struct usage trend_sum_current_plan(struct usage_range statement);

/* `reads` are the USAGE_ROLE_READS entries of one role. */

/* Returns whether the role had been active for long enough at that time to have habits. */
bool trend_has_habits(struct usage_range reads, struct trend_clock clock, uint64_t time_us);
/* Returns whether the role has recently read far more rows than ever before. */
bool trend_find_read_surge(struct usage_range reads, struct trend_clock clock,
                           struct trend_change *out);

#endif
