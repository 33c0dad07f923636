/* txn_prepared.h: the leader's answers about parked transactions (group/txn_prepared_set.h).
 *
 *     PARK     the note; nothing but at the anchor, which the call names. Answer: nothing
 *     ADOPT    the parked one (u32 u32 u64), commits (u8). The answer has no incarnation if that is
 *              not here; BUSY while another heir has it
 *     PARKED   nothing. Answer: (transaction, note) x n, of those whose anchor this is.
 *              With a body: u8, whether the calling transaction is parked here or still may be
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_PREPARED_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_PREPARED_H

#include "storage/txn/group/txn_prepared_set.h"

int txn_eval_park(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_adopt(struct txn_group *g, const struct txn_call *call, struct txn_result *result,
                   struct err *err) MUST_CHECK;
int txn_eval_parked(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;

#endif
