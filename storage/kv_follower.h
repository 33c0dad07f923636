/* kv_follower.h: snapshots that a statement reads from the replicas on its own node
 * or in its region (transactions.md, F1 to F9 and F13).
 *
 * For a statement that neither writes nor locks, the caller first tries kv_follower_choose_stale if
 * the user accepts an older snapshot, and then kv_follower_choose. If either returns true, it calls
 * kv_stmt_begin_on_follower in place of kv_stmt_begin. Scans need no
 * special calls, and go to the leader whenever the local replica cannot serve them.
 */
#ifndef CAIRN_STORAGE_KV_FOLLOWER_H
#define CAIRN_STORAGE_KV_FOLLOWER_H

#include "storage/kv.h"

enum kv_follower_kind {
    KV_FOLLOWER_NONE,
    KV_FOLLOWER_READ_INDEX, /* The snapshot request also asks for a closed timestamp. */
    KV_FOLLOWER_LEASE,      /* The node holds read leases on all tables of the statement. */
    KV_FOLLOWER_STALE,      /* The snapshot is an older closed timestamp. */
};

struct kv_follower_choice {
    uint8_t kind; /* An enum kv_follower_kind. */
    uint32_t group;
    hlc_time ts; /* The snapshot timestamp, or 0 if it is determined as usual. */
};

struct kv_follower_statement {
    const struct kv_schema *const *schemas;
    uint32_t n_schemas;
    const uint8_t *modes; /* As in kv_stmt_begin. */
    /* Whether the snapshot may also be used for tables that `schemas` does not list. */
    bool reads_other_tables;
};

/* Looks for a snapshot that is at most `staleness_us` old and needs no leader. Whatever the result,
 * the node keeps such snapshots available for some time. */
bool kv_follower_choose_stale(struct task *task, struct kv_txn *txn,
                              const struct kv_follower_statement *statement, uint64_t staleness_us,
                              struct kv_follower_choice *choice);
/* Looks for a current snapshot that saves round trips. The call also counts as a read of the
 * statement's tables, and may request read leases on them in the background. */
bool kv_follower_choose(struct task *task, struct kv_txn *txn,
                        const struct kv_follower_statement *statement,
                        struct kv_follower_choice *choice);
/* May follow kv_stmt_begin_provisional for a query that consists of one scan. If its keys lead to
 * one shard of a table that spans several groups, a read lease in that group gives the snapshot. */
void kv_follower_allow_shard_lease(struct kv_txn *txn);
/* Acts as kv_stmt_begin. *is_local tells whether the statement's scans are expected to read local
 * replicas, in which case no part of its plan should be sent to the leaders. */
int kv_stmt_begin_on_follower(struct task *task, struct kv_txn *txn,
                              const struct kv_follower_statement *statement,
                              const struct kv_follower_choice *choice, struct kv_read *read,
                              bool *is_local, struct err *err) MUST_CHECK;

#endif
