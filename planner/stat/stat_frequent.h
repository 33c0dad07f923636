/* stat_frequent.h: counts the values of a join column in a large sample, and keeps the most common.
 *
 * Unlike stat_build, it neither keeps nor sorts the sample, so it can take hundreds of thousands of
 * rows. The column's type must have TYPE_PHYS_EQUAL.
 */
#ifndef CAIRN_PLANNER_STAT_STAT_FREQUENT_H
#define CAIRN_PLANNER_STAT_STAT_FREQUENT_H

#include "planner/stat/stat.h"

struct stat_frequent;

/* Returns empty counts for a table of about `rows` rows. All their memory is in `scratch`. */
struct stat_frequent *stat_frequent_create(uint64_t rows, struct arena *scratch);
/* Counts the first column of a batch of neighboring rows. */
void stat_frequent_add(struct stat_frequent *f, struct batch *b);
/* Sets the share of NULLs and up to STAT_FREQUENT_MAX most common values of *out, which are copied
 * to `arena`. It sets the number of distinct values only if the sample had about all rows. */
void stat_frequent_finish(const struct stat_frequent *f, struct arena *arena,
                          struct stat_column *out);

#endif
