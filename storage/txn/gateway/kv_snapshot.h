/* kv_snapshot.h: asks leaders for a snapshot, and keeps it in the transaction. */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_SNAPSHOT_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_SNAPSHOT_H

#include "storage/txn/gateway/kv_txn.h"

struct kv_open_request {
    const uint32_t *groups;
    uint32_t n_groups;
    bool begins_statement; /* Whether the leaders first check the statement's table locks. */
    bool covers_all;       /* Whether the snapshot will be above the clocks of all groups. */
    /* If set, the requests also ask for a read index for these tables (read_index_open). */
    const struct table_list *closed_tables;
    hlc_time wanted_ts;
};

/* Sets the transaction's snapshot to the highest clock of the groups, or to this node's clock if
 * there are none. Fails as kv_statement_begin does. */
int kv_txn_open_groups(struct task *task, struct kv_txn *txn, const struct kv_open_request *request,
                       struct err *err) MUST_CHECK;
/* Sets the transaction's snapshot from one group's response to TXN_OP_OPEN. */
void kv_txn_adopt_snapshot(struct kv_txn *txn, uint32_t group, hlc_time clock,
                           const uint8_t *pending, size_t pending_len);
/* Sets a snapshot that needs no read restarts in `count` consecutive groups from `first` on. */
void kv_txn_set_snapshot(struct kv_txn *txn, hlc_time ts, uint32_t first, uint32_t count);
/* Marks the snapshot as not final, because groups that were not asked may own the keys (N10). */
void kv_txn_mark_partial(struct kv_txn *txn);
/* Makes `read` use the transaction's current snapshot. */
void kv_txn_copy_snapshot(const struct kv_txn *txn, struct kv_read *read);
/* Records that the snapshot of `read` is only for the tables of the current statement. */
void kv_read_name_tables(struct kv_txn *txn, struct kv_read *read);
/* Returns whether the snapshot was acquired for this base table. */
bool kv_read_has_asked_table(const struct kv_read *read, storage_id table);
/* Makes `read` see the same changes of other transactions as `whole`. Both must belong to the same
 * transaction. */
void kv_read_share(struct kv_read *read, const struct kv_read *whole);

/* Returns whether the current statement has asked for a snapshot below the commits in progress. */
static inline bool kv_txn_precedes_commits(const struct kv_txn *txn)
{
    return txn->statement.preceding_clock != 0;
}

#endif
