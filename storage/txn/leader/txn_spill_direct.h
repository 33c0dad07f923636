/* txn_spill_direct.h: writes the rows of a large transaction directly to its spill tablet,
 * bypassing the lock table (transactions.md, B7).
 *
 * Once a transaction has spilled, each further row would enter the lock table only to be removed
 * again. Instead, a request claims a run of its rows that no other transaction holds, without
 * yielding. A claim is a sorted array of keys that acts as a lock on each of them. The rows are
 * then evaluated one by one as usual, and those that stay locked are proposed in one TXN_SPILL
 * entry. When that entry is applied, the spill tablet records the locks and the claim ends.
 *
 * The last claim of a request may outlive the request, and is then called a trailing claim. The
 * response is sent as soon as the entry is proposed, so that the gateway produces the next rows
 * while these are synced and replicated.
 *
 * Invariants:
 * 1. When a row is claimed, it is not in the lock table, nor in another transaction's spill tablet
 *    or claim.
 * 2. Code that searches a transaction's spill tablet for a lock checks its claim first
 *    (txn_spill_meet), and checks again if a claim was made in the meantime (lock_table.h,
 *    invariant 6).
 * 3. A claim ends before the first row that another transaction holds. Rows are therefore locked in
 *    request order, and statements that lock them in the same order do not deadlock.
 * 4. A transaction has at most one claim at a time. Its requests that write, read, unlock or commit
 *    rows wait for a trailing claim (txn_claim_await). If the entry of a trailing claim fails, the
 *    transaction loses its locks.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_SPILL_DIRECT_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_SPILL_DIRECT_H

#include "storage/txn/leader/txn_leader.h"

struct txn_claim_row {
    const uint8_t *key, *data; /* Both point into the body of the request. */
    uint32_t key_len, data_len;
    uint16_t shard;
    bool kept;  /* Set when the row is evaluated: whether it stays locked. */
    uint8_t op; /* Set when the row is evaluated: the enum lock_op to spill. */
    /* Set when the row is evaluated: the lock and write that the transaction has spilled for this
     * row earlier, if any. */
    struct txn_spill_lock own;
};

struct txn_claim {
    /* The caller sets the fields up to `after` once per request. They stay the same for each run of
     * rows that the request claims. */
    struct txn_group *g;
    const struct txn_call *call;
    uint64_t storage;
    uint8_t mode; /* An enum kv_lock_mode. */
    bool has_data;
    hlc_time after; /* Committed versions at or below this timestamp are ignored. */

    struct txn_claim_row *rows; /* The claimed rows in request order. */
    struct txn_claim_row **sorted;
    uint32_t n, cap;
    /* If false, no claimed row needs a lookup in the transaction's spilled rows or in the committed
     * rows, respectively. */
    bool may_be_own, may_be_committed;
    raft_term term;
    uint64_t incarnation;
    uint32_t seq; /* The sequence number of the request that made the claim. */
    /* Whether the request that claimed the rows has already been answered. `call` is then NULL, and
     * the rows have only their keys. */
    bool trails;
};

/* Returns the minimum number of rows in a claim (a run of rows that is locked as a whole and
 * spilled directly). Fewer rows are not worth a separate log entry. */
uint32_t txn_claim_rows_min(const struct kv *kv);
/* Claims a prefix of the `left` remaining rows of the request, which locks them without entering
 * them in the lock table. The rows are read from `in`. Returns false and claims nothing if fewer
 * than txn_claim_rows_min rows qualify. Never waits. */
bool txn_claim_begin(struct txn_claim *c, struct lock_txn *txn, struct buf_reader in,
                     uint64_t left);
/* Ends the claim that txn_claim_begin made, and writes the rows that stay locked to the
 * transaction's spill tablet, unless `code` or result->status shows that the request has failed.
 * Returns the request's resulting error code. The transaction may have ended since txn_claim_begin.
 */
int txn_claim_end(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                  struct err *err) MUST_CHECK;
/* Acts as txn_claim_end for the last rows of a request, but may return before their log entry is
 * applied. A copy of the claim (a trailing claim) then keeps the rows locked until that happens. */
int txn_claim_end_last(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                       struct err *err) MUST_CHECK;
/* Waits until the transaction has no trailing claim (rows whose request was answered before their
 * log entry was applied) from a request with a sequence number below `before`. Returns whether it
 * waited. The wait cannot be canceled, because the entry is already being replicated. */
bool txn_claim_await(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                     uint32_t before);
void txn_claim_done(struct txn_claim *c);
/* Returns the lock mode in which the row is claimed, or KV_LOCK_NONE if it is not claimed. `c` may
 * be NULL. */
uint8_t txn_claim_mode(const struct txn_claim *c, uint64_t storage, uint16_t shard,
                       const uint8_t *key, uint32_t key_len);

#endif
