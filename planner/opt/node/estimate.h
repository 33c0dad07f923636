/* estimate.h: declarations shared by the files that estimate row counts, and the estimates that the
 * join search uses.
 *
 *     estimate.c           relations, columns, and conditions on one relation
 *     estimate_param.c     ranges and prefixes that parameters give
 *     estimate_trial.c     conditions that are evaluated on values from the statistics
 *     estimate_sample.c    correlated columns, estimated from sampled rows
 *     estimate_domain.c    the values that are left after conditions and joins
 *     ../estimate_join.c   joins
 *     ../estimate_class.c  joins of several tables with the same frequent keys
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
    /* Whether a subquery on the way from the table returns each value only once. */
    bool is_grouped;
    /* The fraction of the table's rows that is left once its conditions have removed the NULLs of
     * this column. It is 1 unless restrict_key_facts has set it. */
    double kept;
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
                       EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SRF
};

/* ---- estimate_trial.c ---- */

enum { TRIAL_COLUMNS_MAX = 8 };

/* Rows of one relation. values[c] has the values of the relation's column indexes[c]. */
struct trial_rows {
    uint32_t n_rows, n_columns;
    uint32_t indexes[TRIAL_COLUMNS_MAX];
    const struct datum *values[TRIAL_COLUMNS_MAX];
};
/* Sets passes[i] to whether row i passes all `terms`, which have no TRAITS_NOT_TRIED. A row that
 * raises an error does not pass. Returns false if the terms cannot be evaluated. The caller must
 * check that the user may see the values. */
bool try_rows(struct planner *p, struct expr *const *terms, uint32_t n_terms,
              const struct trial_rows *rows, bool *passes);

/* The result of a condition on one column for the values in that column's statistics. */
struct column_trial {
    uint64_t common;      /* A bitmap of the most common values that pass. */
    uint32_t bound_count; /* The number of histogram bounds that pass. */
};
/* Evaluates `term` on `f`, the statistics of the only column that it reads. Returns NULL if that is
 * impossible, or if it could reveal values that the user may not see. */
const struct column_trial *try_column(struct planner *p, struct expr *term,
                                      const struct expr *column, const struct column_facts *f);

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
/* Corrects `f`, the facts of the join key `column`, for the rows that reach the join. The table's
 * conditions may have removed the NULLs, and a subquery may have restricted or grouped the column.
 */
void restrict_key_facts(struct planner *p, const struct expr *column, struct column_facts *f);
/* Returns the number of groups that `keys` form among `rows` rows of a planned FROM. */
double estimate_groups(struct planner *p, struct expr *const *keys, uint32_t n, double rows);

/* ---- estimate_join.c ---- */

/* Returns the fraction of all pairs of rows whose join keys are equal. Other conditions on the
 * inputs are not taken into account. */
double keys_share(struct planner *p, const struct join_size *j);
/* Works like join_rows, but takes the selectivity `equal` of the join keys from the caller. */
double join_rows_by_share(struct planner *p, const struct join_size *j, uint8_t type, double equal);
/* Returns the fraction of a join input's rows in which `key` is not NULL. It is above 0. */
double present_share(struct planner *p, const struct expr *key);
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
/* A key is skewed if it has at least KEY_SKEW_LEAST times the average number of rows. For a single
 * child table, the key's parent row is read only if the key has at least KEY_ROWS_LEAST rows. */
enum { KEY_SKEW_LEAST = 3, KEY_ROWS_LEAST = 200 };

enum key_result { KEY_UNKNOWN, KEY_FAILS, KEY_PASSES };
/* Evaluates the conditions of `picked` on its row for each of `values`, which are from the column
 * `many`. Returns NULL if that is impossible, if the user may not see the rows, or if they have not
 * been read yet. */
const enum key_result *try_keys(struct planner *p, const struct picked *picked,
                                const struct column_facts *many, const struct datum *values,
                                uint32_t n);
/* Returns the selectivity of joining the filtered table `picked` with the column `referring`, which
 * references its key. To account for skew, it evaluates the table's conditions on the rows that the
 * most common values of `referring` point to. If `referring` covers only a part of the key range,
 * it uses the bounds of its histogram instead. Returns 0 if it cannot estimate. */
double picked_share(struct planner *p, const struct picked *picked, const struct expr *referring);
/* Returns the factor, at least 1, by which the keys of `picked` are known to have more rows than
 * average in the table of `referring`. A grouping between them is ignored. Returns 0 if the keys
 * are unknown. */
double picked_skew(struct planner *p, const struct picked *picked, const struct expr *referring);

/* Estimates the rows of one call of a set-returning function, or returns `otherwise`. */
double function_rows(uint32_t func, struct expr *const *args, double otherwise);

#endif
