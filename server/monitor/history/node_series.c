#include "server/monitor/history/node_series.h"

static const struct {
    uint64_t step, span; /* In intervals. */
} tiers[NODE_TIER_COUNT] = {{1, INTERVALS_PER_HOUR},
                            {INTERVALS_PER_HOUR / 12, INTERVALS_PER_DAY},
                            {INTERVALS_PER_HOUR / 2, INTERVALS_PER_WEEK}};

/* Interpolates linearly within the bucket that holds the quantile. */
static uint64_t estimate_quantile(const uint64_t buckets[METRIC_BUCKETS], double fraction)
{
    double rank = 0;
    for (int i = 0; i < METRIC_BUCKETS; i++)
        rank += fraction * (double)buckets[i];
    for (int i = 0; i < METRIC_BUCKETS; i++) {
        uint64_t low = (UINT64_C(1) << i) / 2;
        if (buckets[i] && rank <= (double)buckets[i])
            return low + (uint64_t)((double)low * rank / (double)buckets[i]);
        rank -= (double)buckets[i];
    }
    return 0;
}

static struct node_sample *get_step(struct node_series *series, uint64_t time_us, uint64_t span_us)
{
    size_t count = node_series_count(series), expired = 0;
    while (count && node_series_at(series, count - 1)->time_us > time_us)
        count--;
    series->samples.len = count * sizeof(struct node_sample);
    if (count && node_series_at(series, count - 1)->time_us == time_us)
        return node_series_at(series, count - 1);
    while (expired < count && node_series_at(series, expired)->time_us + span_us < time_us)
        expired++;
    buf_put(&series->samples, &(struct node_sample){.time_us = time_us},
            sizeof(struct node_sample));
    buf_consume(&series->samples, expired * sizeof(struct node_sample));
    memset(series->latencies, 0, sizeof series->latencies);
    return node_series_at(series, count - expired);
}

void node_series_add(struct node_series *series, enum node_tier tier, uint64_t interval_us,
                     const struct node_sample *sample, const uint64_t latencies[METRIC_BUCKETS])
{
    uint64_t start_us = sample->time_us - sample->time_us % (tiers[tier].step * interval_us);
    struct node_sample *step = get_step(series, start_us, tiers[tier].span * interval_us);
    step->observed_us += sample->observed_us;
    step->statements += sample->statements;
    step->commits += sample->commits;
    step->errors += sample->errors;
    step->statement_us += sample->statement_us;
    step->cpu_us += sample->cpu_us;
    for (int i = 0; i < METRIC_BUCKETS; i++)
        series->latencies[i] += latencies[i];
    if (sample->statements) {
        step->p50_us = estimate_quantile(series->latencies, 0.5);
        step->p99_us = estimate_quantile(series->latencies, 0.99);
    }
    if (sample->memory_bytes > step->memory_bytes)
        step->memory_bytes = sample->memory_bytes;
    if (sample->sessions > step->sessions)
        step->sessions = sample->sessions;
    if (sample->disk_total_bytes) {
        step->disk_free_bytes = sample->disk_free_bytes;
        step->disk_total_bytes = sample->disk_total_bytes;
    }
}
