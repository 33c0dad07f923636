/* txn_copy_conflicts.h: the rw-conflicts of a SERIALIZABLE transaction that reads a resharded table
 * with a snapshot from before the resharding (resharding.md, T10).
 *
 * The writers that such a reader misses have their predicate locks on the old physical table, at
 * the leaders of its groups. The reader's leader asks them with TXN_OP_COPY_CONFLICTS:
 *
 *     request   physical table (u64), snapshot (u64), whether to include its own origin (u8)
 *     response  out and ahead of struct serial_edges (u64 each)
 */
#ifndef CAIRN_STORAGE_TXN_TXN_COPY_CONFLICTS_H
#define CAIRN_STORAGE_TXN_TXN_COPY_CONFLICTS_H

#include "storage/txn/group/txn_group.h"

/* Adds these conflicts to the reading transaction, if there can be any. The call may wait. It fails
 * with serialization_failure (40001) if a leader no longer knows the writers. */
int txn_copy_add_conflicts(struct task *task, struct txn_group *g, const struct kv_read *read,
                           storage_id storage, struct txn_result *result,
                           struct err *err) MUST_CHECK;
int txn_eval_copy_conflicts(struct task *task, struct txn_group *g, const struct txn_call *call,
                            struct txn_result *result, struct err *err) MUST_CHECK;

#endif
