/* subscription_store.h: the state of subscriptions, as rows of the table of jobs.
 *
 * Backups leave out the control and status rows. An absent row reads as zeros, so a restored
 * subscription is disabled and has no slot. docs/internals/subscriptions.md has the rules. */
#ifndef CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_STORE_H
#define CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_STORE_H

#include "server/job/job_store.h"

/* Statements and claims lock this row exclusively. A worker's transactions share it. */
struct subscription_control {
    uint64_t epoch, revision, is_enabled;
    char slot[64]; /* It is empty for slot_name = NONE. */
};

struct subscription_progress {
    uint64_t lsn; /* All transactions that committed before it have been applied. */
    uint64_t skip_lsn;
};

/* These are the letters of pg_subscription_rel. */
enum { SUBSCRIPTION_PENDING = 'i', SUBSCRIPTION_COPIED = 'f', SUBSCRIPTION_READY = 'r' };

struct subscription_table {
    uint32_t oid;
    uint64_t state;
    uint64_t lsn;                   /* The table has the transactions that committed before it. */
    uint64_t remote_oid, name_hash; /* These identify the source of its copy, or are 0. */
    uint64_t replay_end_lsn; /* The position from which the stream moved back for it, or 0. */
};

enum subscription_counter {
    SUBSCRIPTION_APPLY_ERRORS,
    SUBSCRIPTION_SYNC_ERRORS,
    SUBSCRIPTION_INSERT_EXISTS,
    SUBSCRIPTION_UPDATE_EXISTS,
    SUBSCRIPTION_UPDATE_MISSING,
    SUBSCRIPTION_DELETE_MISSING,
    SUBSCRIPTION_COUNTER_COUNT
};

/* What the worker of one epoch is doing. Times count from 1970. */
struct subscription_activity {
    uint64_t epoch, apply_pid, copy_pid, copy_oid;
    uint64_t received_lsn, sent_us, received_us;
};

struct subscription_error {
    uint64_t time_us;
    char sqlstate[8], message[400], detail[400], context[512];
};

/* What is wrong at present. It outlives workers and resets of the statistics. */
struct subscription_health {
    uint64_t is_apply_failing, is_copy_failing;
    uint64_t failed_lsn;      /* The applier has recovered once it has passed this position. */
    uint64_t behind_since_us; /* When the oldest change that it lacks may have committed, or 0. */
};

struct subscription_status {
    struct subscription_activity activity;
    uint64_t counts[SUBSCRIPTION_COUNTER_COUNT], reset_us;
    struct subscription_error error; /* The last one. */
    struct subscription_health health;
};

/* The rows of the three structs with these names. The numbers are stored. */
enum subscription_row { SUBSCRIPTION_CONTROL, SUBSCRIPTION_PROGRESS, SUBSCRIPTION_STATUS };

int subscription_store_get(struct job_txn *t, uint32_t oid, enum subscription_row row,
                           enum kv_lock_mode lock, void *out, struct err *err) MUST_CHECK;
int subscription_store_put(struct job_txn *t, uint32_t oid, enum subscription_row row,
                           const void *value, struct err *err) MUST_CHECK;
/* Replaces the contents of `tables`, which maps OIDs to structs in `arena`. */
int subscription_store_get_tables(struct job_txn *t, uint32_t oid, struct arena *arena,
                                  struct intmap *tables, struct err *err) MUST_CHECK;
/* Stores a table, or removes it if its state is 0. */
int subscription_store_put_table(struct job_txn *t, uint32_t oid,
                                 const struct subscription_table *table,
                                 struct err *err) MUST_CHECK;
int subscription_store_remove(struct job_txn *t, uint32_t oid, struct err *err) MUST_CHECK;
/* Lets the transaction commit only within the epoch. Fails with 57014 if the epoch has ended. */
int subscription_store_fence(struct job_txn *t, uint32_t oid, uint64_t epoch,
                             struct err *err) MUST_CHECK;

#endif
