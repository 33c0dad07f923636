/* limit_int.h: what the files that implement limit_pushdown.h share. */
#ifndef CAIRN_PLANNER_OPT_LIMIT_INT_H
#define CAIRN_PLANNER_OPT_LIMIT_INT_H

#include "planner/opt/limit_pushdown.h"

enum { PREFIX_MAX = 3 };

/* The minimum cost in microseconds of processing one row in the operators above FROM. */
#define ROW_ABOVE 0.01
/* A page trial may usually take this share of the time of the plan that reads all rows. */
#define TRIAL_COST_SHARE 0.4

struct limited {
    struct planner *p;
    struct query *q;
    struct expr **terms;
    uint32_t n_terms;
    const struct expr_order *order;
    struct expr *taken; /* LIMIT + OFFSET, or NULL if all rows must be assumed to be needed. */
    struct limit_fallback fallback;
};

/* ---- limit_cut.c ---- */

struct expr *limit_constant(struct planner *p, int64_t value);
/* Returns LEAST(count, INT64_MAX / 2). This turns a NULL into a count larger than any table, and
 * keeps LIMIT + OFFSET from overflowing. */
struct expr *limit_capped(struct planner *p, struct expr *count);
/* Returns the value for limited.taken. */
struct expr *limit_count_taken(struct planner *p, const struct query *q);
/* Returns whether each row of FROM that passes WHERE is a row of the result. */
bool limit_is_plain(const struct query *q);
/* Returns a Limit of l->taken above `rows`, which is estimated to read `n_rows` of them. */
struct pnode *limit_add_node(struct limited *l, struct pnode *rows, double n_rows);
/* Works like limit_add_node for rows that are sorted by the first `n_keys` keys. The Limit also
 * returns the ties of its last row. With `by_runs`, it counts the keys' values instead of rows. */
struct pnode *limit_add_cut(struct limited *l, struct pnode *rows, uint32_t n_keys, bool by_runs,
                            double n_rows);
/* Adds an ORDER BY to a query that has none. */
void limit_set_order(struct planner *p, struct query *q, const struct expr_order *keys,
                     uint32_t n_keys);
/* Returns how many rows lead() and lag() read beyond the last row of the result. */
int64_t limit_count_rows_ahead(const struct query *q);
/* Returns whether the input can be cut off where ORDER BY key number `at` changes. This requires
 * that grouping, DISTINCT and windows never combine rows that first differ in this key. */
bool limit_may_cut_by(const struct limited *l, uint32_t at);
/* Estimates how many of `rows` rows have the same values of the first `n_keys` sort keys. */
double limit_count_run(const struct limited *l, uint32_t n_keys, double rows);
/* Returns how many leading ORDER BY keys are also grouping keys, so that groups could be produced
 * in their order. Returns 0 unless the query has HAVING and LIMIT and allows such streaming. */
uint32_t limit_count_group_keys(const struct query *q);
/* Returns whether the query's grouping never combines two rows of the part `j` of its FROM. */
bool limit_keeps_apart(const struct limited *l, const struct join_node *j);

/* ---- limit_having.c ---- */

/* Returns whether statistics show that many groups of about `group_rows` rows pass HAVING. */
bool limit_having_is_common(const struct limited *l, double group_rows);

/* ---- limit_subquery.c ---- */

/* If FROM is a subquery behind the conditions of pulled-up views, moves those conditions to WHERE.
 * The innermost ones stay first. */
void limit_expose_subquery(struct limited *l);
/* Gives the LIMIT to the subquery that is all of FROM, if all conditions can move there too. */
int limit_subquery(struct limited *l, struct err *err) MUST_CHECK;
/* Turns a filter on a subquery's row_number() or rank(), as used for pagination, into ORDER BY and
 * LIMIT WITH TIES inside the subquery. */
void limit_numbered(struct limited *l);

#endif
