/* kv_bulk.h: when a statement may load a table in bulk (transactions.md, B6).
 *
 * A bulk load writes rows straight into the tablets of a table that only its own transaction can
 * see. All rows of a load have one sequence number, so a read or a rollback takes either all of
 * them or none. A table therefore holds the load of one statement only.
 */
#ifndef CAIRN_STORAGE_KV_BULK_H
#define CAIRN_STORAGE_KV_BULK_H

#include "storage/kv.h"

/* Returns whether the statement whose read snapshot is `statement` may bulk load the table and its
 * indexes with kv_bulk_write. It may if only this transaction can see the table
 * (kv_storage_is_private) and no earlier statement has loaded it, not even one that was rolled
 * back. */
bool kv_bulk_may_load(const struct kv_txn *txn, const struct kv_schema *schema,
                      const struct kv_read *statement);
/* Returns whether the transaction has built an index on an existing table since the read with
 * sequence number `read_seq` began. That read would find the index empty, so its query plan must
 * not use the index. */
bool kv_bulk_built_index_since(const struct kv_txn *txn, uint32_t read_seq);
/* Freezes a physical table, so that older snapshots see the rows with which it is committed
 * (transactions.md, S18). Until the cluster's upgrade is finalized, they fail as after a rewrite.
 * Does nothing unless the transaction has created the physical table. */
MUST_CHECK int kv_bulk_freeze(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                              struct err *err);

#endif
