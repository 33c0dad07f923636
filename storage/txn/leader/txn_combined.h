/* txn_combined.h: serves requests that hold several operations (entry/txn_operation.h) at a Raft
 * group's leader. Each operation goes through txn_eval as if it were a request of its own. */
#ifndef CAIRN_STORAGE_TXN_TXN_COMBINED_H
#define CAIRN_STORAGE_TXN_TXN_COMBINED_H

#include "storage/txn/leader/txn_leader.h"

/* Executes the operations of a TXN_OP_BATCH in order, and stops after a write that has left a row
 * unwritten (transactions.md, W1). The last operation may be a COMMIT (W6). If that has no definite
 * result, the request still succeeds, and its response has no item for the COMMIT. */
int txn_eval_combined(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err) MUST_CHECK;
/* Applies the buffered writes that precede the body of `call`, unless they were applied before, and
 * removes them from `call`. The request itself may be served only if the function returns 0 and
 * result->status is TXN_OK. */
int txn_apply_buffered_writes(struct task *task, struct txn_group *g, struct txn_call *call,
                              struct txn_result *result, struct err *err) MUST_CHECK;

#endif
