/* exec_snapshot.h: finds out how a plan uses its snapshot, and runs a plan whose snapshot is
 * acquired by its first scan (storage/kv_deferred_snapshot.h). */
#ifndef CAIRN_EXECUTOR_EXEC_SNAPSHOT_H
#define CAIRN_EXECUTOR_EXEC_SNAPSHOT_H

#include "executor/exec.h"
#include "storage/kv_deferred_snapshot.h"

/* Returns how the plan reads at its snapshot. The result is computed once for each plan. */
enum kv_snapshot_use exec_plan_snapshot_use(struct exec_plan *plan);
/* Tells an execution that it was opened with a provisional snapshot. If the plan needs a better
 * one, the first exec_next acquires it. */
void exec_defer_snapshot(struct exec *x);
/* Returns whether an execution that has returned rows will need no read restart. */
bool exec_has_final_snapshot(const struct exec *x);
/* Checks the table locks at the leaders for an INSERT into `table` whose input has ended, unless
 * its snapshot request or a write has done that (transactions.md, R11). */
int exec_check_empty_insert(struct exec *x, const struct kv_schema *table,
                            struct err *err) MUST_CHECK;

#endif
