/* foreign_tree.h: turns joins and aggregates of foreign scans into one query for their server.
 *
 * Each plan node becomes one level of the query, whose expressions name the columns of its inputs
 * by position. The server flattens the levels and chooses its own join order. An expression that
 * can raise an error is therefore never sent in or below a join, where it might meet rows that a
 * condition or a security barrier has removed here.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_FOREIGN_TREE_H
#define CAIRN_PLANNER_OPT_NODE_FOREIGN_TREE_H

#include "planner/opt/node/opt.h"

/* Returns a FOREIGN_SCAN that replaces `n` and everything below it, or else `n`. */
struct pnode *foreign_tree_push(struct planner *p, struct pnode *n);
/* If `n` is an aggregate, or a join on plain columns, that will be sent, returns the total rows of
 * its tables. Otherwise returns 0. */
double foreign_tree_table_rows(struct planner *p, const struct pnode *n);
/* Returns whether the statement, a function, a cursor's reader or a routine's loop may write to a
 * foreign server while rows are read. A remote query sees the writes that precede it. */
bool foreign_tree_may_meet_writes(const struct planner *p);

#endif
