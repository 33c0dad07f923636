/* exec_first_rows.h: lets a cursor get its first rows early (distributed-queries.md, D2). */
#ifndef CAIRN_EXECUTOR_EXEC_FIRST_ROWS_H
#define CAIRN_EXECUTOR_EXEC_FIRST_ROWS_H

#include <stdint.h>

struct exec;

/* Declares that the rows are fetched in portions. If a fragment on another node would hold back
 * rows that this node can return as it finds them, the plan runs on this node alone. The call does
 * nothing once rows have been requested. */
void exec_prefer_first_rows(struct exec *x);
/* Declares that settings may change between two requests for rows. Returns whether that would
 * affect the rows. A fragment whose rows would be affected runs on this node alone, at the latest
 * from the first change on. */
bool exec_follow_settings(struct exec *x);
/* Discards the gateway values (planner/opt/emit/portable.h) that may depend on a setting. The
 * caller does this before each further request for rows. */
void exec_refresh_settings(struct exec *x);
/* Declares that a cursor is going to be read until it has returned `count` rows in total. */
void exec_promise_rows(struct exec *x, uint64_t count);

#endif
