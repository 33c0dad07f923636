/* kv_certify.h: the part of serializable snapshot isolation that runs on the gateway, the node of
 * the client's session (transactions.md, V1 to V9).
 *
 * A SERIALIZABLE transaction runs as REPEATABLE READ until it has enrolled (registered for conflict
 * tracking) with the Raft group leaders, and again once its snapshot is known to be safe. In
 * between it has a struct kv_serial, and its requests carry the isolation level SERIALIZABLE.
 */
#ifndef CAIRN_STORAGE_TXN_KV_CERTIFY_H
#define CAIRN_STORAGE_TXN_KV_CERTIFY_H

#include "storage/txn/gateway/kv_txn.h"

struct kv_serial {
    hlc_time stamp, out;
    uint32_t n_groups; /* The highest ID in `groups`. */
    bool is_lazy;      /* Whether the transaction enrolls in a group when it first uses it (V10). */
    struct kv_enrollment {
        /* The time at which this group's leader registered the transaction for conflict tracking,
         * or 0 if it has not. */
        hlc_time ticket;
        bool used;       /* Whether the transaction may hold predicate locks in this group. */
        bool is_named;   /* Whether the group stores a table of one of the statements so far. */
        bool is_skipped; /* Whether a DEFERRABLE transaction could not reach the group (V12). */
        bool knows_fragments; /* Whether the leader has received SERIAL_ENROLL_FRAGMENTS. */
    } *groups;                /* Indexed by group ID. */
    struct kv_named_table *named_tables; /* The base tables of the statements so far. */
    bool has_fragments;                  /* Whether scans may have run on other cores or nodes. */
    uint64_t move_count;                 /* The kv_range_move_count before the first statement. */
};

/* Sets up the transaction's SERIALIZABLE state for `n_groups` Raft groups. Must be called before
 * the snapshot is acquired from these groups. */
void kv_serial_begin(struct kv_txn *txn, uint32_t n_groups);
/* Records that the SERIALIZABLE transaction is about to read the table or index, on this node or in
 * a remote plan fragment. The Raft groups that store the table or index are then included in the
 * conflict check before the commit. */
void kv_serial_use(struct kv_txn *txn, const struct kv_schema *schema);
/* Makes txn->ssi.serial->groups large enough for the group IDs up to `n_groups`. */
void kv_serial_reserve(struct kv_txn *txn, uint32_t n_groups);

/* Returns the enum serial_enroll_flags of the transaction. */
uint8_t kv_serial_enroll_flags(const struct kv_txn *txn);
/* Must be called before a request may take predicate locks in these groups, which need not be
 * distinct. Does nothing unless the transaction is SERIALIZABLE. A leader refuses the
 * reads and writes of a transaction that has not enrolled. */
int kv_serial_enroll(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                     struct err *err) MUST_CHECK;
/* Returns whether the transaction counts as a writer (V5), whatever it has declared. */
bool kv_serial_has_written(const struct kv_txn *txn);
/* Marks the groups to which keys of the named tables have moved as named. */
void kv_serial_name_members(struct kv_txn *txn);
/* Enrolls in all noted groups, for the scans that run on other cores or nodes. */
int kv_serial_enroll_named(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;

/* Waits until the snapshot of a READ ONLY DEFERRABLE transaction is known to be safe or unsafe
 * (transactions.md, V9). Sets *again if the transaction needs a new snapshot. Otherwise the
 * snapshot is safe, and the leaders stop tracking the transaction. */
int kv_serial_defer(struct task *task, struct kv_txn *txn, bool *again, struct err *err) MUST_CHECK;
/* Checks with the leaders whether the transaction may commit (transactions.md, V3 to V5). Fails
 * with serialization_failure (40001) if it may not. */
int kv_serial_certify(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Notifies the leaders that the transaction has ended, without waiting for them (transactions.md,
 * V6). `commit_ts` is 0 if the transaction wrote nothing. */
void kv_serial_end(struct task *task, struct kv_txn *txn, bool committed, hlc_time commit_ts);

/* Registers the groups of a statement that has its snapshot. Fails if one is unavailable. */
int kv_serial_begin_statement(struct task *task, struct kv_txn *txn,
                              const struct kv_schema *const *schemas, uint32_t n_schemas,
                              struct err *err) MUST_CHECK;

#endif
