/* nearest_replica.h: lets a node without a replica of a group use one in its own region for the
 * reads that need no leader (transactions.md, F13). A request is sent once. If it fails for any
 * reason, the caller asks the leader instead.
 *
 * The requests have the flag TXN_CALL_AT_REPLICA. A TXN_OP_SCAN has its usual format.
 *
 *     TXN_OP_READ_INDEX  request   enum replica_question (u8), staleness in microseconds (u64),
 *                                  and for each tablet: base table (u64), physical table (u64),
 *                                  schema version (u32), shard (u16)
 *                        response  the timestamp (u64), which is 0 if the replica has none
 */
#ifndef CAIRN_STORAGE_TXN_ROUTE_NEAREST_REPLICA_H
#define CAIRN_STORAGE_TXN_ROUTE_NEAREST_REPLICA_H

#include "storage/txn/group/txn_group.h"

/* The numbers are sent. */
enum replica_question {
    REPLICA_LEASE,     /* It asks for the snapshot of the tables' read leases (F5). */
    REPLICA_REFERENCE, /* It asks for the lowest current snapshot of reference tables (F11). */
    REPLICA_STALE,     /* It asks for a stale snapshot at which the tablets can be read (F8). */
    REPLICA_KEYS,      /* It asks until when keys exist (U8). A sized key follows each tablet. */
};

/* Returns whether both this node and `node` have a region, and these differ. */
bool txn_node_is_far(const struct kv *kv, node_id node);
/* Returns whether the group's leader is in another region. While no leader is known, it returns
 * whether all replicas are. */
bool txn_group_is_far(const struct kv *kv, uint32_t group);
/* Returns a live node in this node's region that has a replica of the group, or 0. It also returns
 * 0 if this node has one itself. */
node_id nearest_replica_find(struct kv *kv, uint32_t group);

/* Starts a question in the empty buffer `body`. */
void nearest_replica_begin(struct buf *body, enum replica_question question, uint64_t staleness_us);
void nearest_replica_add(struct buf *body, const struct kv_schema *schema, uint16_t shard);
/* Reads what nearest_replica_add wrote. Returns false at the end, or after setting in->bad. */
bool nearest_replica_take(struct buf_reader *in, struct kv_schema *schema, uint16_t *shard);
/* Sends the question to `node`, and returns its timestamp, or 0. */
hlc_time nearest_replica_ask(struct task *task, struct kv *kv, node_id node, uint32_t group,
                             struct buf *take_body);
/* Sends `call` to `node`, and returns whether `result` has the answer. */
bool nearest_replica_send(struct task *task, struct kv *kv, node_id node, struct txn_call call,
                          struct txn_result *result);

#endif
