/* lock_recheck.h: locking rows that were read at the statement's snapshot, for UPDATE, DELETE,
 * MERGE and SELECT ... FOR UPDATE.
 *
 * Under READ COMMITTED a row may have changed while it was waited for. Its newest version then
 * takes the place of the one that was read, and the caller asks its conditions again.
 */
#ifndef CAIRN_EXECUTOR_WRITE_LOCK_RECHECK_H
#define CAIRN_EXECUTOR_WRITE_LOCK_RECHECK_H

#include "executor/exec_int.h"

struct relock {
    struct exec *x;
    const struct kv_schema *schema;
    uint8_t mode, wait;
    const char *table;       /* of LOCK_ROWS */
    const uint32_t *columns; /* columns of the batch that come from this relation ... */
    const uint32_t *ids;     /* ... and their stable ids */
    uint32_t n_columns;
    uint32_t key; /* column with the key bytes */
    const uint32_t *types;
    const uint32_t *keys; /* KEY SHARE: of the columns, those that must not change */
    uint32_t n_keys;
};

/* Locks the live rows of a dense batch whose key is not null; live[i] is cleared for rows that are
 * gone, changed[i] set for rows with a new version in place. */
int relock_rows(const struct relock *l, struct batch *rows, bool *live, bool *changed,
                struct err *err) MUST_CHECK;
/* Rows with a new version must still qualify: live[i] is cleared for those that fail p. */
int relock_recheck(struct exec *x, struct program *p, struct batch *rows, bool *live,
                   const bool *changed, struct err *err) MUST_CHECK;

#endif
