/* kv_statement_snapshot.h: lets a statement share its snapshot with the statements that its STABLE
 * functions run, and rule out read restarts (transactions.md, R16 and R18). */
#ifndef CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H
#define CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H

#include "storage/kv.h"

/* This may be added to a mode of kv_stmt_begin if only the checks of foreign keys use the table. A
 * READ COMMITTED snapshot then does not ask its leaders in other regions, as under R11. */
enum { KV_ONLY_CHECKED = 0x80 };

/* Acts as kv_stmt_begin, but acquires a snapshot that is valid for every table, including those not
 * in `schemas`. It contacts all Raft groups, as REPEATABLE READ does. */
int kv_stmt_begin_all_groups(struct task *task, struct kv_txn *txn,
                             const struct kv_schema *const *schemas, uint32_t n_schemas,
                             const uint8_t *modes, struct kv_read *read,
                             struct err *err) MUST_CHECK;
/* Asks for a snapshot below the commits in progress for the transaction's next statement, whose
 * scans then need not wait for them (R22). It has no effect on a snapshot that holds for all
 * tables. */
void kv_snapshot_precede_commits(struct kv_txn *txn);
/* Makes `read` see the same changes of other transactions as `whole`. Both must belong to the same
 * transaction. */
void kv_read_share(struct kv_read *read, const struct kv_read *whole);
/* Declares that the transaction's earlier statements will read no more. Under READ COMMITTED, it
 * then keeps no row versions, unless it has exported a snapshot. */
void kv_txn_release_snapshots(struct kv_txn *txn);

/* Returns whether the snapshot needs no read restarts in the groups that were asked for it. */
static inline bool kv_read_is_final(const struct kv_read *read)
{
    return !read->n_pending;
}
/* Raises the snapshot of a READ COMMITTED statement that has just begun, and has not read yet,
 * above every acknowledged commit. The snapshot is then final. Fails as kv_stmt_begin does. */
int kv_read_finalize(struct task *task, struct kv_txn *txn, struct kv_read *read,
                     struct err *err) MUST_CHECK;

#endif
