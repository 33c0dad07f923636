/* agg_sorted_value.h: the internal aggregate from which percentiles and mode() are built.
 *
 *     cairn_sorted_value(value, method, fraction ORDER BY value)
 *
 * It returns one of the group's non-null values. The method and the fraction must be the same for
 * all rows. The executor sorts and counts the values and uses this module to choose one, so no
 * group has to fit into memory. Without ORDER BY, the function fails with 0A000.
 */
#ifndef CAIRN_TYPES_FUNC_AGGREGATE_AGG_SORTED_VALUE_H
#define CAIRN_TYPES_FUNC_AGGREGATE_AGG_SORTED_VALUE_H

#include "types/func/aggregate/agg.h"

enum sorted_value_method {
    SORTED_VALUE_DISCRETE = 1, /* The result of percentile_disc. */
    SORTED_VALUE_LOWER,        /* The first of the values that percentile_cont interpolates. */
    SORTED_VALUE_UPPER,        /* The second of those values. */
    SORTED_VALUE_MODE,         /* The first of the most frequent values. */
};

struct sorted_value_rule {
    int32_t method; /* 0 before the first row. */
    double fraction;
};

bool agg_is_sorted_value(const struct agg_info *agg);
/* Sets the rule from the live rows of a batch. Fails with 22023 if it is invalid or varies. */
MUST_CHECK int sorted_value_read_rule(struct sorted_value_rule *rule, struct vec methods,
                                      struct vec fractions, const struct batch *batch,
                                      struct err *err);
/* Returns the zero-based position of the result among `count` values, or UINT64_MAX for a mode. */
uint64_t sorted_value_position(const struct sorted_value_rule *rule, uint64_t count);

struct sorted_run {
    struct datum value;
    struct buf bytes; /* Holds a long value. */
    uint64_t length;
};

/* Finds the longest run of equal values. To initialize it, set `type` and zero the rest. */
struct sorted_mode {
    uint32_t type;
    struct sorted_run longest, current;
};

void sorted_mode_add(struct sorted_mode *mode, const struct vec *values, const uint16_t *sel,
                     uint32_t count);
/* At least one value must have been added. */
const struct datum *sorted_mode_result(const struct sorted_mode *mode);
void sorted_mode_done(struct sorted_mode *mode);

#endif
