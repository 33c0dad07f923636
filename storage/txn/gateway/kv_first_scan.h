/* kv_first_scan.h: the gateway's side of TXN_OP_FIRST_SCAN, a scan request that also acquires the
 * statement's snapshot, locks the rows that it finds, or does both (leader/txn_first_scan.h).
 *
 * Only the first request of a scan with a single leaf can be of this kind. It is sent by the
 * session's own fiber, when the first rows are requested.
 */
#ifndef CAIRN_STORAGE_TXN_KV_FIRST_SCAN_H
#define CAIRN_STORAGE_TXN_KV_FIRST_SCAN_H

#include "storage/txn/gateway/kv_scan.h"
#include "storage/txn/gateway/kv_snapshot.h"

/* Handles a scan that was opened with the transaction's deferred snapshot. Either leaves the
 * snapshot to the scan's first request, or acquires it now from the groups that the scan reads.
 * A short scan may also read its rows. Fails as kv_stmt_begin or kv_scan_next does. */
int kv_first_scan_prepare(struct task *task, struct kv_scan *scan, struct err *err) MUST_CHECK;
/* Sends the first request of a stream whose `is_combined` is set, and clears that flag. On success,
 * result->body holds an ordinary scan response, unless the status is TXN_MOVED. */
int kv_first_scan_send(struct task *task, struct kv_stream *stream, uint32_t rows_max,
                       struct txn_result *result, struct err *err) MUST_CHECK;
/* Returns true if the last scan has already locked the `n` keys of `request` whose positions are in
 * `rows`. In that case, `answer` receives the body of the response to their TXN_OP_LOCK. */
bool kv_lock_ahead_answer(struct kv_txn *txn, const struct kv_lock_request *request,
                          const uint32_t *rows, uint32_t n, struct buf *answer);

/* Returns the request for a snapshot from the scan's leaves, with memory from the scan's arena. */
struct kv_open_request kv_snapshot_request_for(struct kv_scan *scan);
/* Acquires the deferred snapshot from the scan's leaves, and fails as kv_stmt_begin does. */
int kv_snapshot_acquire_for(struct task *task, struct kv_scan *scan, struct err *err) MUST_CHECK;
/* Returns whether the groups of the scan's leaves own all that its statement reads. */
bool kv_scan_covers_statement(const struct kv_scan *scan);
/* Gives the snapshot that the transaction has just acquired to the statement that deferred it.
 * `scan` is the scan whose leaves were asked, or NULL. */
void kv_snapshot_publish(struct kv_txn *txn, const struct kv_scan *scan);

#endif
