/* kv_follower_int.h: the hooks through which snapshots and scans use follower reads. */
#ifndef CAIRN_STORAGE_TXN_KV_FOLLOWER_INT_H
#define CAIRN_STORAGE_TXN_KV_FOLLOWER_INT_H

#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_scan.h"
#include "storage/txn/gateway/kv_snapshot.h"
#include "storage/txn/gateway/read_strategy.h"
#include "storage/txn/route/read_index_request.h"

/* Returns whether a replica, which knows no uncommitted rows, may serve the table to the
 * transaction (transactions.md, F3). */
bool kv_follower_may_read(const struct kv_txn *txn, const struct kv_schema *schema);
/* Sets lease_ts and read_index_pays for a statement in one group. The call counts as a read of its
 * tables, and may request read leases on them in the background. */
void kv_follower_examine(struct task *task, struct kv_txn *txn,
                         const struct kv_statement *statement, struct read_facts *facts);
/* Makes the timestamp of read leases in the group the transaction's snapshot. */
void kv_follower_take_lease(struct kv_txn *txn, uint32_t group, hlc_time ts);
/* Returns whether the leaf's group is known to be a member of its table. Table locks revoke leases
 * only in the members, and an index may have its root elsewhere. */
bool kv_stream_is_in_member(const struct kv_stream *leaf);
/* Returns true if a read lease gives the deferred snapshot of a scan with a single remote stream,
 * and publishes that snapshot. */
bool kv_follower_take_shard_lease(struct task *task, const struct kv_scan *scan);
/* Sets `lease_ts` in the leaves that F14 allows, and returns whether these are all. */
bool kv_scan_take_leases(struct kv_scan *scan);
/* Returns whether a query's first scan, which has one remote leaf, should ask for a read index for
 * the query's later scans, and then fills `tables`. */
bool kv_follower_expects_more_scans(const struct kv_scan *scan, struct table_list *tables);
/* Acquires the snapshot of a statement in one group together with a read index. */
int kv_follower_open_read_index(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;

/* Returns whether the request should also ask for read indexes, and then fills `tables`. */
bool kv_follower_may_close(const struct kv_txn *txn, const struct kv_open_request *request,
                           struct table_list *tables);
/* Acts as kv_txn_open_groups for the statement that began last. If possible, the same requests make
 * the snapshot closed at this node's replicas of all the groups (F10). */
int kv_follower_open_closed(struct task *task, struct kv_txn *txn, struct kv_open_request request,
                            struct err *err) MUST_CHECK;
/* Returns whether other nodes lead some of the statement's groups, and this node's replicas can
 * serve all its tables there at `read`. */
bool kv_follower_is_closed(const struct kv_txn *txn, const struct kv_read *read);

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
void kv_reference_list(struct kv_txn *txn, const struct kv_statement *statement);
/* Returns whether leases are likely to save the statement the request to a group. */
bool kv_reference_is_expected(const struct kv_txn *txn);
/* Returns whether such a statement should send no plan fragments. */
bool kv_reference_is_local(const struct kv_txn *txn, bool is_short);
/* Returns the lowest snapshot that the group allows if leases make it unnecessary to ask its leader
 * (F11), and otherwise 0. */
hlc_time kv_reference_open(struct task *task, struct kv_txn *txn, uint32_t group);

#endif
