/* estimate.h: declarations shared by the files that estimate row counts, and the estimates that the
 * join search uses.
 *
 *     estimate.c           relations, columns, and conditions on one relation
 *     estimate_param.c     ranges and prefixes that parameters give
 *     estimate_sample.c    correlated columns, estimated from sampled rows
 *     estimate_domain.c    the values that are left after conditions and joins
 *     ../estimate_join.c   joins
 *     estimate_keyed.c     joins to the specific rows that a condition selects
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ESTIMATE_H
#define CAIRN_PLANNER_OPT_NODE_ESTIMATE_H

#include "planner/opt/node/opt.h"

/* Statistics for an expression that is a column of a stored table, possibly referenced through
 * subqueries. */
struct column_facts {
    const struct rel *rel;
    double rows, distinct; /* The number of rows and of distinct values in the whole table. */
    /* The column's statistics. If the table has not been sampled, only stats.distinct is
     * meaningful. */
    struct stat_column stats;
};
/* Fills in *out if `e` is a column of a stored table, and returns whether it is. */
bool column_facts_of(struct planner *p, const struct expr *e, struct column_facts *out);
/* Works like column_facts_of, but also accepts an expression that ANALYZE has described. */
bool value_facts_of(struct planner *p, const struct expr *e, struct column_facts *out);
/* Returns a pseudo column of *rel under which the statistics of the expression `e` are stored, or
 * NULL if there are none (estimate_expression.c). */
const struct rel_column *expression_column(struct planner *p, const struct expr *e,
                                           const struct rel **rel);
/* The assumed number of distinct values of a key column of a system table (access_system.c), or 0
 * for any other expression. */
double system_key_distinct(const struct planner *p, const struct expr *e);

/* A comparison of a value with a table's column, or with the result of expression_column. */
struct comparison {
    const struct rel *rel;
    const struct rel_column *column;
    enum opclass_strategy op;
    bool negated;             /* Whether the operator is <>. */
    bool is_by_locale;        /* Whether the database's locale decides the order. */
    const struct expr *value; /* The expression that the column is compared with. */
    /* The value of that expression in the column's type, or NULL if it is unknown at planning time.
     */
    const struct datum *known;
};
/* Fills in *out if `e` compares a table's column with a value, and returns whether it does. */
bool read_comparison(struct planner *p, const struct expr *e, struct comparison *out);
/* Returns the value of the constant `e` as a datum of `type`, or NULL if `e` is not such a
 * constant. */
const struct datum *known_value(struct planner *p, const struct expr *e, uint32_t type);

/* A condition with any of these traits cannot be evaluated on sample values at planning time. */
enum {
    TRAITS_NOT_TRIED = EXPR_HAS_VOLATILE | EXPR_HAS_STABLE | EXPR_HAS_PARAM | EXPR_HAS_OUTER |
                       EXPR_HAS_SUBQUERY | EXPR_HAS_SUBPLAN | EXPR_HAS_HOST | EXPR_WAITS |
                       EXPR_HAS_AGG | EXPR_HAS_WINDOW
};

/* ---- estimate_param.c: both functions return 0 if the parameters have no class ---- */

/* Returns the share of the rows within an inequality and `other`, an opposite one or NULL. */
double param_range_share(struct planner *p, const struct comparison *c,
                         const struct comparison *other);
/* Returns the share of the rows that have the fixed prefix of a LIKE or starts_with. */
double param_prefix_share(struct planner *p, const struct expr *term);

/* ---- estimate_sample.c ---- */

/* Returns the ratio of the rows that pass all `terms` to the number expected if their columns were
 * independent. */
double terms_dependence(struct planner *p, struct expr *const *terms, uint32_t n);
/* Returns the number of distinct combinations of several columns in their whole table, or 0 if it
 * cannot be estimated. */
double columns_distinct(struct planner *p, struct expr *const *columns, uint32_t n);

/* ---- estimate_domain.c ---- */

/* Returns the fraction of the values of the unique column `key` that lie within the range of the
 * column `referring`. Returns 1 if that is most of them, or if it is unknown. */
double referenced_share(const struct column_facts *key, const struct column_facts *referring);
/* Returns the column that `e` reads, or NULL if it reads none or several. */
const struct expr *find_only_column(const struct expr *e);
/* Corrects `share`, the selectivity of `term` in a whole table, if the term reads the column
 * through a subquery that has already restricted it. */
double derived_selectivity(struct planner *p, const struct expr *term, double share);
/* Corrects the number of distinct values of `column`, which `f` describes, in the same way. */
double derived_distinct(struct planner *p, const struct expr *column, const struct column_facts *f);
/* Returns the number of groups that `keys` form among `rows` rows of a planned FROM. */
double estimate_groups(struct planner *p, struct expr *const *keys, uint32_t n, double rows);

/* ---- estimate_join.c ---- */

/* Returns the fraction of all pairs of rows whose join keys are equal. Other conditions on the
 * inputs are not taken into account. */
double keys_share(struct planner *p, const struct join_size *j);
/* Returns the factor, at least 1, by which a join of `rows` rows with distinct keys to `column` can
 * exceed the average number of matches. The worst case is that those rows hold the column's most
 * frequent values. */
double key_skew(struct planner *p, const struct expr *column, double rows);

/* ---- estimate_keyed.c ---- */

/* Describes the rows of a table that pass its conditions `terms`, and the column `key` by which
 * they are joined. */
struct picked {
    const struct rel *rel;
    const struct expr *key;
    struct expr *const *terms;
    uint32_t n_terms;
    double rows;
};
/* Returns the selectivity of joining the filtered table `picked` with the column `referring`, which
 * references its key. To account for skew, it evaluates the table's conditions on the rows that the
 * most common values of `referring` point to. If `referring` covers only a part of the key range,
 * it uses the bounds of its histogram instead. Returns 0 if it cannot estimate. */
double picked_share(struct planner *p, const struct picked *picked, const struct expr *referring);

/* Estimates the rows of one call of a set-returning function, or returns `otherwise`. */
double function_rows(uint32_t func, struct expr *const *args, double otherwise);

#endif
