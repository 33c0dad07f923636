/* sequence_lease.h: leases a sequence's row to one session for a few milliseconds.
 *
 *     session   lock, read ── nextval nextval nextval ...           ── lock, read ── nextval
 *     keeper                ╰─ sleeps ──────────────── write, commit
 *     others                    wait for the lock ...               nextval, setval, last_value
 *
 * A lease is one transaction on the row (row_update.h) that hands out many values and then writes
 * only the last one. No values are reserved without being used, and the next transaction that locks
 * the row sees all of them as used. A lease is for a long loop that cannot reach the sequence's
 * counter (storage/kv_counter.h) by a function call.
 *
 * Invariants:
 * 1. The keeper, a fiber on the session's core, ends the lease on time, regardless of what the
 *    session is doing or waiting for. A lease can therefore never be part of a deadlock.
 * 2. The user's transaction commits only after its leases have been written successfully. If a
 *    leader change loses a lease's lock, the lease succeeds only if the row is unchanged. Otherwise
 *    another session may have received the same values.
 * 3. Rows and RAISE messages are sent to the client only after the leases have been written too.
 */
#ifndef CAIRN_SERVER_SEQUENCE_SEQUENCE_LEASE_H
#define CAIRN_SERVER_SEQUENCE_SEQUENCE_LEASE_H

#include "server/sequence/sequence_draw.h"

/* The longest time that a session holds a sequence's row locked to serve a series of nextval calls
 * (a lease). A lock that is held for longer has another cause. */
#define SEQUENCE_LEASE_WAIT_NS UINT64_C(2000000000)

struct sequence_lease {
    /* The current state, which the session advances until `is_over` is set. */
    struct kv_counter_state state;
    uint32_t n_draws; /* The number of values handed out, which the session counts. */
    bool is_over;
    /* The remaining fields belong to the background fiber `keeper`, which ends the lease and writes
     * the sequence's state back. */
    struct kv_counter_state found;
    struct datum key[2];
    struct row_update update;
    struct task *keeper;
    mono_ns until;
    bool is_kept;
};

/* Locks and reads the sequence's row. Sets *out to NULL if the row does not exist. Otherwise the
 * caller must call sequence_lease_start immediately. */
int sequence_lease_open(struct task *task, const struct row_update *row,
                        struct sequence_lease **out, struct err *err) MUST_CHECK;
/* Starts the background fiber that ends the lease `loan` after `duration_ns`, by writing the
 * sequence's state back and unlocking its row. */
void sequence_lease_start(struct task *task, struct sequence_lease *loan, uint64_t duration_ns);
/* Ends the session's lease on the sequence's row if it is still running, waits for the background
 * fiber that writes the row back, and frees the lease. Returns false if the sequence's final state
 * could not be written. */
bool sequence_lease_end(struct task *task, struct sequence_lease *loan) MUST_CHECK;

#endif
