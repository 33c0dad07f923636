/* online_copy.h: drives the rounds of a copy of tables that are being written, up to the switch
 * (resharding.md, T2, T5 and T17).
 *
 * The driver runs rounds until one is short. It then requests ACCESS EXCLUSIVE with a short
 * timeout, and runs the last round. If the locks or that round take too long, it lets the waiting
 * statements go on and tries again. The caller defines what a round does, and makes the switch.
 */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_ONLINE_COPY_H
#define CAIRN_SERVER_SQL_DDL_ROWS_ONLINE_COPY_H

#include "base/runtime/task.h"
#include "storage/kv_stage.h"

struct ddl;

/* A round copies the changes in (known, ts], or all rows as of `ts` if `known` is 0. */
struct copy_round {
    uint32_t number;
    hlc_time known, ts;
};

struct online_copy {
    struct ddl *d;        /* The statement that makes the switch. Its transaction gets the locks. */
    const uint32_t *oids; /* The relations to lock for the switch. */
    uint32_t oid_count;
    struct kv_tables sources;
    /* The job's stage, or NULL for a copy within one transaction. The driver sets its round, and
     * maintains the garbage collection hold on the sources. */
    struct kv_stage *stage;
    /* The current round. To resume a copy, set it to the last round that was recorded. The driver
     * then runs that round first. `ts` is 0 for a new copy. */
    struct copy_round round;
    /* Runs or continues `round`. A job records the round before it does anything else. */
    int (*run_round)(struct online_copy *copy, struct err *err);
    void *arg;
    /* After this many attempts the copy fails with lock_not_available (55P03). 0 sets no limit. */
    uint32_t attempts_max;
    /* Whether the locks may also be released between ticks. The rounds must then not rely on them,
     * and must do nothing in the transaction that a rollback would affect. */
    bool may_unlock_any_time;

    bool is_locked; /* While this is set, a round must not pause or pace itself. */

    /* The remaining members are private. */
    uint32_t lock_count, own_count, savepoint, overrun_count;
    mono_ns unlock_at, held_at;
    hlc_time hold;
    uint32_t *order;
};

/* Returns 0 when the relations are locked and a round has copied all their changes. If the session
 * has set lock_timeout, it replaces the short timeout, and its expiry fails the copy. */
MUST_CHECK int online_copy_run(struct online_copy *copy, struct err *err);
/* A round calls this between pieces of work, in any fiber on the statement's core. It renews the
 * hold. If the last round has taken too long, it releases the locks by a rollback to a savepoint,
 * and the round goes on as an ordinary one. */
MUST_CHECK int online_copy_tick(struct task *task, struct online_copy *copy, struct err *err);
/* Releases the locks if they are held, so that the current round is not the last. */
MUST_CHECK int online_copy_unlock(struct task *task, struct online_copy *copy, struct err *err);

#endif
