/* stat_keyed.h: the rows of a table that another table's most common keys refer to.
 *
 * A sample of names does not tell that one of them stands in a tenth of all orders. The orders'
 * common values do, by its key; with that key's row at hand, a condition on names can be tried on
 * it. The rows are read when a plan first wants them and kept like a sample. */
#ifndef CAIRN_PLANNER_STAT_KEYED_H
#define CAIRN_PLANNER_STAT_KEYED_H

#include "planner/stat/stat.h"

struct cat_object;

/* Tables above this are not read through for some rows. */
enum { STAT_KEYED_ROWS_MAX = 250000, STAT_KEYED_BYTES_MAX = 32 << 20 };

struct stat_keys {
    const struct cat_object *table;
    int32_t attnum; /* a unique column of integers */
    uint32_t n;
    struct datum keys[STAT_COMMON_MAX];
};

struct stat_keyed {
    uint32_t n_columns;
    struct stat_keyed_column {
        int32_t attnum;
        uint32_t type;
        uint64_t known;       /* a bit for each key whose row was found, with a short value */
        struct datum *values; /* by key */
    } * columns;
};

#endif
