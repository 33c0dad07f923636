/* exec_timing.h: a cheaper way to time an execution than that of EXPLAIN ANALYZE. */
#ifndef CAIRN_EXECUTOR_EXEC_TIMING_H
#define CAIRN_EXECUTOR_EXEC_TIMING_H

struct exec;

/* Times the root operator of an execution that has not begun. In a cluster it also times the
 * others, which may wait for other nodes, except for those of correlated subqueries. */
void exec_measure_total(struct exec *x);

#endif
