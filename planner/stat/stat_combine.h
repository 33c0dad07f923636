/* stat_combine.h: derives the statistics of a partitioned table's column from its partitions.
 *
 * The result has the share of nulls, the width and the number of distinct values, which joins and
 * groups need. It has no common values and no histogram, because conditions are estimated in each
 * partition. */
#ifndef CAIRN_PLANNER_STAT_STAT_COMBINE_H
#define CAIRN_PLANNER_STAT_STAT_COMBINE_H

#include "planner/stat/stat.h"

/* The totals for one column. Zero bytes are the initial state. */
struct stat_combine {
    double rows, nulls, bytes, distinct;
    const struct stat_column *last; /* The last partition that had values. */
};

/* Adds a partition with `rows` rows. `part` must outlive `sum`. */
void stat_combine_add(struct stat_combine *sum, const struct stat_column *part, double rows);
/* Returns the statistics without `attnum` and `type`. A partition must have been added. */
struct stat_column stat_combine_result(const struct stat_combine *sum);

#endif
