/* kv_follower_int.h: the hooks through which snapshots and scans use follower reads. */
#ifndef CAIRN_STORAGE_TXN_KV_FOLLOWER_INT_H
#define CAIRN_STORAGE_TXN_KV_FOLLOWER_INT_H

#include "storage/kv_follower.h"
#include "storage/txn/gateway/kv_scan.h"
#include "storage/txn/route/read_index_request.h"

/* This is txn->follower.start in kv_stmt_begin_on_follower and kv_closed_snapshot_acquire. */
struct kv_follower_start {
    const struct kv_follower_choice *choice;
    struct table_list tables;
    hlc_time wanted_ts; /* As in read_index_open. `choice` is NULL if this is set. */
};

/* Returns whether a replica, which knows no uncommitted rows, may serve the table to the
 * transaction (transactions.md, F3). */
bool kv_follower_may_read(const struct kv_txn *txn, const struct kv_schema *schema);
/* Returns true if the statement has a snapshot that needs no request, and installs it. */
bool kv_follower_take_snapshot(struct kv_txn *txn);
/* Returns true if a read lease gives the deferred snapshot of a scan with a single remote stream,
 * and publishes that snapshot. */
bool kv_follower_take_shard_lease(struct task *task, const struct kv_scan *scan);
/* Sends a TXN_OP_OPEN of a statement for which txn->follower.start is set. */
int kv_follower_open_group(struct task *task, struct kv_txn *txn, struct txn_call *call,
                           struct txn_result *result, struct err *err) MUST_CHECK;

/* Acts as kv_txn_open_groups for the statement that began last. If possible, the same requests make
 * the snapshot closed at this node's replicas of all the groups (F10). */
int kv_closed_snapshot_acquire(struct task *task, struct kv_txn *txn, const uint32_t *groups,
                               uint32_t count, bool are_all, struct err *err) MUST_CHECK;

/* For a large scan or one in a plan fragment, asks the leaders for the closed timestamps with which
 * the local replicas can serve it (F4). It fails only if the statement is canceled. */
int kv_scan_request_read_indexes(struct task *task, struct kv_scan *scan,
                                 struct err *err) MUST_CHECK;
/* Returns whether the stream's snapshot is closed at the local replica. If it is not, the stream
 * counts as a remote scan, and closed timestamps may be requested in the background. */
bool kv_stream_prefers_follower(struct kv_stream *s);
/* Sets s->local if the local replica can serve the stream from a closed timestamp. It may ask the
 * leader for one first. */
int kv_stream_open_follower(struct task *task, struct kv_stream *s, struct err *err) MUST_CHECK;
/* Returns another node in this region whose replica is expected to serve the stream, or 0. */
node_id kv_stream_find_nearest(const struct kv_stream *s);

/* Returns whether a replica may serve the group's part of the table as that of a reference
 * table. */
bool kv_reference_may_read(const struct kv_txn *txn, const struct kv_schema *schema,
                           uint32_t group);
/* Fills txn->follower.references for a statement that begins. */
void kv_reference_name(struct kv_txn *txn, const struct kv_schema *const *schemas,
                       uint32_t n_schemas, const uint8_t *modes);
/* Returns the lowest snapshot that the group allows if leases make it unnecessary to ask its leader
 * (F11), and otherwise 0. */
hlc_time kv_reference_open(struct task *task, struct kv_txn *txn, uint32_t group);

#endif
