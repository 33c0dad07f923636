/* update_lock.h: chooses the row lock of an UPDATE that assigns a column of a unique key.
 *
 * Only a change of the key's value needs FOR UPDATE, which conflicts with foreign key checks
 * (transactions.md, U5). The mode is predicted from the versions that the statement has read, and
 * raised if the locked versions turn out to need it. All batches are dense.
 */
#ifndef CAIRN_EXECUTOR_WRITE_UPDATE_LOCK_H
#define CAIRN_EXECUTOR_WRITE_UPDATE_LOCK_H

#include "executor/write/lock_recheck.h"
#include "executor/write/write_int.h"

/* Sets lock->mode for the live rows. `set` has the assignments of the first `set_count` columns. */
MUST_CHECK int update_lock_predict(const struct target *t, const struct program *set,
                                   uint32_t set_count, const struct batch *rows, const bool *live,
                                   struct relock *lock, struct err *err);
/* Takes FOR UPDATE on those of the locked rows in `old` whose keys differ in `new_rows`. */
MUST_CHECK int update_lock_raise(const struct target *t, const struct relock *lock,
                                 const struct batch *old, const struct batch *new_rows,
                                 struct err *err);
/* Returns whether a foreign key could reference the column at this position of the full row. */
bool update_lock_is_key(const struct target *t, uint32_t column);

/* Keeps the statement's row locks from announcing writes (transactions.md, W4) if it may wait for
 * another transaction, or skip the row, between a lock and its write. `programs` run in between. */
void target_limit_announcements(struct target *t, const struct program *programs, uint32_t count);

#endif
