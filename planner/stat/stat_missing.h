/* stat_missing.h: a placeholder for the statistics of a table that has not been sampled. It records
 * the columns whose statistics the planner would have used. */
#ifndef CAIRN_PLANNER_STAT_STAT_MISSING_H
#define CAIRN_PLANNER_STAT_STAT_MISSING_H

#include "planner/stat/stat.h"

struct stat_missing {
    struct stat_table table; /* Empty statistics, without any column. */
    /* The stat_missing_bit of each column that was requested through stat_column_of. */
    uint64_t missed;
};
static inline uint64_t stat_missing_bit(int32_t attnum)
{
    return UINT64_C(1) << ((uint32_t)attnum % 64);
}
/* Initializes the placeholder and returns its empty statistics, to be passed to the planner. */
const struct stat_table *stat_missing_init(struct stat_missing *missing);

#endif
