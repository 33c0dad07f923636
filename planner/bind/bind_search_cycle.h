/* bind_search_cycle.h: binds the SEARCH and CYCLE clauses of a recursive WITH query.
 *
 * Each of the query's two terms is wrapped in a query that adds columns. Below, `by` is the
 * clause's column list and `before` is the added column's value in the previous row.
 *
 *                     first term            recursive term
 *     DEPTH FIRST     ARRAY[ROW(by)]        before || ROW(by)
 *     BREADTH FIRST   ROW(0, by)            ROW(depth + 1, by), where depth is a hidden column
 *     CYCLE's mark    the default           the mark value if ROW(by) is in the previous path
 *     CYCLE's path    ARRAY[ROW(by)]        before || ROW(by), for rows that are not marked
 */
#ifndef CAIRN_PLANNER_BIND_BIND_SEARCH_CYCLE_H
#define CAIRN_PLANNER_BIND_BIND_SEARCH_CYCLE_H

#include "planner/bind/binder.h"

typedef int expr_binder(struct binder *b, struct scope *s, const struct ast_node *node,
                        struct expr **out, struct err *err);

/* Wraps the non-recursive term *term. On entry, `cte` has the columns of that term, and this
 * function appends the SEARCH and CYCLE columns. */
int bind_search_start(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                      expr_binder *bind, struct query **term, struct err *err) MUST_CHECK;
/* Wraps the recursive term *term so that it computes the SEARCH and CYCLE columns. */
int bind_search_step(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                     expr_binder *bind, struct query **term, struct err *err) MUST_CHECK;

#endif
