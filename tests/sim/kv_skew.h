/* kv_skew.h: a SERIALIZABLE workload for simulators, and a check that its history is serializable.
 *
 * Each transaction reads some or all rows of a small table that spans several groups, and may write
 * some. A row stores the number of its last writer, so the read and overwrite dependencies can be
 * reconstructed afterwards. They must not form a cycle (Adya's G2).
 */
#ifndef CAIRN_TESTS_SIM_KV_SKEW_H
#define CAIRN_TESTS_SIM_KV_SKEW_H

#include "base/prng.h"
#include "tests/support/kv_rows.h"

enum { SKEW_ROWS = 6, SKEW_TXNS = 4000, SKEW_UNREAD = -1 };

struct kv_skew {
    /* The table has rows 0 to SKEW_ROWS - 1, whose values are initially 0. */
    struct kv_rows_table table;
    bool starts_early; /* Some transactions acquire their snapshot long before they read. */
    uint32_t n;
    struct skew_txn {
        bool committed;
        uint8_t wrote; /* A bitmap of the rows that the transaction wrote. It has also read them. */
        /* For each row, the number of the writer whose value was read, or SKEW_UNREAD. */
        int32_t saw[SKEW_ROWS];
    } txns[SKEW_TXNS]; /* Indexed by transaction number, starting at 1. */
};

/* Runs a random transaction up to its commit, and returns 0 or an error code. Sets *committed to
 * the flag that the caller must set after a successful commit, or to NULL if the history is full.
 */
int kv_skew_play(struct task *task, struct kv *kv, struct kv_txn *txn, struct kv_skew *skew,
                 struct prng *prng, bool **committed, struct err *err) MUST_CHECK;
/* Returns the number of a transaction that is in a dependency cycle or depends on one, or 0 if
 * there is no cycle. */
uint32_t kv_skew_find_circle(struct kv_skew *skew);

#endif
