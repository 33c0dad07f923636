/* kv_txn.h: the gateway's side of a transaction, for the files that implement storage/kv.h.
 *
 * A kv_txn belongs to its session's fiber on its core. It knows the groups it has locks in
 * (kv_part) with their lock epoch and incarnation; the rows themselves are at the leaders. Rolled
 * back sequence ranges travel with every request instead of being told at once.
 *
 * Commit. One group: one request. Several: prepares in parallel, the anchor (the first group
 * locked) keeps the record; when all are prepared the client is answered and the rest happens
 * behind its back (txn_finish.c). Anything else asks for the outcome before it reports one: nobody
 * says "aborted" on a refusal alone.
 */
#ifndef CAIRN_STORAGE_TXN_KV_TXN_H
#define CAIRN_STORAGE_TXN_KV_TXN_H

#include "storage/txn/entry/row_size.h"
#include "storage/txn/gateway/kv_temp_int.h"
#include "storage/txn/recovery/txn_recovery.h"
#include "storage/txn/route/lock_log.h"
#include "storage/txn/route/txn_route.h"

void kv_txn_free(struct kv_txn *txn);
/* Asserts the invariants of the transaction. The simulators call it. */
void kv_txn_check(const struct kv_txn *txn);
/* Takes a free outcome slot, and returns it combined with the order of its next commit. */
uint64_t kv_take_slot(struct kv_core *core);
/* Remembers what the caller may do about the error it gets. */
void kv_txn_fail(struct kv_txn *txn, enum kv_retry retry);
struct kv_part *kv_txn_part(struct kv_txn *txn, uint32_t group);
/* Sends a WRITE, LOCK or CHANGE; keeps what the answer says about the locks there. read: by whose
 * time and isolation versions are judged; NULL: the transaction's. flags: enum txn_call_flags.
 * Without an error, the status is TXN_OK, or TXN_MOVED if the keys must be routed again. */
int kv_txn_request(struct task *task, struct kv_txn *txn, struct kv_part *part, uint8_t op,
                   uint16_t flags, const struct buf *body, const struct kv_read *read,
                   struct txn_result *result, struct err *err) MUST_CHECK;
/* kv_read_latest at a timestamp that holds for all groups. */
int kv_read_all_groups(struct task *task, struct kv_txn *txn, struct kv_read *read,
                       struct err *err) MUST_CHECK;
/* Returns whether kv_fence_admit would succeed without a wait. */
bool kv_fence_is_open(const struct kv_txn *txn);
/* Waits until the transaction may commit writes, or fails if it must not. */
int kv_fence_admit(struct task *task, const struct kv_txn *txn, struct err *err) MUST_CHECK;
void kv_export_register(struct kv *kv);
/* The storage, if this transaction made it. */
struct kv_private *kv_txn_private(const struct kv_txn *txn, storage_id id);
struct kv_private *kv_txn_add_private(struct kv_txn *txn, const struct kv_schema *schema);
/* kv_history_read with a choice of operation. `prefix` has its groups or its mark, if any. */
struct history_range;
int kv_history_request(struct task *task, struct kv_txn *txn, uint8_t op,
                       const struct buf *prefix, const struct kv_schema *schema,
                       uint16_t shard, const struct history_range *range, struct buf *page,
                       struct err *err) MUST_CHECK;
/* Table locks closed with a sequence number >= since are no longer counted on. */
void kv_gates_forget(struct kv_txn *txn, uint32_t since);
bool kv_gate_held(const struct kv_txn *txn, storage_id storage, uint8_t mode); /* or more */
/* Returns whether the transaction relies on a strong table lock in the group. */
bool kv_table_locks_include_group(const struct kv_txn *txn, uint32_t group);
/* Bulk rows on their way to one group. */
struct kv_bulk {
    uint32_t group;
    uint32_t n;
    uint32_t *rows; /* where each has its place in `results` */
    struct buf body;
};
/* Sends them in the present filling, once, and empties `bulk`. */
int kv_bulk_send(struct task *task, struct kv_txn *txn, const struct kv_private *p,
                 struct kv_bulk *bulk, uint8_t *results, struct err *err) MUST_CHECK;
/* Takes the rows of the present filling back; the storage may be filled again. */
int kv_bulk_void(struct task *task, struct kv_txn *txn, const struct kv_private *p,
                 struct err *err) MUST_CHECK;
/* Takes the tablets that bulk rows made away, for ever. */
int kv_bulk_drop(struct task *task, struct kv_txn *txn, const struct kv_private *p,
                 struct err *err) MUST_CHECK;

#endif
