/* kv_commit_ticket.h: lets one node find out whether a transaction of another node has committed
 * (transactions.md, X3 to X5).
 *
 * A ticket names a commit before it happens. Whoever holds it can look up the outcome in the anchor
 * group, and the lookup aborts the transaction if it has not committed yet. The functions that take
 * a struct kv work on the state of the running core.
 */
#ifndef CAIRN_STORAGE_KV_COMMIT_TICKET_H
#define CAIRN_STORAGE_KV_COMMIT_TICKET_H

#include "storage/kv.h"

/* This bit is set in the number of a transaction that runs on behalf of another node. That node
 * counts the transaction's requests as its own workload. */
#define KV_TXN_FOR_OTHER_NODE (UINT64_C(1) << 55)

struct kv_commit_ticket {
    struct kv_txn_id txn;
    uint64_t slot; /* The outcome slot and the commit's order in it, or 0 if there is no ticket. */
    uint32_t anchor_group;
};

struct kv_commit_guard {
    /* Called by kv_commit before it sends anything that could commit. The ticket's transaction and
     * anchor group are set, and the callback sets its slot. An error aborts the transaction. */
    int (*confirm)(struct task *task, struct kv_commit_guard *guard,
                   struct kv_commit_ticket *ticket, struct err *err);
};

/* Takes an outcome slot that other commits will never use. */
uint64_t kv_slot_reserve(struct kv *kv);
/* Returns the same slot for its next commit. */
uint64_t kv_slot_renew(struct kv *kv, uint64_t slot);
/* Returns the ID of a future transaction. kv_txn_adopt_id gives it to one that has just begun. */
struct kv_txn_id kv_txn_reserve_id(struct kv *kv);
void kv_txn_adopt_id(struct kv_txn *txn, const struct kv_txn_id *id);
/* `guard` must outlive the transaction. */
void kv_txn_set_guard(struct kv_txn *txn, struct kv_commit_guard *guard);

/* Returns whether the holder of `held` can look up the outcome of the commit `wanted`. */
bool kv_ticket_covers(const struct kv *kv, const struct kv_commit_ticket *held,
                      const struct kv_commit_ticket *wanted);

/* The time at which a request that may commit was sent (transactions.md, O11). */
struct kv_send_time {
    uint64_t boot_us, clock_us;
};
struct kv_send_time kv_send_time_now(const struct kv *kv);

enum kv_ticket_outcome { KV_TICKET_ABORTED, KV_TICKET_COMMITTED, KV_TICKET_UNKNOWN };
/* Looks up the outcome. It cannot be canceled, and gives up after 30 seconds like a commit. The
 * outcome is also unknown if a commit at the time `sent` could have been forgotten. */
enum kv_ticket_outcome kv_ticket_resolve(struct task *task, struct kv *kv,
                                         const struct kv_commit_ticket *ticket,
                                         struct kv_send_time sent);

enum { KV_USAGE_GROUPS_MAX = 8 };

/* An estimate of where a transaction has sent its requests. It covers the groups in which it has
 * locks and those of its last statement. The first group is the anchor group, if there is one. */
struct kv_usage {
    uint32_t n_groups;
    uint32_t groups[KV_USAGE_GROUPS_MAX];
    uint32_t requests[KV_USAGE_GROUPS_MAX];
};
void kv_txn_usage(const struct kv_txn *txn, struct kv_usage *out);

#endif
