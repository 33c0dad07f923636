/* trigger_rows.h: keeps the OLD and NEW rows of deferred triggers until the transaction ends.
 *
 * The rows are the records of a log that spills to a file. The log only grows, because a rollback
 * to a savepoint can return an event to the queue.
 */
#ifndef CAIRN_SERVER_ROUTINE_TRIGGER_ROWS_H
#define CAIRN_SERVER_ROUTINE_TRIGGER_ROWS_H

#include "server/routine/routine_int.h"

/* Stores the rows of `call`, and sets *offset to their position. */
int trigger_rows_save(struct task *task, struct session *s, const struct trigger_call *call,
                      uint64_t *offset, struct err *err) MUST_CHECK;
/* Gives `call` the rows that were stored at `offset`. They are allocated in `arena`. */
int trigger_rows_load(struct task *task, struct session *s, uint64_t offset, struct arena *arena,
                      struct trigger_call *call, struct err *err) MUST_CHECK;

#endif
