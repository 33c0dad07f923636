/* stat_import.h: fits the statistics of a dump into the limits and invariants of stat.h. */
#ifndef CAIRN_PLANNER_STAT_STAT_IMPORT_H
#define CAIRN_PLANNER_STAT_STAT_IMPORT_H

#include "planner/stat/stat.h"

/* Replaces the common values of `column` with the most frequent of these. The column borrows their
 * bytes. No value may be null. */
void stat_import_common(struct stat_column *column, const struct datum *values,
                        const float *fractions, uint32_t count, struct arena *arena);
/* Replaces the histogram with evenly spaced ones of `bounds`, which it sorts first, because the
 * source may have had another collation. The column borrows the array. */
void stat_import_bounds(struct stat_column *column, struct datum *bounds, uint32_t count);

#endif
