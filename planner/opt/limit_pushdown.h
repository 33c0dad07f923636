/* limit_pushdown.h: uses a LIMIT to reduce the work of the operators below the query's sort.
 *
 *     Query                                    Rows that are needed
 *     ORDER BY a, b LIMIT n, an index on a     the first n rows by a, and ties with the last
 *     GROUP BY a or DISTINCT a, ORDER BY a     the rows with the first n values of a
 *     the same with HAVING                     rows in that order until n groups have passed
 *     a window with the same order             the first n rows, and their peers or partition
 *     a subquery filtered by row_number() <= n the first n rows, and their peers
 *     t LEFT JOIN ... ORDER BY t.a             the first n rows of t (each yields a row or more)
 *     the same with GROUP BY t.id              the first n rows of t, or its first n values of a
 *     a subquery, or UNION ALL                 the first n rows of each
 *     groups or a window without ORDER BY      as above, in an order that an index gives
 *     min or max over UNION ALL                the first value of the merged arms
 *
 * The query's own Sort and Limit stay in place, but receive few rows.
 */
#ifndef CAIRN_PLANNER_OPT_LIMIT_PUSHDOWN_H
#define CAIRN_PLANNER_OPT_LIMIT_PUSHDOWN_H

#include "planner/opt/node/opt.h"

/* The alternative to a plan that stops early below groups, DISTINCT or windows. */
struct limit_fallback {
    struct pnode *rows; /* The plan for all rows of FROM, or NULL if there is no alternative. */
    double least_cost;  /* The cost of the plan that stops early, if HAVING rejects no group. */
    bool is_required;   /* That plan may take far too long, and must not run without a budget. */
    const struct expr_order *order; /* The query's sort keys. */
};

/* Plans the FROM and WHERE clauses of `q` like plan_from, but may omit rows that cannot affect the
 * result because of the LIMIT. `order` is the ORDER BY of `q`. Returns 0 or an error code. */
int plan_rows_needed(struct planner *p, struct query *q, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, struct pnode **out,
                     struct limit_fallback *fallback, struct err *err) MUST_CHECK;
/* Chooses between `page`, which is built on the result of plan_rows_needed, and `all`, which has
 * the same columns and is built on fallback->rows. The result may be a page trial, which runs
 * `page` for a part of the time that `all` needs (executor/op/scan/page_trial.h). */
struct pnode *limit_choose_plan(struct planner *p, const struct query *q, struct pnode *page,
                                struct pnode *all, const struct limit_fallback *fallback);
/* `firsts` is the result of plan_extremes, with one row for each min or max. Gives a budget to each
 * search that may fetch many rows before one passes its filter. Its fallback returns `all` rows. */
struct pnode *limit_try_extremes(struct planner *p, struct pnode *firsts, const struct pnode *all);
/* Chooses between `distinct`, the ordinary DISTINCT of `q`, which its LIMIT may stop early, and
 * `all`, which removes duplicates before the joins. The result may be a page trial of both. */
struct pnode *limit_choose_distinct(struct planner *p, const struct query *q,
                                    struct pnode *distinct, struct pnode *all,
                                    const struct expr_order *order);
/* Returns whether `q` may order its rows for its LIMIT before it expands the set-returning
 * functions in its select list. */
bool may_order_before_sets(const struct query *q);
/* Returns how many leading ORDER BY keys `rows` is sorted by, if the aggregation of `q` should emit
 * each group as soon as it is complete. Returns 0 if all groups are to be built first. */
uint32_t count_streaming_keys(struct planner *p, const struct query *q, const struct pnode *rows);
/* Limits `groups`, which are sorted by the first `n_keys` ORDER BY keys and have passed HAVING, to
 * the first groups and their ties. The remaining ORDER BY keys then choose among those. */
struct pnode *limit_groups(struct planner *p, struct query *q, struct pnode *groups,
                           uint32_t n_keys);
/* If one of the conditions `terms` on the subquery `rel` keeps only the first ranks of each
 * partition, tells the window in the subquery's plan `rows`. The conditions must still be applied.
 */
void limit_ranks(struct planner *p, const struct rel *rel, struct expr *const *terms,
                 uint32_t n_terms, struct pnode *rows);
/* Pushes the ORDER BY and LIMIT of the UNION ALL query `q` into its arms. Call it before the arms
 * are planned. */
void limit_arms(struct planner *p, struct query *q, const struct expr_order *order);

/* A LIMIT cannot move into a subquery whose rows are filtered or joined afterwards, but indexes may
 * give them in its order. This replaces the plan of `u`, which reads the subquery `rel`, if such a
 * plan returns the first p->limit rows sooner than a sort does. Returns 0 or an error code. */
int try_ordered_subquery(struct planner *p, const struct rel *rel, const struct expr_order *order,
                         uint32_t n_order, struct unit *u, struct err *err) MUST_CHECK;

#endif
