/* kv_statement_snapshot.h: one snapshot for a statement and those that its STABLE functions run. */
#ifndef CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H
#define CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H

#include "storage/kv.h"

/* kv_stmt_begin with a snapshot that holds for every storage, also for those not named here: all
 * groups are asked, as for REPEATABLE READ. */
int kv_stmt_begin_whole(struct task *task, struct kv_txn *txn,
                        const struct kv_schema *const *schemas, uint32_t n_schemas,
                        const uint8_t *modes, struct kv_read *read, struct err *err) MUST_CHECK;
/* `read` sees of other transactions what `whole`, of the same transaction, does. */
void kv_read_share(struct kv_read *read, const struct kv_read *whole);

#endif
