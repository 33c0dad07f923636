/* foreign.h: foreign key checks and referential actions for the events of after_queue.h.
 *
 * A key is an array of values in the order of plan_foreign_key.columns. On the referencing side a
 * check looks for the referenced row and locks it FOR KEY SHARE. On the referenced side (`reverse`)
 * it looks for a row that still references a removed key. The session runs the actions and keeps
 * the violations of deferred constraints (exec_env.foreign).
 */
#ifndef CAIRN_EXECUTOR_WRITE_FOREIGN_H
#define CAIRN_EXECUTOR_WRITE_FOREIGN_H

#include "executor/write/write_int.h"

enum { FOREIGN_COLUMNS_MAX = 64 };

struct foreign_key {
    const struct plan_foreign_key *plan;
    struct target *target;
    struct after_queue *queue; /* Receives the events of the key's actions. */
    bool rows_may_be_gone;     /* The referencing rows may have been changed again or deleted. */
    /* The key, or its variant for one partition, that `read` was taken for. Setting it to NULL
     * makes the next search take a new snapshot. */
    const struct plan_foreign_key *searched;
    struct kv_read read;
    struct program choice; /* Finds the referenced partition. It is opened at its first use. */
};

/* Returns whether writing a row needs a foreign key check or a referential action. `old` or
 * `new_rows` may be NULL. */
bool foreign_is_affected(struct target *t, const struct plan_foreign_key *f,
                         const struct batch *old, const struct batch *new_rows, uint32_t row);
/* Checks one key. Fails with foreign_key_violation (23503) unless the constraint is deferred. */
MUST_CHECK int foreign_check(struct foreign_key *key, const struct datum *values, struct err *err);
/* Runs the action for `count` consecutive keys. new_values is NULL for deleted rows; otherwise
 * `count` is 1. */
MUST_CHECK int foreign_act(struct foreign_key *key, const struct datum *values,
                           const struct datum *new_values, uint32_t count, struct err *err);
/* Returns whether foreign_check must follow foreign_act. */
bool foreign_checks_action(const struct foreign_key *key);
/* Runs the action for one key, followed by the check if that is needed. */
MUST_CHECK int foreign_enforce(struct foreign_key *key, const struct datum *values,
                               const struct datum *new_values, struct err *err);
/* Checks at most BATCH_ROWS consecutive keys with few requests, and sets passes[i] for those that
 * need no foreign_check. It reports no violation itself. */
MUST_CHECK int foreign_check_batch(struct foreign_key *key, const struct datum *values,
                                   uint32_t count, bool *passes, struct arena *arena,
                                   struct err *err);

#endif
