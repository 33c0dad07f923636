/* kv_yield.h: lets a statement give up its locks and run again instead of deadlocking.
 *
 * A statement takes the rows of several tablets or partitions in another order than PostgreSQL
 * does, so it can be part of a cycle that the application could not have avoided. It then yields.
 * Its wait fails with KV_RETRY_GATE, and the session rolls it back, calls kv_yield_pause and
 * repeats it (transactions.md, W10).
 */
#ifndef CAIRN_STORAGE_KV_YIELD_H
#define CAIRN_STORAGE_KV_YIELD_H

#include "storage/kv.h"

enum { KV_FUTILE_YIELDS_MAX = 4 };

/* The state of one statement, for all its attempts. The session sets the first two members, and
 * initializes the others to zero. */
struct kv_yield {
    bool (*can_repeat)(const struct kv_yield *yield);
    const void *session;

    uint64_t row_count;       /* See kv_yield_count_rows. */
    uint32_t count;           /* How often the statement has yielded. */
    uint32_t futile_count;    /* How often the cycle has remained nevertheless. */
    struct kv_txn_id blocker; /* The transaction for which it was waiting the last time. */
    hlc_time blocked_since;
    enum { KV_YIELD_NONE, KV_YIELD_ASKED, KV_YIELD_PAUSED, KV_YIELD_FUTILE } state;
    /* The transactions that have waited for locks of earlier statements in those cycles. */
    struct kv_txn_id futile_for[KV_FUTILE_YIELDS_MAX];
};

/* Makes `yield`, which may be NULL, that of the running statement. Returns the previous one. */
struct kv_yield *kv_yield_exchange(struct kv_txn *txn, struct kv_yield *yield);
/* If the statement has yielded in a cycle, waits for a limited time until its blocker has ended. */
MUST_CHECK int kv_yield_pause(struct task *task, struct kv_txn *txn, struct kv_yield *yield,
                              struct err *err);

#endif
