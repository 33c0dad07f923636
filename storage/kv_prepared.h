/* kv_prepared.h: prepared transactions (PREPARE TRANSACTION), which wait for their commit or
 * rollback without a session.
 *
 * The rows and row locks of a prepared transaction are stored in the Raft logs, so the transaction
 * survives the loss of the node that ran it and of any leader. Its rows are invisible, and readers
 * do not wait for them. See transactions.md, K1 to K6.
 *
 * The `names` argument is a physical table with one shard and must be the same in all calls. Its
 * keys are transaction names. They are locked but never written.
 */
#ifndef CAIRN_STORAGE_KV_PREPARED_H
#define CAIRN_STORAGE_KV_PREPARED_H

#include "storage/kv.h"

/* The maximum number of prepared transactions in a cluster. */
enum { KV_PREPARED_XACTS_MAX = 1000 };

struct kv_prepared_xact {
    struct kv_txn_id txn;
    /* `note` is opaque data that the caller passed to kv_prepare_transaction. */
    struct bytes_view name, note;
    uint32_t n_groups;
    /* The participating Raft groups. The first is the group of the `names` table. */
    const uint32_t *groups;
    uint32_t journal_group; /* The group that files its change set, or 0 if it has none. */
    struct bytes_view change_set;
};

/* Prepares the transaction under `name`. Frees `txn` whether or not it succeeds.
 *
 * Fails with duplicate_object (42710) if the name is in use. Fails with feature_not_supported
 * (0A000) if the transaction is SERIALIZABLE, holds table locks, has locks or writes in the system
 * group, or does not fit into one log entry per group. After statement_completion_unknown (40003)
 * the transaction may or may not be prepared. After any other error it is aborted.
 */
int kv_prepare_transaction(struct task *task, struct kv_txn *txn, const struct kv_schema *names,
                           struct bytes_view name, struct bytes_view note,
                           struct err *err) MUST_CHECK;
/* Lists the prepared transactions of the cluster. The array is allocated in `arena`. */
int kv_prepared_xact_list(struct task *task, struct kv *kv, const struct kv_schema *names,
                          struct arena *arena, struct kv_prepared_xact **out, uint32_t *n,
                          struct err *err) MUST_CHECK;

/* How a prepared transaction ends. */
struct kv_finish {
    bool commits;
    bool passes_fence; /* See kv_fence.h. */
    /* Unless this is NULL, each attempt calls it from BACKUP_PREPARED_LEVEL on. It may write rows
     * of the system group in `txn`. They commit with the outcome, even if that is a rollback (K7).
     * The `names` table must then be in the system group. */
    int (*write)(struct task *task, struct kv_txn *txn, void *ctx, struct err *err);
    void *ctx;
};

/* Commits a prepared transaction, or rolls it back. Sets *found to false if another session has
 * already ended it. After any error other than statement_completion_unknown (40003), the
 * transaction remains prepared. A commit fails with object_not_in_prerequisite_state (55000) if a
 * recovered group has lost its part of the transaction. */
int kv_finish_prepared(struct task *task, struct kv *kv, const struct kv_txn_options *options,
                       const struct kv_prepared_xact *parked, const struct kv_finish *how,
                       bool *found, struct err *err) MUST_CHECK;

/* Begins a transaction that repeats the locks and writes of one that another cluster had prepared,
 * and reserves its name. It passes the fence and never spills. The caller ends it with
 * kv_prepare_transaction or kv_abort. Sets *out to NULL if the name is in use. */
int kv_prepared_begin_copy(struct task *task, struct kv *kv, const struct kv_schema *names,
                           struct bytes_view name, struct kv_txn **out, struct err *err) MUST_CHECK;

#endif
