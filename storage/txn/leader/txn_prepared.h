/* txn_prepared.h: the leader's handlers for PREPARE TRANSACTION and related statements
 * (group/txn_prepared_set.h).
 *
 * - TXN_OP_PARK prepares the calling transaction in this group. The body is the gateway's note at
 *   the anchor group, which the call names, and is empty in other groups. The response is empty.
 * - TXN_OP_ADOPT transfers a prepared transaction's locks to the calling transaction. The body is
 *   the prepared transaction's ID (u32, u32, u64) and whether to commit it (u8). The response has
 *   no incarnation if that transaction is not in this group. The status is TXN_BUSY while another
 *   transaction has adopted it. From BACKUP_PREPARED_LEVEL on, the response's body is a u8 1.
 * - TXN_OP_PARKED with an empty body lists the prepared transactions whose anchor is this group, as
 *   pairs of an ID and a note. With the body "?", it returns a u8 that says whether the calling
 *   transaction is prepared in this group or may still become so.
 * - TXN_OP_PARKED with an enum txn_parked_ask (u8) needs BACKUP_PREPARED_LEVEL. It returns the
 *   calling transaction's enum kv_prepared_state (u8), and for TXN_PARKED_ITEMS the items of its
 *   KEEP entry.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_PREPARED_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_PREPARED_H

#include "storage/txn/group/txn_prepared_set.h"

int txn_eval_park(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_adopt(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_parked(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;

#endif
