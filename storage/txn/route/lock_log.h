/* lock_log.h: a gateway's record of what a transaction has locked and written in one Raft group,
 * from which a new leader restores it (failover.md, G1 and G3).
 *
 * Invariants:
 * 1. A response is logged in the same step in which it is accepted, without a wait in between.
 * 2. A lock leaves the log before the request that releases it is sent. That of a KV_UNDO leaves
 *    with the response, because the request may be repeated. The replay detects a new owner.
 * 3. After the core has reported to a leader, no response from an earlier term is logged.
 *
 * A log belongs to its transaction's core. Functions that take a log accept NULL, which stands for
 * a transaction that cannot be restored.
 */
#ifndef CAIRN_STORAGE_TXN_ROUTE_LOCK_LOG_H
#define CAIRN_STORAGE_TXN_ROUTE_LOCK_LOG_H

#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/group/kv_core.h"

/* Precedes a request that may lock or write, and returns the call flags that it needs. */
uint16_t lock_log_begin_request(struct kv_txn *txn, struct kv_part *part, size_t body_len);
/* Logs the rows that a successful request has locked or written, according to its response. */
void lock_log_add_request(struct lock_log *log, const struct txn_call *call,
                          struct buf_reader response);
/* Logs a buffered write that the leader has applied. */
void lock_log_add_buffered(struct lock_log *log, const struct txn_operation *write);
/* Removes what was logged with a sequence number of at least `since`. */
void lock_log_truncate(struct lock_log *log, uint32_t since);
/* Makes the next request end the log, so that only a handover can preserve the locks (G6). */
void lock_log_forgo(struct kv_txn *txn, struct kv_part *part);
/* Records where the outcome of the transaction's commit will be. */
void lock_log_begin_commit(struct lock_log *log, uint64_t slot, uint32_t anchor_group);
/* Precedes the release of all locks. Returns whether every leader so far could restore them. */
bool lock_log_withdraw(struct lock_log *log);
/* Frees the log of `part`. Later leaders do not restore its locks. */
void lock_log_close(struct kv_part *part);

/* Returns whether a leader of `term` has been succeeded by one that lacks the effects of `call`.
 * The caller must then discard the response. `term` may be 0 if the response names none. */
bool lock_log_is_stale(struct kv *kv, const struct txn_call *call, uint64_t term);

/* Appends a page of reports (txn_lock_report.h) for the leader of `term`, starting behind the
 * cursor `after`. Returns the next cursor, or 0 if the core has no further report. */
uint64_t lock_log_report(struct kv_core *core, uint32_t group, uint64_t term, uint64_t after,
                         struct buf *out);
/* Closes the log of the core's transaction with this number, if it still has one in the group. */
void lock_log_note_lost(struct kv_core *core, uint32_t group, uint64_t number);

#endif
