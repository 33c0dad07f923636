/* txn_reclaim.h: the grace period in which a new leader restores the locks and uncommitted rows of
 * the running transactions. docs/internals/failover.md describes the protocol. */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_RECLAIM_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_RECLAIM_H

#include "storage/txn/entry/txn_lock_report.h"
#include "storage/txn/group/txn_group.h"

/* Starts the fiber of the grace period if one is due and the node is ready. */
void txn_reclaim_start(struct txn_group *g);
/* Returns whether the request has to wait for the end of the grace period. */
bool txn_reclaim_delays(const struct txn_group *g, const struct txn_call *call);

/* txn_reclaim_serve.c. Registers the handler with which every node answers new leaders. */
void txn_reclaim_register(struct kv *kv);

enum txn_restored {
    TXN_IS_RESTORED,
    TXN_IS_IN_LOG, /* The transaction is prepared or has an outcome, and needs nothing. */
    TXN_IS_LOST,
};

/* txn_restore.c. Restores one transaction from its report, or from the predecessor's `handover` if
 * the report has no operations. After `deadline_ns`, it neither waits nor replays a large log. */
enum txn_restored txn_restore(struct task *task, struct txn_group *g,
                              const struct txn_lock_report *report, const struct buf *handover,
                              uint64_t deadline_ns);

#endif
