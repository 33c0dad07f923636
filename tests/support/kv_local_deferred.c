/* kv_local_deferred.c: the in-memory store has no other nodes, so it never defers a snapshot or
 * locks rows ahead. It behaves like a node that leads all groups. */
#include <assert.h>

#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_lock_ahead.h"
#include "storage/kv_regions.h"

void kv_snapshot_defer(struct kv_txn *txn, struct kv_read *read)
{
    assert(!"the in-memory store gives out no provisional snapshot");
}

int kv_snapshot_acquire(struct task *task, struct kv_txn *txn, struct err *err)
{
    return 0;
}

int kv_snapshot_confirm(struct kv_txn *txn, const struct kv_read *read, struct err *err)
{
    return 0;
}

void kv_snapshot_abandon(struct kv_txn *txn)
{
}

bool kv_snapshot_delegate(const struct kv_txn *txn, const struct kv_read *read, struct buf *out)
{
    return false;
}

int kv_snapshot_serve(struct task *task, struct kv *kv, struct buf_reader request,
                      struct kv_read *read, struct arena *arena, struct buf *answer,
                      struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "no snapshot was delegated");
}

int kv_snapshot_adopt(struct kv_txn *txn, struct buf_reader answer, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "no snapshot was delegated");
}

void kv_scan_lock_ahead(struct kv_scan *scan, enum kv_lock_mode mode, enum kv_wait wait)
{
}

enum kv_distance kv_table_distance(struct kv *kv, const struct kv_schema *schema)
{
    return KV_NEAR;
}

bool kv_may_prefetch(const struct kv_txn *txn)
{
    return false;
}

void kv_scan_prefetch(struct task *task, struct kv_scan *scan, uint32_t rows)
{
}
