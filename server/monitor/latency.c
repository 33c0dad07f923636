/* latency.c: a log-linear histogram of execution times. */
#include "server/monitor/latency.h"

#include <math.h>

enum { FIRST_POWER = 10, STEP_BITS = 2, STEPS = 1 << STEP_BITS };

static uint32_t find_bucket(uint64_t ns)
{
    if (ns >> FIRST_POWER == 0)
        return 0;
    uint32_t power = 63 - (uint32_t)__builtin_clzll(ns);
    uint32_t bucket = (power - FIRST_POWER) * STEPS + (uint32_t)(ns >> (power - STEP_BITS)) % STEPS;
    return bucket < LATENCY_BUCKET_COUNT ? bucket : LATENCY_BUCKET_COUNT - 1;
}

double latency_bucket_start_ms(int bucket)
{
    return ldexp(STEPS + bucket % STEPS, bucket / STEPS + FIRST_POWER - STEP_BITS) / 1e6;
}

void latency_add(struct stat_record *statement, uint64_t elapsed_ns)
{
    double ms = (double)elapsed_ns / 1e6;
    statement->values[STATEMENT_CALLS]++;
    statement->values[STATEMENT_EXEC_MS] += ms;
    statement->values[STATEMENT_SQUARED_MS] += ms * ms;
    statement->values[STATEMENT_LATENCIES + find_bucket(elapsed_ns)]++;
    record_merge_value(statement, STATEMENT_MIN_MS, ms);
    record_merge_value(statement, STATEMENT_MAX_MS, ms);
}

double latency_percentile(const struct stat_record *statement, double fraction)
{
    const double *values = statement->values;
    double rank = fraction * values[STATEMENT_CALLS];
    for (int bucket = 0; bucket < LATENCY_BUCKET_COUNT - 1; bucket++) {
        double count = values[STATEMENT_LATENCIES + bucket];
        if (count > 0 && rank <= count) {
            double low =
                fmax(bucket ? latency_bucket_start_ms(bucket) : 0, values[STATEMENT_MIN_MS]);
            double high = fmin(latency_bucket_start_ms(bucket + 1), values[STATEMENT_MAX_MS]);
            if (values[STATEMENT_MINMAX_RESET_US] > 0) { /* The extremes no longer bound it. */
                low = bucket ? latency_bucket_start_ms(bucket) : 0;
                high = latency_bucket_start_ms(bucket + 1);
            }
            return low + (high - low) * rank / count;
        }
        rank -= count;
    }
    return values[STATEMENT_MAX_MS];
}
