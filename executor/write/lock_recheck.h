/* lock_recheck.h: locks rows that were read at the statement's snapshot, for UPDATE, DELETE, MERGE
 * and SELECT ... FOR UPDATE.
 *
 * Under READ COMMITTED, another transaction may change a row before its lock is granted. The newest
 * version then replaces the one that was read, and the caller runs the steps of the recheck on it
 * (planner/rewrite/recheck.h).
 */
#ifndef CAIRN_EXECUTOR_WRITE_LOCK_RECHECK_H
#define CAIRN_EXECUTOR_WRITE_LOCK_RECHECK_H

#include "executor/exec_int.h"
#include "planner/plan/plan_write.h"

/* How a locking clause treats the rows that a WITH query of its statement has updated. */
enum relock_with_writes : uint8_t { WITH_WRITES_NONE, WITH_WRITES_SKIPPED, WITH_WRITES_RETURNED };

struct relock {
    struct exec *x;
    const struct kv_schema *schema;
    uint8_t mode, wait;
    const char *table;       /* The table name for the NOWAIT error message. LOCK_ROWS sets it. */
    const uint32_t *columns; /* The batch columns that come from this relation. */
    const uint32_t *ids;     /* The stable column ID of each of `columns`. */
    uint32_t n_columns;
    uint32_t key; /* The batch column that holds each row's encoded key. */
    const uint32_t *types;
    /* For KEY SHARE locks, the positions in `columns` of the values that must not change. */
    const uint32_t *keys;
    uint32_t n_keys;
    uint32_t ctid_suffix; /* See plan_lock_rel.ctid_suffix. */
    uint8_t backoff;      /* An enum lock_backoff_scope. */
    /* The keys are the present ones of locked rows, and must not be followed again. */
    bool has_locked_input;
    bool is_locking_clause; /* The locks are those of FOR UPDATE or a similar clause. */
    bool is_sorted;         /* The rows must be waited for in their order (transactions.md, W7). */
    enum relock_with_writes with_writes;
};

struct relock_step {
    const struct plan_recheck *plan;
    struct program program; /* A simple one is absent until a row has changed. */
    struct relock_step *next;
};

/* Locks each row of a dense batch for which live[i] is set and the key is not null. Clears live[i]
 * if the row was deleted or skipped. If the row was updated, replaces it in the batch with its
 * newest version and sets changed[i]. */
int relock_rows(const struct relock *l, struct batch *rows, bool *live, bool *changed,
                struct err *err) MUST_CHECK;
/* Clears `live` for the rows that writers_claim has recorded, without strengthening their locks. A
 * row stays live if it had moved, so that the statement wrote another row under its key. */
int relock_skip_written(const struct relock *l, uint32_t table_oid, struct batch *rows, bool *live,
                        struct err *err) MUST_CHECK;
/* Reverts the replacement of row `i` of `rows`, which was copied from row `at` of `original`. */
void relock_restore(const struct relock *l, struct batch *rows, uint32_t i,
                    const struct batch *original, uint32_t at);
/* Prepares the list of struct plan_recheck that starts at `first`. *out is NULL if that is 0. */
MUST_CHECK int relock_open_steps(struct exec *x, plan_off first, struct relock_step **out,
                                 struct err *err);
/* Runs the steps on the changed rows, and clears live[i] for those that are dropped. */
MUST_CHECK int relock_recheck(struct exec *x, struct relock_step *steps, struct batch *rows,
                              bool *live, const bool *changed, struct err *err);
/* Returns whether a row is skipped if its own transaction has replaced the version that was read.
 * FOR UPDATE does that in PostgreSQL. */
bool relock_skips_rewritten(const struct relock *l);

#endif
