/* node_series.h: a node's throughput, latency and resource use over time, at three resolutions. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_NODE_SERIES_H
#define CAIRN_SERVER_MONITOR_HISTORY_NODE_SERIES_H

#include "base/buf.h"
#include "base/metric.h"

/* All periods are multiples of the setting history_interval. These names assume its default. */
enum {
    INTERVALS_PER_MINUTE = 6,
    INTERVALS_PER_HOUR = 60 * INTERVALS_PER_MINUTE,
    INTERVALS_PER_DAY = 24 * INTERVALS_PER_HOUR,
    INTERVALS_PER_WEEK = 7 * INTERVALS_PER_DAY,
};

enum node_tier { NODE_TIER_HOUR, NODE_TIER_DAY, NODE_TIER_WEEK, NODE_TIER_COUNT };

/* The fields are stored and sent in this order (history_codec.h), so new ones must be appended. */
struct node_sample {
    uint64_t time_us;     /* The start of the step, on the wall clock. */
    uint64_t observed_us; /* The time for which the following counters were observed. */
    uint64_t statements, commits, errors, statement_us, cpu_us;
    uint64_t p50_us, p99_us;
    uint64_t memory_bytes, sessions;            /* The largest values in the step. */
    uint64_t disk_free_bytes, disk_total_bytes; /* The last values in the step, or 0 if unknown. */
};

/* A zeroed struct is an empty series. */
struct node_series {
    struct buf samples;                 /* An array of struct node_sample, with the oldest first. */
    uint64_t latencies[METRIC_BUCKETS]; /* The histogram of the newest step. It is not stored. */
};

static inline size_t node_series_count(const struct node_series *series)
{
    return series->samples.len / sizeof(struct node_sample);
}

static inline struct node_sample *node_series_at(const struct node_series *series, size_t index)
{
    return (struct node_sample *)series->samples.data + index;
}

/* Merges a measurement into the step that contains its time. Drops the steps that are too old for
 * the tier, and those that are in the future because the clock was set back. */
void node_series_add(struct node_series *series, enum node_tier tier, uint64_t interval_us,
                     const struct node_sample *sample, const uint64_t latencies[METRIC_BUCKETS]);

#endif
