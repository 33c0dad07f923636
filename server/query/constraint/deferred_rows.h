/* deferred_rows.h: checks a deferred primary key, unique or exclusion constraint for the rows that
 * a transaction has written. */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_ROWS_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_ROWS_H

#include "server/session/session.h"

/* Checks the constraint for the rows with the given keys, and fails on a violation. `keys`
 * identifies at most BATCH_ROWS rows of `table` that the transaction has written. */
int deferred_rows_check(struct task *task, struct session *s, const struct cat_object *table,
                        const struct cat_constraint *constraint, const struct bytes_view *keys,
                        uint32_t n, struct err *err) MUST_CHECK;

#endif
