/* stat_keyed.h: the rows of a table that another table's most common keys refer to.
 *
 * A sample of customer names does not show that one customer appears in a tenth of all orders. The
 * most common values of the orders table do show it, but only by the customer's key. With the row
 * for that key available, the planner can evaluate a condition on the name. These rows are read
 * when a plan first needs them, and are then cached like a sample.
 *
 * For large joins, the planner also requests a longer list of a column's most common keys than the
 * statistics have. It is counted in a large sample of that column alone, and is cached as well.
 */
#ifndef CAIRN_PLANNER_STAT_KEYED_H
#define CAIRN_PLANNER_STAT_KEYED_H

#include "planner/stat/stat.h"

struct cat_object;

/* Tables larger than these limits are not scanned to find the rows. */
enum { STAT_KEYED_ROWS_MAX = 250000, STAT_KEYED_BYTES_MAX = 32 << 20 };
/* The length of a long list of keys, and the size of its sample. */
enum { STAT_FREQUENT_MAX = 1000, STAT_FREQUENT_SAMPLE_ROWS = 1 << 18 };

struct stat_keys {
    const struct cat_object *table;
    int32_t attnum; /* The key column, which must be unique and have TYPE_PHYS_EQUAL. */
    uint32_t n;
    const struct datum *keys; /* They are distinct and not NULL. */
};

struct stat_keyed {
    uint32_t n_columns;
    struct stat_keyed_column {
        int32_t attnum;
        uint32_t type;
        /* Whether each key's row was found and its value in this column is short enough to be kept.
         * The other values are NULL. */
        bool *known;
        struct datum *values; /* The column's value for each key, in the order of stat_keys.keys. */
    } *columns;
};

#endif
