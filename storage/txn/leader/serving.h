/* serving.h: the state and the steps that requests to write and to lock rows have in common.
 *
 * A step that waits can return 0 although the request must end, for example because the leadership
 * was lost. The caller must therefore also check result->status.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_SERVING_H
#define CAIRN_STORAGE_TXN_LEADER_SERVING_H

#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_prefetch.h"
#include "storage/txn/leader/txn_spill_direct.h"

/* A request for rows of one storage, being served. */
struct serving {
    struct task *task;
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    struct lock_txn *txn; /* It is valid while the next two values are current. */
    raft_term term;
    uint64_t incarnation;
    uint64_t storage;
    uint32_t version;
    uint8_t wait;
    bool only_unchanged; /* TXN_WRITE_UNCHANGED */
    struct lsm *lsm;
    uint16_t lsm_shard;
    bool lsm_known;
    /* The request has been added to its table's load. */
    bool is_counted;
    void *block; /* a copy of the row being written, made ahead because it is long */
    struct txn_prefetch prefetch;
    struct buf shortened; /* The row being written, if it inherits values. */
    struct txn_claim claim;
    struct txn_claim_row *claimed; /* the row at hand, if it is of the claim */
    uint32_t unclaimed;            /* rows to go before a claim is tried again */
    uint32_t own_seq;              /* When the transaction last wrote the row at hand, if it has. */
    bool has_waited;               /* The lock of the row at hand was not granted at once. */
};

/* Reads the table from the request, and finds or adds the transaction. Fails with
 * serialization_failure (40001) if its locks were lost. */
int serving_begin(struct serving *s, struct buf_reader *in, struct err *err) MUST_CHECK;
/* Sets the status after a wait if the leadership or the transaction has ended. */
void serving_recheck(struct serving *s);
/* Yields every few rows. Returns false if the request must not continue. */
bool serving_pace(struct serving *s, uint64_t row);
/* Checks the table lock and the schema, and sets s->lsm, unless that is still known. */
int serving_need_tablet(struct serving *s, uint16_t shard, struct err *err) MUST_CHECK;

/* Brings the spilled locks on a key back into the lock table. Sets *spilled to what this
 * transaction did to the row before it spilled it. */
int serving_meet_spilled(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                         struct txn_spill_lock *spilled, struct err *err) MUST_CHECK;
/* Locks a row, and waits as the request says. *row is NULL if the row was not locked. */
int serving_lock_row(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                     uint8_t mode, struct lock_row **row, bool *fresh, uint8_t *own_op,
                     struct err *err) MUST_CHECK;
/* Sets s->claimed for the next of `left` rows, and begins a new claim if that pays. */
int serving_claim_next(struct serving *s, struct buf_reader in, uint64_t left,
                       struct err *err) MUST_CHECK;
/* Ends the last claim of a request whose result so far is `code`, and returns the final result. */
int serving_end_claims(struct serving *s, int code, struct err *err) MUST_CHECK;
/* Sets *own_op to what the transaction did to the claimed row earlier. */
int serving_find_own(struct serving *s, uint8_t *own_op, struct err *err) MUST_CHECK;

/* Finds the newest committed version of a locked row. `bytes` may be NULL. */
int serving_find_newest(struct serving *s, const uint8_t *key, uint32_t key_len,
                        struct lsm_version_info *info, struct buf *bytes,
                        struct err *err) MUST_CHECK;
/* L2. Finds out whether the row that the statement read has left its key, whatever has come there
 * since. If so, sets *ended and *ts, and `moved_to` is the row's new key or empty. At the call, *ts
 * is the timestamp of the key's newest version, or HLC_MAX to examine that version too. */
int serving_find_row_end(struct serving *s, struct replaced_key key, hlc_time *ts, bool *ended,
                         struct buf *moved_to, struct err *err) MUST_CHECK;
/* Returns whether a version is newer than what the request's snapshot reads of the table. */
bool serving_is_unseen(const struct serving *s, hlc_time ts);
/* Fails with serialization_failure (40001) for a concurrent update or deletion of the row. */
int serving_fail_concurrent(struct serving *s, const uint8_t *key, uint32_t key_len, bool deleted,
                            struct err *err) MUST_CHECK;
/* L2. Fails for a newer version, if the request must, before its wait can cause a deadlock. */
int serving_refuse_newer(struct serving *s, const uint8_t *key, uint32_t key_len,
                         struct err *err) MUST_CHECK;

/* Returns whether another group owns the key. A lock log still has the rows of a KV_UNDO whose
 * response was lost. Their locks have ended, so their keys may have moved before the replay and
 * the repeated request. */
bool serving_is_foreign(const struct serving *s, uint16_t shard, const uint8_t *key,
                        size_t key_len);
/* U9. Waits for the key checks without locks, after the request has locked rows FOR UPDATE. */
int serving_await_key_checks(struct serving *s, struct err *err) MUST_CHECK;
/* Spills a large transaction at the end of a request, so that its rest fits into one entry. */
int serving_spill_if_big(struct serving *s, struct err *err) MUST_CHECK;

#endif
