/* kv_lazy_snapshot.h: snapshots that hold for every table, but ask only a few of the Raft groups
 * (transactions.md, R12). */
#ifndef CAIRN_STORAGE_TXN_KV_LAZY_SNAPSHOT_H
#define CAIRN_STORAGE_TXN_KV_LAZY_SNAPSHOT_H

#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_snapshot.h"

struct kv_snapshot_request {
    const struct kv_statement *statement;
    /* Whether the snapshot begins a statement, whose table locks the leaders then check. */
    bool begins_statement;
    uint32_t group_count; /* The highest ID of a group that the snapshot may have to ask. */
    /* The groups of its tables. The array has room for `group_count`, and is overwritten. */
    uint32_t *groups;
    uint32_t n_groups;
    bool omits_members; /* Whether the tables have further groups, which are not worth listing. */
};

/* Returns whether to call kv_lazy_snapshot_acquire instead of asking the groups of the request, or
 * all groups if the snapshot must hold for every table. */
bool kv_lazy_snapshot_is_chosen(const struct kv_txn *txn, const struct kv_snapshot_request *request,
                                bool is_for_every_table);
/* Acquires the transaction's snapshot, and fails as kv_txn_open_groups does. */
int kv_lazy_snapshot_acquire(struct task *task, struct kv_txn *txn,
                             struct kv_snapshot_request *request, struct err *err) MUST_CHECK;
/* Raises a READ COMMITTED snapshot, at which nothing has been read yet, above every acknowledged
 * commit. The snapshot is then final. Fails as kv_txn_open_groups does. */
int kv_lazy_snapshot_finalize(struct task *task, struct kv_txn *txn, struct kv_read *read,
                              bool begins_statement, struct err *err) MUST_CHECK;

#endif
