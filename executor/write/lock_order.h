/* lock_order.h: locks sorted rows of several Raft groups, partitions or tables without deadlocks.
 *
 * Clients sort rows to lock them in the same order as other transactions do. That order can cost a
 * request for each row, and UPDATE and DELETE do not follow it, because they go group by group.
 *
 * The locks are therefore divided into runs. A run belongs to one table and one group, and its rows
 * are sorted, so it agrees with both orders. If there are many rows, a run belongs to one tablet.
 * Only the first run may wait for long. If a later run is blocked, all locks are released, and the
 * next attempt starts with that run. The last attempt follows the order of the rows and waits
 * (transactions.md, W7).
 */
#ifndef CAIRN_EXECUTOR_WRITE_LOCK_ORDER_H
#define CAIRN_EXECUTOR_WRITE_LOCK_ORDER_H

#include "executor/write/lock_recheck.h"

/* Waits of these lengths end before a leader reports them to the deadlock detector. */
enum { LOCK_ORDER_WAIT_NS_FIRST = 20000000, LOCK_ORDER_WAIT_NS_MAX = 80000000 };

struct lock_order;

/* A dense batch with the flags of relock_rows. The struct is in the arena of `rows`. */
struct lock_batch {
    struct batch *rows;
    bool *live, *changed;
    struct batch *original; /* A copy of `rows` that exists during lock_order_run. */
    struct lock_batch *next;
};

/* Lists the locks that the batches need in `count` relations. Returns NULL if relock_rows for one
 * relation after another follows the order of the rows. The result is in the first batch's arena.
 */
struct lock_order *lock_order_plan(const struct relock *rels,
                                   const struct plan_lock_rel *const *plans, uint32_t count,
                                   struct lock_batch *batches);
/* Has the effect of relock_rows for each relation. All rows must be live and unchanged. */
MUST_CHECK int lock_order_run(struct lock_order *order, struct err *err);

#endif
