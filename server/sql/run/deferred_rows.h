/* deferred_rows.h: looking at rows whose deferrable key or exclusion constraint has waited. */
#ifndef CAIRN_SERVER_SQL_RUN_DEFERRED_ROWS_H
#define CAIRN_SERVER_SQL_RUN_DEFERRED_ROWS_H

#include "server/sql/session/session.h"

/* keys: of at most BATCH_ROWS rows of the table, which the transaction has written. */
int deferred_rows_check(struct task *task, struct session *s, const struct cat_object *table,
                        const struct cat_constraint *constraint, const struct bytes_view *keys,
                        uint32_t n, struct err *err) MUST_CHECK;

#endif
