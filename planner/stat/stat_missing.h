/* stat_missing.h: stands in for statistics that nobody has gathered, and tells whether a plan would
 * have used them. */
#ifndef CAIRN_PLANNER_STAT_STAT_MISSING_H
#define CAIRN_PLANNER_STAT_STAT_MISSING_H

#include "planner/stat/stat.h"

struct stat_missing {
    struct stat_table table; /* knows no column */
    uint64_t missed;         /* stat_missing_bit of those that stat_column_of was asked for */
};
static inline uint64_t stat_missing_bit(int32_t attnum)
{
    return UINT64_C(1) << ((uint32_t)attnum % 64);
}
const struct stat_table *stat_missing_init(struct stat_missing *missing);

#endif
