/* window_order.h: chooses the order in which the windows of a query are computed.
 *
 * Each window sorts the rows unless they are already in its order. A query without ORDER BY returns
 * its rows in the order of the last window, so the choice is visible and follows PostgreSQL's rule.
 *
 * Keys are ranked by their first appearance: in ORDER BY, GROUP BY, DISTINCT, and then in each
 * window, whose ORDER BY counts before its PARTITION BY. Two windows are compared key by key from
 * the left. The window whose key appears later goes first, and for the same key the descending one
 * goes first. If the keys of one window are a prefix of the other's, the longer one goes first,
 * because its sort serves both. As a result, a window with the same order as the query comes last,
 * which saves the final sort.
 */
#ifndef CAIRN_PLANNER_OPT_WINDOW_ORDER_H
#define CAIRN_PLANNER_OPT_WINDOW_ORDER_H

#include "planner/bind/query.h"

/* Returns an array of q->n_windows indexes into q->windows, in the order of computation. */
uint32_t *window_order(const struct query *q, struct arena *arena);

#endif
