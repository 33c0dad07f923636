/* txn_shared_read.h: snapshots and scans on a core other than the group's (transactions.md, R24 to
 * R26).
 *
 * Such a read uses only what the group's core has published. It never waits for a transaction and
 * never fails. Whatever it cannot decide is left to the group's core.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_SHARED_READ_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_SHARED_READ_H

#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_scan.h"

/* Answers a TXN_OP_OPEN, or leaves `result` unchanged. The lock table must have a summary. */
void txn_shared_open(struct txn_group *g, const struct txn_call *call, struct txn_result *result);
/* Returns a snapshot that has exactly the rows which the read must see in the spans, or NULL. */
struct lsm_snapshot *txn_shared_pin(struct task *task, struct txn_group *g,
                                    const struct kv_read *read, const struct txn_scan_spec *spec);

#endif
