/* kv_inspect.h: read-only reports of locks and tablets, for the statistics views.
 *
 * Each function reports on the running core alone. The callbacks must not wait. */
#ifndef CAIRN_STORAGE_KV_INSPECT_H
#define CAIRN_STORAGE_KV_INSPECT_H

#include "storage/kv.h"

struct kv_lock_wait {
    struct kv_txn_id waiter, blocker;
    storage_id storage; /* 0 for a wait outside the storage layer */
    uint8_t row_mode;   /* The enum kv_lock_mode, or 0 if the lock is not on a row. */
    bool is_prepared;   /* The blocker has run PREPARE TRANSACTION, and has no session. */
    uint64_t since_us;
};

struct kv_tablet_size {
    storage_id storage;
    uint16_t shard;
    uint64_t bytes, live_rows, dead_rows; /* Of all the shard's tablets in one group. */
    uint32_t group;                       /* It is 0 in the shard's root group. */
};

struct kv_inspector {
    void *ctx;
    void (*on_txn)(void *ctx, const struct kv_client *client, const struct kv_txn_id *txn);
    void (*on_wait)(void *ctx, const struct kv_lock_wait *wait);
    void (*on_row_lock)(void *ctx, const struct kv_txn_id *txn, storage_id storage, uint8_t mode);
    void (*on_tablet)(void *ctx, const struct kv_tablet_size *size);
};

/* Reports a session's transactions, and their waits outside the storage layer. */
void kv_inspect_client(const struct kv_client *client, const struct kv_inspector *inspector);
/* Reports the waits in the groups that this core leads, and at most `row_locks_max` row locks for
 * each transaction and group. */
void kv_inspect_locks(struct task *task, struct kv *kv, uint32_t row_locks_max,
                      const struct kv_inspector *inspector);
/* Reports the tablets of the groups that this core leads. It counts the rows of tables until the
 * monotonic time `count_until_ns`, and estimates them afterwards. */
void kv_inspect_tablets(struct task *task, struct kv *kv, uint64_t count_until_ns,
                        const struct kv_inspector *inspector);
/* Returns the age of the oldest snapshot that a live node has recently reported, or 0. */
uint32_t kv_inspect_snapshot_age_s(struct kv *kv);

#endif
