/* stat_combine.c: sums up the column statistics of partitions. */
#include "planner/stat/stat_combine.h"

#include <math.h>

#include "types/type/type.h"

/* A column with this many distinct values for each row is assumed to be unique in the table. */
#define UNIQUE_SHARE 0.9

/* Returns whether a typical value of `part` seems to occur in `other` too. */
static bool shares_values(const struct stat_column *part, const struct stat_column *other)
{
    if (!part->n_bounds && !part->n_common)
        return true;
    const struct datum *typical = part->n_bounds ? &part->bounds[part->n_bounds / 2] : part->common;
    for (uint32_t i = 0; i < other->n_common; i++)
        if (type_compare(part->type, typical, &other->common[i]) == 0)
            return true;
    return other->n_bounds && type_compare(part->type, typical, other->bounds) >= 0 &&
           type_compare(part->type, typical, &other->bounds[other->n_bounds - 1]) <= 0;
}

void stat_combine_add(struct stat_combine *sum, const struct stat_column *part, double rows)
{
    double values = rows * (1 - part->null_frac), distinct = stat_distinct(part, rows, rows);
    sum->rows += rows;
    sum->nulls += rows - values;
    sum->bytes += values * part->width;
    if (values < 1)
        return;
    bool repeats = sum->last && distinct < values * UNIQUE_SHARE && shares_values(part, sum->last);
    sum->distinct = repeats ? fmax(sum->distinct, distinct) : sum->distinct + distinct;
    sum->last = part;
}

struct stat_column stat_combine_result(const struct stat_combine *sum)
{
    return (struct stat_column){.null_frac = sum->nulls / sum->rows,
                                .width = sum->bytes / fmax(sum->rows - sum->nulls, 1),
                                .distinct = -fmin(sum->distinct / sum->rows, 1)};
}
