/* writers.h: what the writing operators of one statement share, when it has several (a WITH that
 * writes, MERGE).
 *
 * All of them read at the statement's snapshot, so none sees what another wrote.
 *
 * Invariants
 * 1. A row is changed by one of them at most: the first that reaches it.
 * 2. Exclusion constraints are checked, and the events of after_queue.h fire, when the last of them
 *    has written.
 */
#ifndef CAIRN_EXECUTOR_WRITE_WRITERS_H
#define CAIRN_EXECUTOR_WRITE_WRITERS_H

#include "executor/exec_int.h"

struct target;

/* Every writing operator calls this when it is created. */
void writers_open(struct exec *x);
/* Returns whether each row reaches at most one writer, once. That holds for an INSERT and for a
 * MERGE, which rejects repeated rows itself, unless a WITH query writes too. It must not be called
 * before all operators of the plan have been created. */
bool writers_are_disjoint(struct exec *x);
/* Of n rows of a table, by their keys: clears live[i] where the statement has written the row. With
 * `note` the other live ones count as written from now on. */
void writers_claim(struct exec *x, uint32_t table_oid, const struct vec *keys, uint32_t n,
                   bool *live, bool note);
/* An operator has written its last row. This queues its statement triggers. An operator that shares
 * its statement leaves all other work to the end of the execution. */
int writers_settle(struct target *t, struct plan_role role, struct err *err) MUST_CHECK;
/* Returns whether a writer in WITH must return each row before it writes the next one, so that its
 * row triggers and those of its reader are queued alternately. */
bool writers_interleave(const struct target *t, struct plan_role role);
/* While an operator writes tables below the one that its statement names: that one's target. */
struct target **writers_whole(struct exec *x);

#endif
