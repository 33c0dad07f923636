/* kv_prepared.h: a transaction that waits for its end without a session (PREPARE TRANSACTION).
 *
 * Its rows and row locks are in the logs, so it outlives its node and all leaders. Nobody sees the
 * rows, and no reader waits for them. transactions.md, K1 to K5.
 *
 * `names` is a storage of one shard, the same in all calls; its keys are locked, never written.
 */
#ifndef CAIRN_STORAGE_KV_PREPARED_H
#define CAIRN_STORAGE_KV_PREPARED_H

#include "storage/kv.h"

enum { KV_PARKED_MAX = 1000 }; /* in a cluster */

struct kv_parked {
    struct kv_txn_id txn;
    struct bytes_view name, note; /* the note is the caller's */
    uint32_t n_groups;
    const uint32_t *groups; /* that of `names` first */
};

/* Frees txn, whatever it returns. 42710: the name is in use. 0A000: it is SERIALIZABLE, has table
 * locks or something in the catalog's group, or is too big for one entry a group. 40003: not known;
 * any other error: it is aborted. */
int kv_park(struct task *task, struct kv_txn *txn, const struct kv_schema *names,
            struct bytes_view name, struct bytes_view note, struct err *err) MUST_CHECK;
int kv_parked_list(struct task *task, struct kv *kv, const struct kv_schema *names,
                   struct arena *arena, struct kv_parked **out, uint32_t *n,
                   struct err *err) MUST_CHECK;
/* Commits it, or rolls it back. *found false: somebody else was first. After any error but 40003 it
 * is parked as before. */
int kv_unpark(struct task *task, struct kv *kv, const struct kv_txn_options *options,
              const struct kv_parked *parked, bool commits, bool *found,
              struct err *err) MUST_CHECK;

#endif
