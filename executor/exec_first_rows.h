/* exec_first_rows.h: lets a cursor get its first rows early (distributed-queries.md, D2). */
#ifndef CAIRN_EXECUTOR_EXEC_FIRST_ROWS_H
#define CAIRN_EXECUTOR_EXEC_FIRST_ROWS_H

struct exec;

/* Declares that the rows are fetched in portions. If a fragment on another node would hold back
 * rows that this node can return as it finds them, the plan runs on this node alone. The call does
 * nothing once rows have been requested. */
void exec_prefer_first_rows(struct exec *x);

#endif
