/* stat.h: what is known of a table's rows, and what follows for the share a condition keeps.
 *
 * Statistics come from a sample of rows (stat_build): taken by the node when it first plans a
 * statement over a table, from the replicas it holds, or by ANALYZE, then stored with the table's
 * descriptor. Either way they are the same struct and the estimator does not ask where they are
 * from. Per column: the share of nulls, the average width, the number of distinct values, the most
 * common values with their shares, and an equi-depth histogram of the others (bounds of buckets
 * with equally many rows).
 *
 * Some rows of the sample are kept too, a byte a value: its class, which is one of the common
 * values, a bucket, or null. They tell which values of different columns come together.
 *
 * Counts are kept as shares and, where a column is nearly unique, as "grows with the table", so
 * that they hold while the table grows; the number of rows itself is asked anew for every plan.
 *
 * Without a value (a parameter) the average over all values is taken; without statistics the
 * defaults at the end of this header, which are PostgreSQL's.
 *
 * Invariants
 * 1. Immutable once built; all of it lies in one arena.
 * 2. Shares are within 0 and 1; a wider range never keeps less.
 *
 * After PostgreSQL's analyze.c and selfuncs.c; distinct values after Haas and Stokes (Duj1).
 */
#ifndef CAIRN_PLANNER_STAT_H
#define CAIRN_PLANNER_STAT_H

#include "base/column.h"

enum {
    STAT_COMMON_MAX = 50,  /* most common values kept a column */
    STAT_BUCKETS_MAX = 50, /* of a histogram */
    STAT_WIDTH_MAX = 1024, /* longer values are counted, not kept */
    STAT_ROWS_KEPT = 1024, /* of the sample, as classes */
    STAT_CLASS_NULL = STAT_COMMON_MAX + STAT_BUCKETS_MAX,
    STAT_CLASSES
};

struct stat_column {
    int32_t attnum;
    uint32_t type;
    double null_frac;
    double width;    /* bytes of a value that is not null */
    double distinct; /* values that are not null; < 0: that share of the rows; 0 = unknown */
    uint32_t n_common;
    struct datum *common; /* most frequent first */
    float *common_frac;   /* of all rows */
    uint32_t n_bounds;    /* 0 or >= 2 */
    struct datum *bounds; /* ascending */
    uint32_t n_classes;   /* rows kept: the same ones in each column that has any */
    uint8_t *classes;
};

struct stat_table {
    uint64_t rows;    /* when it was built */
    uint64_t sampled; /* rows it was built from */
    bool analyzed;    /* by ANALYZE */
    uint32_t n_columns;
    struct stat_column *columns;
};

/* NULL = nothing known. */
const struct stat_column *stat_column_of(const struct stat_table *t, int32_t attnum);

/* ---- building ---- */

struct stat_sample {
    int32_t attnum;
    uint32_t type;
    uint32_t n;           /* rows of the sample, in the table's order */
    struct datum *values; /* [n]; nulls included */
    /* [n]: rows that are no neighbours of the row before; NULL: none is anybody's neighbour */
    const bool *starts;
    bool keeps_rows;
};
/* rows: of the whole table. Copies what it keeps into the arena. */
void stat_build(const struct stat_sample *sample, double rows, struct arena *arena,
                struct stat_column *out);

/* Their stored form. decode: NULL when it is none of this version; `analyzed` is set. */
struct buf;
void stat_encode(const struct stat_table *t, struct buf *out);
struct stat_table *stat_decode(const uint8_t *data, size_t len, struct arena *arena);

/* ---- asking ---- */

/* Number of distinct values among `rows` rows of the table, of which it has table_rows; >= 1. */
double stat_distinct(const struct stat_column *c, double table_rows, double rows);
/* Share of all rows with column = value; value NULL = some value. */
double stat_equal(const struct stat_column *c, double table_rows, const struct datum *value);
/* Share of all rows with column < value (or <=). */
double stat_less(const struct stat_column *c, const struct datum *value, bool or_equal);

/* How much of each class passes, into passes[STAT_CLASSES]. equal: marks the one of the value,
 * false if it has none of its own. */
bool stat_classes_equal(const struct stat_column *c, const struct datum *value, float *passes);
void stat_classes_less(const struct stat_column *c, const struct datum *value, bool or_equal,
                       float *passes);
uint8_t stat_class_of(const struct stat_column *c, const struct datum *value);

/* Without statistics, as PostgreSQL assumes. */
#define STAT_DEFAULT_EQUAL 0.005
#define STAT_DEFAULT_RANGE (1.0 / 3)
#define STAT_DEFAULT_BETWEEN 0.005
#define STAT_DEFAULT_MATCH 0.005
#define STAT_DEFAULT_DISTINCT 200.0

#endif
