/* clock_service.h: a clock at the leader of the system group that is above every acknowledged
 * commit (transactions.md, R14 and R15). tests/model/clock_explorer.c checks the protocol.
 *
 *     TXN_OP_CLOCK  request   the sender's wall clock in microseconds (u64), and
 *                             optionally one byte that says that no snapshot will use the answer
 *                   response  base in microseconds (u64), whether snapshots may use the clock (u8)
 *
 * The clock itself is the one that every response carries. The service promises that its clock
 * stays above the base plus the time that has passed since the response.
 *
 * A node in another region adds a lead to its wall clock, which makes up for the time that the
 * response takes. The promise then runs ahead of the real time, as if that node's clock were fast.
 * Only the requests of snapshots move the hybrid clocks there.
 */
#ifndef CAIRN_STORAGE_TXN_CLOCK_SERVICE_H
#define CAIRN_STORAGE_TXN_CLOCK_SERVICE_H

#include "storage/txn/group/txn_group.h"

/* A gateway relies on the promise for this long after it has sent the request. */
#define CLOCK_GRANT_NS (2000 * TXN_MS)
enum {
    CLOCK_RESPONSE_BYTES = 9,
    /* The rates of two monotonic clocks differ by at most one part in this many, as for leases. */
    CLOCK_DRIFT_PARTS = 50,
};

/* Returns a duration that lasts at least `duration` by the clock of any other node. */
static inline uint64_t clock_with_drift(uint64_t duration)
{
    return duration + duration / CLOCK_DRIFT_PARTS;
}

/* Returns whether the cluster uses the service. All nodes must agree on this, so it depends only on
 * the membership record and is not an entry of optimization.def. */
bool clock_service_is_used(const struct kv *kv);
/* Called periodically at the leader of the system group, so that an idle service becomes ready. */
void clock_service_maintain(struct txn_group *g);
int txn_eval_clock(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;

#endif
