/* kv_deferred_snapshot.h: lets a READ COMMITTED statement acquire its snapshot with its first scan
 * instead of with a request of its own (transactions.md, R9 to R11).
 *
 * Such a statement begins with a provisional snapshot from this node's clock, for which no leader
 * has been asked. That snapshot is valid, but a read at it restarts whenever it finds a recently
 * committed row (R4). A statement that scans nothing keeps it. Any other statement defers: its
 * first scan replaces the provisional snapshot before a row has been read.
 */
#ifndef CAIRN_STORAGE_KV_DEFERRED_SNAPSHOT_H
#define CAIRN_STORAGE_KV_DEFERRED_SNAPSHOT_H

#include "base/buf.h"
#include "storage/kv.h"

/* Describes how a statement reads at its snapshot. */
enum kv_snapshot_use {
    /* The snapshot must be acquired before the statement runs, as kv_stmt_begin does. */
    KV_SNAPSHOT_AT_START,
    /* The statement does nothing that others could observe or delay before its first scan. */
    KV_SNAPSHOT_FOR_SCANS,
    /* As KV_SNAPSHOT_FOR_SCANS, and the first scan is the statement's only one. */
    KV_SNAPSHOT_FOR_ONE_SCAN,
    /* The statement is an INSERT that scans nothing. */
    KV_SNAPSHOT_UNUSED,
};

/* Makes the first scan that is opened with the pointer `read` acquire the statement's snapshot and
 * store it in *read. `read` must hold a provisional snapshot, which stays in use if another
 * statement has begun since, and must outlive the scans that use it. The caller must call
 * kv_snapshot_acquire or kv_snapshot_abandon before it returns to the client. */
void kv_snapshot_defer(struct kv_txn *txn, struct kv_read *read);
/* Acquires a deferred snapshot from all groups of the statement's tables, and fails as
 * kv_stmt_begin does. Does nothing if no snapshot is deferred. */
int kv_snapshot_acquire(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Must follow the last read of a query that has deferred its snapshot and allows followers. Fails
 * with KV_RETRY_STATEMENT if a lease under which it has read has ended (F14). `txn` may be NULL. */
int kv_snapshot_confirm(struct kv_txn *txn, const struct kv_read *read, struct err *err) MUST_CHECK;
/* Forgets the deferred snapshot, if any, of a statement that has failed. */
void kv_snapshot_abandon(struct kv_txn *txn);

/* ---- plan fragments on other nodes ---- */

/* Returns whether `read` is the deferred snapshot and can be acquired by a fragment, because all
 * tables of the statement are in one group. In that case, appends the request for kv_snapshot_serve
 * to `out` unless that is NULL. */
bool kv_snapshot_delegate(const struct kv_txn *txn, const struct kv_read *read, struct buf *out);
/* Acquires the snapshot on the fragment's node. Replaces the provisional snapshot in *read, with
 * memory from `arena`, and appends the response for kv_snapshot_adopt to `answer`. Fails with
 * serialization_failure (40001) if a table lock is in the way. */
int kv_snapshot_serve(struct task *task, struct kv *kv, struct buf_reader request,
                      struct kv_read *read, struct arena *arena, struct buf *answer,
                      struct err *err) MUST_CHECK;
/* Makes the snapshot in a response of kv_snapshot_serve the statement's own. Fails with
 * protocol_violation (08P01) if the response is malformed or no snapshot is deferred. */
int kv_snapshot_adopt(struct kv_txn *txn, struct buf_reader answer, struct err *err) MUST_CHECK;

#endif
