/* window_order.h: in which order a query's windows are computed.
 *
 * Each sorts the rows anew unless they are in its order, and a query without ORDER BY gives them in
 * the order of the last. So it is PostgreSQL's rule. Keys rank by where they are first named: in
 * ORDER BY, GROUP BY, DISTINCT, then window by window, its ORDER BY before its PARTITION BY. Two
 * windows compare by their keys from the left: the key named later goes first, then the descending
 * one; where one's keys begin with all of the other's, the longer, whose sort serves both. A window
 * that sorts as the query does comes last that way, and spares the final sort.
 */
#ifndef CAIRN_PLANNER_OPT_WINDOW_ORDER_H
#define CAIRN_PLANNER_OPT_WINDOW_ORDER_H

#include "planner/bind/query.h"

/* [q->n_windows] indexes into q->windows. */
uint32_t *window_order(const struct query *q, struct arena *arena);

#endif
