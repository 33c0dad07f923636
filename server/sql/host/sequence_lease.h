/* sequence_lease.h: a sequence's row, lent to a session for some milliseconds.
 *
 *     session   lock, read ── nextval nextval nextval ...              ── lock, read ── nextval ...
 *     keeper                ╰─ sleeps ─────────────────── write, commit
 *     others                    wait for the lock ...                  nextval, setval, last_value
 *
 * A loan is one transaction of the row (row_update.h) that hands out many values before it writes
 * the last. So no value is taken that is not used, and whoever locks the row next sees them all.
 *
 * Invariants
 * 1. The keeper, a fiber on the session's core, ends the loan on time whatever the session does or
 *    waits for: a loan is part of no deadlock.
 * 2. The user's transaction commits only after its loans were kept. A loan whose lock went with a
 *    leader is kept if the row is still as it was found; else its values may be another's too.
 */
#ifndef CAIRN_SERVER_SQL_HOST_SEQUENCE_LEASE_H
#define CAIRN_SERVER_SQL_HOST_SEQUENCE_LEASE_H

#include "server/sql/host/row_update.h"

/* A lock that lasts longer is no loan's. */
#define SEQUENCE_LOAN_WAIT_NS UINT64_C(2000000000)

struct sequence_state {
    int64_t last;
    bool is_called; /* false: `last` is the next value */
};
/* From and to the two columns of the row. */
struct sequence_state sequence_state_of(const struct datum *columns);
void sequence_state_put(struct sequence_state state, struct datum *columns);

struct sequence_loan {
    struct sequence_state state; /* the borrower's to advance, until is_over */
    uint32_t n_draws;            /* the borrower's to count */
    bool is_over;
    /* the keeper's */
    struct sequence_state found;
    struct datum key[2];
    struct row_update update;
    struct task *keeper;
    mono_ns until;
    bool is_kept;
};

/* Locks and reads the row. *out NULL: there is none. Else sequence_loan_start follows at once. */
int sequence_loan_open(struct task *task, const struct row_update *row, struct sequence_loan **out,
                       struct err *err) MUST_CHECK;
void sequence_loan_start(struct task *task, struct sequence_loan *loan, uint64_t duration_ns);
/* Ends it if it is not over, waits for the keeper and frees it. False: it was not kept. */
bool sequence_loan_end(struct task *task, struct sequence_loan *loan) MUST_CHECK;

#endif
