/* foreign.h: foreign key checks and referential actions for the events of after_queue.h.
 *
 * A key is an array of values in the order of plan_foreign_key.columns. On the referencing side a
 * check looks for the referenced row and locks it FOR KEY SHARE. On the referenced side (`reverse`)
 * it looks for a row that still references a removed key. The session runs the actions, checks
 * the new references of deferrable keys when they are due (foreign_due.h), and keeps the removed
 * keys that violate a deferred constraint (exec_env.foreign).
 */
#ifndef CAIRN_EXECUTOR_WRITE_FOREIGN_H
#define CAIRN_EXECUTOR_WRITE_FOREIGN_H

#include "executor/write/write_int.h"

enum { FOREIGN_COLUMNS_MAX = 64 };

struct foreign_key {
    const struct plan_foreign_key *plan;
    struct target *target;
    /* The queue that receives the AFTER events of the foreign key's referential actions. */
    struct after_queue *queue;
    /* True if the referencing rows may have been updated again or deleted since their check was
     * queued. */
    bool rows_may_be_gone;
    /* The foreign key, or its variant for one partition, for which the snapshot `read` was taken.
     * Setting this to NULL makes the next search take a new snapshot. */
    const struct plan_foreign_key *searched;
    struct kv_read read;
    /* The expression that finds the referenced partition for a key. It is opened at its first use.
     */
    struct program choice;
};

/* Returns whether writing a row needs a foreign key check or a referential action. `old` or
 * `new_rows` may be NULL. */
bool foreign_is_affected(struct target *t, const struct plan_foreign_key *f,
                         const struct batch *old, const struct batch *new_rows, uint32_t row);
/* Checks the foreign key for one set of key `values`. Fails with foreign_key_violation (23503) on a
 * violation, unless the constraint is deferred. */
MUST_CHECK int foreign_check(struct foreign_key *key, const struct datum *values, struct err *err);
/* Runs the referential action, such as CASCADE, for `count` keys that are stored one after another
 * in `values`. `new_values` is NULL if the referenced rows were deleted. Otherwise it holds the
 * updated keys. *has_acted is false if several updated keys must be passed one at a time. */
MUST_CHECK int foreign_act(struct foreign_key *key, const struct datum *values,
                           const struct datum *new_values, uint32_t count, bool *has_acted,
                           struct err *err);
/* Returns whether the constraint must still be checked with foreign_check after foreign_act has run
 * its referential action. */
bool foreign_checks_action(const struct foreign_key *key);
/* Runs the referential action for one removed or changed key, and then checks the constraint if
 * that is needed. */
MUST_CHECK int foreign_enforce(struct foreign_key *key, const struct datum *values,
                               const struct datum *new_values, struct err *err);
/* Checks at most BATCH_ROWS keys, stored one after another in `values`, with few storage requests.
 * Sets passes[i] if key i satisfies the foreign key. It reports no violation itself, so the caller
 * must call foreign_check for the other keys. */
MUST_CHECK int foreign_check_batch(struct foreign_key *key, const struct datum *values,
                                   uint32_t count, bool *passes, struct arena *arena,
                                   struct err *err);

/* At most BATCH_ROWS referencing keys of one foreign key, stored one after another in `values`. */
struct foreign_batch {
    struct foreign_key *key;
    const struct datum *values;
    uint32_t count;
    /* Set by foreign_lock_parents. Key i satisfies the foreign key if results[i] is not NULL and
     * points to KV_ROW_OK. Nothing is known about the other keys. */
    const uint8_t **results;
    bool may_use_leases; /* Whether kv_check_leased_keys may replace the locks. */
};

/* Returns whether foreign_lock_parents should check `count` keys of `f`, which is in `plan`. */
bool foreign_may_lock_parents(const struct exec *x, const struct exec_plan *plan,
                              const struct plan_foreign_key *f, uint32_t count);
/* Finds and locks the rows that all batches reference, with at most one request for each Raft
 * group, or two if a secondary index is referenced. Where kv_may_lock_keys rules that out, it scans
 * for each batch. It does not wait for other transactions and reports no violation. */
MUST_CHECK int foreign_lock_parents(struct exec *x, struct foreign_batch *batches, uint32_t count,
                                    struct arena *arena, struct err *err);

#endif
