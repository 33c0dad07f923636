/* kv_lock_order.h: the order in which a batch of rows is locked (transactions.md, W7). */
#ifndef CAIRN_STORAGE_KV_LOCK_ORDER_H
#define CAIRN_STORAGE_KV_LOCK_ORDER_H

#include "storage/kv.h"

/* Up to this many rows, kv_write_unchanged and kv_write with KV_INSERT wait for locks in one Raft
 * group after another, as kv_lock does. A batch that combines several shards must not be
 * longer. */
enum { KV_ORDERED_ROWS = 512 };
/* With this lock timeout, a request waits only for transactions that are ending. It cannot be part
 * of a deadlock, and so may go to all groups at once. If it fails with lock_not_available (55P03),
 * the caller must roll it back before it waits, because other groups may have served it. */
enum { KV_NO_WAIT_NS = 1 };

/* Returns whether the table has several shards, or ranges that have left their root group. */
bool kv_is_divided(struct kv *kv, const struct kv_schema *schema);
/* Returns the rank of the shard's first tablet. Tablets of lower rank are locked first. */
uint32_t kv_lock_rank(struct kv *kv, const struct kv_schema *schema, uint32_t shard);
/* Returns the rank of the key's tablet in the high 32 bits, and the shard in the low ones. */
uint64_t kv_key_lock_rank(struct kv *kv, const struct kv_schema *schema,
                          const struct bytes_view *key);
/* Acts as kv_lock, but waits for the rows in the order of the request, also if their keys turn out
 * to be in several groups. Each change of the group between two rows then costs a round trip. */
MUST_CHECK int kv_lock_in_order(struct task *task, struct kv_txn *txn,
                                const struct kv_lock_request *request, uint8_t *results,
                                struct batch **changed, struct err *err);
/* Sets how long a request waits for a lock, and returns the previous limit. 0 means no limit. */
uint64_t kv_exchange_lock_timeout(struct kv_txn *txn, uint64_t timeout_ns);

/* Counts rows that the running statement is going to lock in an order of its own. It yields in a
 * cycle only if there are several (kv_yield.h). */
void kv_yield_count_rows(struct kv_txn *txn, uint32_t count);
/* Returns whether the running statement can be repeated, and has not yielded yet. */
bool kv_yield_is_unused(const struct kv_txn *txn);
/* Returns the error with which such a statement yields without a cycle. */
MUST_CHECK int kv_yield_now(struct kv_txn *txn, struct err *err);

#endif
