/* kv_skew.h: SERIALIZABLE transactions in a simulator, and the proof that they have an order.
 *
 * Each reads a few rows of a small table that lies in several groups, or all of it, and writes
 * others, or none. A row holds the number of its writer, so it is known afterwards who saw whom and
 * who overwrote whom: these dependencies must have no circle (Adya's G2).
 */
#ifndef CAIRN_TESTS_SIM_KV_SKEW_H
#define CAIRN_TESTS_SIM_KV_SKEW_H

#include "base/prng.h"
#include "tests/support/kv_rows.h"

enum { SKEW_ROWS = 6, SKEW_TXNS = 4000, SKEW_UNREAD = -1 };

struct kv_skew {
    struct kv_rows_table table; /* rows 0 to SKEW_ROWS - 1, with 0 in them at first */
    uint32_t n;
    struct skew_txn {
        bool committed;
        uint8_t wrote;          /* a bit a row; it has read these too */
        int32_t saw[SKEW_ROWS]; /* the writers' numbers */
    } txns[SKEW_TXNS];          /* by number, from 1 */
};

/* All of a transaction but its commit. *committed: where the caller notes that; NULL: no more. */
int kv_skew_play(struct task *task, struct kv *kv, struct kv_txn *txn, struct kv_skew *skew,
                 struct prng *prng, bool **committed, struct err *err) MUST_CHECK;
/* A transaction that lies on a circle or behind one; 0: there is none. */
uint32_t kv_skew_find_circle(struct kv_skew *skew);

#endif
