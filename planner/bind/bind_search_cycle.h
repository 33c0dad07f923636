/* bind_search_cycle.h: SEARCH and CYCLE of a recursive WITH query. Each of its two terms is wrapped
 * in a query that adds columns:
 *
 *                     first term            recursive term
 *     DEPTH FIRST     ARRAY[ROW(by)]        before || ROW(by)
 *     BREADTH FIRST   ROW(0, by)            ROW(depth + 1, by); depth is a column nobody sees
 *     CYCLE's mark    its default           its value if ROW(by) is on the path before
 *     CYCLE's path    ARRAY[ROW(by)]        before || ROW(by), of the rows that are not marked
 */
#ifndef CAIRN_PLANNER_BIND_BIND_SEARCH_CYCLE_H
#define CAIRN_PLANNER_BIND_BIND_SEARCH_CYCLE_H

#include "planner/bind/binder.h"

typedef int expr_binder(struct binder *b, struct scope *s, const struct ast_node *node,
                        struct expr **out, struct err *err);

/* `cte` has the columns of the first term, and gets the added ones. */
int bind_search_start(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                      expr_binder *bind, struct query **term, struct err *err) MUST_CHECK;
int bind_search_step(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                     expr_binder *bind, struct query **term, struct err *err) MUST_CHECK;

#endif
