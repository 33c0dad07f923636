/* estimate.h: what the files that estimate rows share, and what the search for joins asks them.
 *
 *     estimate.c         relations, columns, conditions on one relation
 *     estimate_sample.c  columns that belong together, by the rows of a sample
 *     estimate_join.c    joins
 *     estimate_keyed.c   joins to the rows that a condition picks
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ESTIMATE_H
#define CAIRN_PLANNER_OPT_NODE_ESTIMATE_H

#include "planner/opt/node/opt.h"

/* An expression that is a column of a table with rows of its own, through subqueries. */
struct column_facts {
    const struct rel *rel;
    double rows, distinct;    /* of the whole table */
    struct stat_column stats; /* without a sample: nothing but `distinct` */
};
bool column_facts_of(struct planner *p, const struct expr *e, struct column_facts *out);
/* The assumed number of distinct values of a key column of a system table (access_system.c), or 0
 * for any other expression. */
double system_key_distinct(const struct planner *p, const struct expr *e);

/* A comparison of a table's column with a value. */
struct comparison {
    const struct rel *rel;
    const struct rel_column *column;
    enum opclass_strategy op;
    bool negated;              /* <> */
    const struct expr *value;  /* the other side */
    const struct datum *known; /* its value, of the column's type; NULL = not known now */
};
bool read_comparison(struct planner *p, const struct expr *e, struct comparison *out);
/* The value of a constant as one of `type`; NULL = it is none. */
const struct datum *known_value(struct planner *p, const struct expr *e, uint32_t type);

/* A term with any of these cannot be tried on values while planning. */
enum {
    TRAITS_NOT_TRIED = EXPR_HAS_VOLATILE | EXPR_HAS_STABLE | EXPR_HAS_PARAM | EXPR_HAS_OUTER |
                       EXPR_HAS_SUBQUERY | EXPR_HAS_SUBPLAN | EXPR_HAS_HOST | EXPR_WAITS |
                       EXPR_HAS_AGG | EXPR_HAS_WINDOW
};

/* ---- estimate_sample.c ---- */

/* How many times more rows pass all terms than if their columns were independent. */
double terms_dependence(struct planner *p, struct expr *const *terms, uint32_t n);
/* Distinct combinations of several columns of one table, in all of it; 0 = cannot tell. */
double columns_distinct(struct planner *p, struct expr *const *columns, uint32_t n);

/* ---- estimate_join.c ---- */

/* Share of all pairs of rows whose keys are equal, whatever other conditions have dropped. */
double keys_share(struct planner *p, const struct join_size *j);
/* `rows` rows with keys of their own meet at most so many times the average of the column's rows:
 * when they hold its most frequent values. >= 1. */
double key_skew(struct planner *p, const struct expr *column, double rows);

/* ---- estimate_keyed.c ---- */

/* The rows of a table that its terms leave. */
struct picked {
    const struct rel *rel;
    const struct expr *key;
    struct expr *const *terms;
    uint32_t n_terms;
    double rows;
};
/* keys_share of their key and a column that refers to it, by trying the terms on the rows of that
 * column's common values; 0 = cannot tell. */
double picked_share(struct planner *p, const struct picked *picked, const struct expr *referring);

#endif
