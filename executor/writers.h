/* writers.h: what the writing operators of one statement share, when it has several (a WITH that
 * writes, MERGE).
 *
 * All of them read at the statement's snapshot, so none sees what another wrote.
 *
 * Invariants
 * 1. A row is changed by one of them at most: the first that reaches it.
 * 2. Foreign keys are looked at when the last of them has written.
 */
#ifndef CAIRN_EXECUTOR_WRITERS_H
#define CAIRN_EXECUTOR_WRITERS_H

#include "executor/exec_int.h"

struct foreign_keys;
struct target;

/* Of n rows of a table, by their keys: clears live[i] where the statement has written the row. With
 * `note` the other live ones count as written from now on. */
void writers_claim(struct exec *x, uint32_t table_oid, const struct vec *keys, uint32_t n,
                   bool *live, bool note);
/* An operator has written its last row: its foreign keys are checked now, or, if it `shares` the
 * statement, by writers_finish. */
int writers_settle(struct foreign_keys *f, bool shares, struct err *err) MUST_CHECK;
int writers_finish(struct exec *x, struct err *err) MUST_CHECK;
/* While an operator writes tables below the one that its statement names: that one's target. */
struct target **writers_whole(struct exec *x);
void writers_close(struct exec *x);

#endif
