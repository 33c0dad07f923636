/* kv_groups.h: lists Raft groups, and sends a transaction's requests to several of them. */
#ifndef CAIRN_STORAGE_TXN_KV_GROUPS_H
#define CAIRN_STORAGE_TXN_KV_GROUPS_H

#include "base/runtime/fan_out.h"
#include "storage/txn/gateway/kv_txn.h"

/* Returns whether another node leads the group, as far as this node knows. */
bool kv_group_is_remote(struct kv *kv, uint32_t group);
/* Returns whether the group's leader is on another node or on another core. */
bool kv_group_needs_message(struct kv *kv, uint32_t group);

/* Appends the group to a list of *count groups, unless the list contains it. */
static inline void kv_groups_add(uint32_t *groups, uint32_t *count, uint32_t group)
{
    for (uint32_t i = 0; i < *count; i++)
        if (groups[i] == group)
            return;
    groups[(*count)++] = group;
}

/* Stores the distinct groups of a physical table, and returns their number. */
uint32_t kv_groups_of(struct kv *kv, const struct kv_schema *schema, uint32_t *groups);
/* Acts as kv_groups_of, but adds the groups to which tablets of the physical table have moved. */
uint32_t kv_groups_with_trees(struct kv *kv, const struct kv_schema *schema, uint32_t *groups);

/* Acts as fan_out for requests that may wait for row locks. The first call runs in the session's
 * own fiber. The caller must have added all participants, so that their array does not move. */
int kv_groups_run(struct task *task, struct kv_txn *txn, uint32_t count, fan_out_fn *fn, void *arg,
                  struct err *err) MUST_CHECK;
/* Acts as txn_send for a request that may be repeated, and never returns the status TXN_UNSURE
 * without an error. */
int kv_send_until_known(struct task *task, struct kv *kv, struct txn_call *call,
                        struct txn_result *result, struct err *err) MUST_CHECK;
/* Has a repeatable entry about new tablets applied. Fails with serialization_failure (40001) if the
 * group has discarded them. */
int kv_send_entry(struct task *task, struct kv_txn *txn, uint32_t group, const struct buf *entry,
                  struct err *err) MUST_CHECK;
/* Appends the body of a TXN_OP_CHANGE, for an enum lock_op and an enum lock_creation. */
void kv_encode_change(uint8_t op, uint8_t creation, const struct kv_schema *schema,
                      struct buf *body);
/* Acts as kv_txn_request for each of the distinct groups, and discards the responses. The first
 * request that fails cancels the others. */
int kv_groups_request(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint8_t op, const struct buf *body, struct err *err) MUST_CHECK;
/* Releases the locks that the transaction has taken in these groups from the sequence number
 * `since` on. It must have written nothing since, and must use a new number afterwards. */
void kv_groups_unlock(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint32_t since);

#endif
