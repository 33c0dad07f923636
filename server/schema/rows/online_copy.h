/* online_copy.h: drives the rounds of a copy of tables that are being written, up to the switch
 * (resharding.md, T2, T5 and T17 to T22).
 *
 * The driver runs rounds until one is short. It then requests ACCESS EXCLUSIVE with a short
 * timeout, and runs the last round. If the locks or that round take too long, it lets the waiting
 * statements go on and tries again. The caller defines what a round does, and makes the switch.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_ONLINE_COPY_H
#define CAIRN_SERVER_SCHEMA_ROWS_ONLINE_COPY_H

#include "base/runtime/task.h"
#include "storage/kv_stage.h"

struct ddl;
struct job;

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
    /* These two are NULL for a copy within one transaction. The driver sets the stage's round. The
     * locks of a job can be released at any time, so its rounds may use d->txn only for what a
     * rollback does not affect, or through online_copy_use_locks. */
    struct job *job;
    struct kv_stage *stage;
    /* The driver holds back garbage collection in the groups of these tables, as far as the rounds
     * need it, and at `hold_max` unless that is 0. */
    struct kv_tables held;
    hlc_time hold_max;
    /* A job's new tables, which an archive can copy before the switch (job_archive.h). */
    struct kv_tables targets;
    bool keeps_timestamps; /* The rounds write versions with the timestamps of the sources. */
    /* The current round. To resume a copy, set it to the last round that was recorded. The driver
     * then runs that round first. `ts` is 0 for a new copy. */
    struct copy_round round;
    /* Runs or continues `round`. A job records the round before it does anything else. */
    int (*run_round)(struct online_copy *copy, struct err *err);
    void *arg;
    bool has_other_work;  /* While the rounds keep this set, the driver does not try to switch. */
    bool keeps_snapshots; /* d->txn is a client's transaction, which may have open cursors. */

    bool is_locked; /* While this is set, a round must not pause or pace itself. */

    /* The remaining members are private. */
    uint32_t lock_count, own_count, savepoint;
    uint32_t overrun_count, outlasted_count, throttle_level;
    uint64_t lock_timeout_ms, switch_ms, waited_ms, outlasted_ms_min;
    bool is_using_locks;
    /* A job of the node itself that has a lock_timeout relieves an overloaded node (T18). */
    bool is_urgent;
    void (*on_deadlock)(struct kv_client *client, const char *report); /* That of the session. */
    mono_ns unlock_at, held_at;
    bool is_archived; /* An archive with indexes is scheduled, and the tables are large. */
    mono_ns archive_wait_began;
    hlc_time archived_ts;    /* The archive's last complete pass. */
    uint64_t archive_lag_us; /* Its distance from the round at which the copy first saw it. */
    hlc_time hold;
    uint32_t *order;
    uint64_t stalled_ms; /* The total duration of an automatic copy's failed lock requests. */
    mono_ns waiters_checked_at;
};

/* Returns 0 when the relations are locked and a round has copied all their changes. It fails with
 * lock_not_available (55P03) if the same transactions keep a user's statement waiting for
 * lock_timeout. An automatic copy waits without a limit, but fails as copy_yield.h describes. */
MUST_CHECK int online_copy_run(struct online_copy *copy, struct err *err);
/* A job's step returns its error through this function. A step that is repeated within its
 * transaction would otherwise keep the locks of the switch while it copies. */
int online_copy_fail(struct online_copy *copy, struct err *err);
/* A round calls this between pieces of work, in any fiber on the statement's core. It renews the
 * hold. If the last round has taken too long, it releases the locks by a rollback to a savepoint,
 * and the round goes on as an ordinary one. */
MUST_CHECK int online_copy_tick(struct task *task, struct online_copy *copy, struct err *err);
/* Releases the locks if they are held, so that the current round is not the last. */
MUST_CHECK int online_copy_unlock(struct task *task, struct online_copy *copy, struct err *err);
/* Calls `fn`, which may read the locked relations in d->txn. If the time for the switch runs out,
 * this interrupts `fn`, releases the locks and returns 0. */
MUST_CHECK int online_copy_use_locks(struct online_copy *copy,
                                     int (*fn)(struct online_copy *copy, struct err *err),
                                     struct err *err);
/* Makes schema changes of the relations wait for the job, as they do at first, or lets them go. */
void online_copy_reserve(struct task *task, struct online_copy *copy, bool is_reserved);

#endif
