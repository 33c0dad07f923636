/* stat_keyed.h: the rows of a table that another table's most common keys refer to.
 *
 * A sample of customer names does not show that one customer appears in a tenth of all orders. The
 * most common values of the orders table do show it, but only by the customer's key. With the row
 * for that key available, the planner can evaluate a condition on the name. These rows are read
 * when a plan first needs them, and are then cached like a sample.
 */
#ifndef CAIRN_PLANNER_STAT_KEYED_H
#define CAIRN_PLANNER_STAT_KEYED_H

#include "planner/stat/stat.h"

struct cat_object;

/* Tables larger than these limits are not scanned to find the rows. */
enum { STAT_KEYED_ROWS_MAX = 250000, STAT_KEYED_BYTES_MAX = 32 << 20 };

struct stat_keys {
    const struct cat_object *table;
    int32_t attnum; /* The key column, which must be unique and of an integer type. */
    uint32_t n;
    struct datum keys[STAT_COMMON_MAX];
};

struct stat_keyed {
    uint32_t n_columns;
    struct stat_keyed_column {
        int32_t attnum;
        uint32_t type;
        /* A bitmap of the keys whose row was found and whose value in this column is short enough
         * to be kept. */
        uint64_t known;
        struct datum *values; /* The column's value for each key, in the order of stat_keys.keys. */
    } * columns;
};

#endif
