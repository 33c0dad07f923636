/* latency.h: the execution times in a statement's record.
 *
 * The histogram has four buckets for each power of two from one microsecond to about an hour.
 * Histograms can be added, so percentiles over the cluster are as precise as those of one core.
 * Their error is less than the width of a bucket, which is at most 25 %. */
#ifndef CAIRN_SERVER_MONITOR_LATENCY_H
#define CAIRN_SERVER_MONITOR_LATENCY_H

#include "server/monitor/record.h"

double latency_bucket_start_ms(int bucket);
/* Counts a successful call. */
void latency_add(struct stat_record *statement, uint64_t elapsed_ns);
/* Returns the time in milliseconds that the given fraction of the calls did not exceed. */
double latency_percentile(const struct stat_record *statement, double fraction);

#endif
