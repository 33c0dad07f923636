/* txn_spill_direct.h: rows of a big transaction that go to its side tablet past the lock table
 * (B7).
 *
 * Who has spilled would put each further row into the lock table only to take it out again. So a
 * request first *claims* a stretch of its rows that nobody else holds, in one turn of the core. A
 * claim is a lock on each of them, kept as a sorted array. The rows are then judged one by one as
 * ever, and those that stay locked leave in one TXN_SPILL entry. Once that is applied the side
 * tablet says what the claim said, and it ends.
 *
 * The last claim of a request *trails* it: the request is answered once the log has taken the
 * entry, so that its gateway makes the next rows while these are synced and replicated.
 *
 * Invariants
 * 1. A row that is claimed was in nobody's side tablet or claim, nor in the lock table, then.
 * 2. Whoever looks into a transaction's side tablet for a lock looks at its claim first
 *    (txn_spill_meet), and again if one was made meanwhile: lock_table.h, invariant 6.
 * 3. A stretch ends before the first row that somebody holds: rows are locked in the order of the
 *    request, and statements that take them in the same order do not deadlock.
 * 4. A transaction has one claim at a time. Whatever of its own writes, reads, gives back or
 *    commits rows waits for one that trails (txn_claim_await). If that fails, its locks are lost.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_SPILL_DIRECT_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_SPILL_DIRECT_H

#include "storage/txn/leader/txn_leader.h"

struct txn_claim_row {
    const uint8_t *key, *data; /* in the request */
    uint32_t key_len, data_len;
    uint16_t shard;
    bool kept;                 /* the judge's: it stays locked */
    uint8_t op;                /* the judge's: enum lock_op */
    struct txn_spill_lock own; /* the judge's: what the transaction did to it before */
};

struct txn_claim {
    /* The caller's, for all stretches of a request. */
    struct txn_group *g;
    const struct txn_call *call;
    uint64_t storage;
    uint8_t mode; /* enum kv_lock_mode */
    bool has_data;
    hlc_time after; /* committed versions up to this one are of no interest */

    struct txn_claim_row *rows; /* in the order of the request */
    struct txn_claim_row **sorted;
    uint32_t n, cap;
    bool may_be_own, may_be_committed; /* false: no row of it needs to be looked up there */
    raft_term term;
    uint64_t incarnation;
    uint32_t seq; /* of its request */
    bool trails;  /* then it has no call, and of its rows only the keys */
};

/* A shorter stretch is not worth an entry of its own. */
uint32_t txn_claim_rows_min(const struct kv *kv);
/* Claims the next of `left` rows of the request, at least txn_claim_rows_min; false: none. Never
 * waits. */
bool txn_claim_begin(struct txn_claim *c, struct lock_txn *txn, struct buf_reader in,
                     uint64_t left);
/* Spills the rows that were kept, unless the request has failed (`code`, result->status), and
 * returns how the request stands. The transaction may have ended since txn_claim_begin. */
int txn_claim_end(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                  struct err *err) MUST_CHECK;
/* The same for the last one of a request, which may go on as a copy that trails. */
int txn_claim_end_last(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                       struct err *err) MUST_CHECK;
/* Until the transaction has no claim that trails a request with a sequence number below `before`.
 * Not cancelable: the entry is on its way. False: there was nothing to wait for. */
bool txn_claim_await(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                     uint32_t before);
void txn_claim_done(struct txn_claim *c);
/* The mode in which the row is claimed, KV_LOCK_NONE if it is not. c may be NULL. */
uint8_t txn_claim_mode(const struct txn_claim *c, uint64_t storage, uint16_t shard,
                       const uint8_t *key, uint32_t key_len);

#endif
