/* kv_private_range.h: continues the bulk load of a new table in another group (ranges.md, N16). */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_PRIVATE_RANGE_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_PRIVATE_RANGE_H

#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_txn.h"

/* Gives the end of a private table to `target`. That range must never have had rows. The target of
 * an index must be a member of its table. After an error, the transaction cannot commit. */
int kv_private_assign(struct task *task, struct kv_txn *txn, struct kv_private *table,
                      const struct kv_range *end, uint32_t target, struct err *err) MUST_CHECK;
/* Remembers a change of a private table for the groups that join it later. `op` is an enum lock_op,
 * and `creation` an enum lock_creation. It ignores other tables. */
void kv_private_note_change(struct kv_txn *txn, uint8_t op, uint8_t creation,
                            const struct kv_schema *schema);
/* Creates the tables again in the groups that joined them after a rolled-back savepoint. */
void kv_private_rejoin(struct task *task, struct kv_txn *txn, uint32_t savepoint);

#endif
