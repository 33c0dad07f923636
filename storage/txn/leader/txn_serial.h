/* txn_serial.h: the leader's part of serializable snapshot isolation (transactions.md, V1 to V9).
 *
 * The requests have these bodies. Timestamps are u64.
 *
 *     ENROLL   request   enum serial_enroll_flags (u8), then the body of an OPEN request
 *              response  as for OPEN; the incarnation field holds the ticket
 *     CERTIFY  request   ticket, snapshot, stamp, read only (u8)
 *              response  enum serial_verdict (u8), then in, out and ahead of serial_edges, and
 *                        optionally whether keys are in transit (u8) and the record's `moves`
 *     DEFER    request   ticket, snapshot
 *              response  enum serial_verdict (u8), sent within TXN_EDGE_NS, followed by
 *                        for DONE: the floor and serial_first_unseen (not from version 8),
 *                        and one more byte if keys are in transit
 *                        for WAIT: the transactions waited for (u32, u32, u64 each)
 *     END      request   end (0 if aborted), out; there is no response
 *
 * All requests are idempotent, and none is written to the Raft log.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_SERIAL_H
#define CAIRN_STORAGE_TXN_TXN_SERIAL_H

#include "storage/txn/group/txn_group.h"

enum serial_enroll_flags {
    SERIAL_ENROLL_READ_ONLY = 1,
    SERIAL_ENROLL_LAZY = 2, /* The transaction enrolls only in the groups that it uses (V10). */
    SERIAL_ENROLL_LATE = 4, /* It already has its snapshot, which is the request's read_ts. */
    SERIAL_ENROLL_FRAGMENTS = 8, /* Every move must carry it. */
};

/* An ENROLL request registers a SERIALIZABLE transaction with the leader, and contains an OPEN
 * request, which acquires its snapshot. Call txn_serial_admit before serving the OPEN, and
 * txn_serial_enroll directly after it, without yielding. */
int txn_serial_admit(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
void txn_serial_enroll(struct txn_group *g, const struct txn_call *call, struct txn_result *result);
int txn_eval_certify(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_defer(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_end(struct txn_group *g, const struct txn_call *call, struct err *err) MUST_CHECK;

/* Describes a read or write of a SERIALIZABLE transaction. Accesses to the catalog take no
 * predicate locks. */
struct txn_touch {
    const struct kv_txn_id *txn;
    hlc_time read_ts;
    storage_id storage;
    const struct kv_span *spans;
    uint32_t n_spans;
    bool writes;
    uint32_t seq; /* The sequence number of a write. */
};
/* Takes predicate locks for the access. Fails with serialization_failure (40001) if this leader no
 * longer tracks the transaction, or if the transaction is already certain to fail the conflict
 * check at commit. */
int txn_take_predicate_locks(struct txn_group *g, const struct txn_touch *touch,
                             struct txn_result *result, struct err *err) MUST_CHECK;
/* Handles an insert that found an existing row committed at `version`, which counts as a read of
 * that row. Fails with serialization_failure (40001) if the transaction has earlier read keys of
 * the row's writer without seeing its writes, because no serial order could produce both results.
 */
int txn_serial_note_duplicate(struct txn_group *g, const struct txn_touch *touch, hlc_time version,
                              struct txn_result *result, struct err *err) MUST_CHECK;

/* Returns the timestamp up to which a SERIALIZABLE read must not pass over newer row versions,
 * because their writers may be unknown to this leader (V11). Returns 0 for other reads. */
hlc_time txn_serial_untracked_limit(const struct txn_group *g, const struct kv_read *read);
/* Returns whether such a version may still be among the spilled rows (B4) of the tablet. */
bool txn_serial_misses_spilled(struct txn_group *g, const struct kv_read *read, storage_id storage,
                               uint16_t shard);

/* Reports a dangerous structure of read/write dependencies (transactions.md, V5) as
 * serialization_failure (40001). Returns the code. */
int txn_fail_dependencies(struct err *err);
/* Reports that the transaction's predicate locks were lost (transactions.md, V7) as
 * serialization_failure (40001). Returns the code. */
int txn_fail_predicate_locks_lost(struct err *err);

#endif
