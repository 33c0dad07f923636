/* The in-memory store has no round trips to save. It leaves every row to kv_write. */
#include <stdlib.h>

#include "storage/kv_lock_order.h"
#include "storage/kv_row_placement.h"
#include "storage/kv_schema.h"
#include "storage/kv_write_many.h"

bool kv_may_write_many(const struct kv_txn *txn, const struct kv_schema *table)
{
    return false;
}

int kv_write_many(struct task *task, struct kv_txn *txn, const struct kv_listed_write *writes,
                  uint32_t count, uint32_t statement_seq, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "kv_may_write_many was not asked");
}

int kv_row_placement_find(const struct kv_schema *table, const uint8_t *key, uint32_t key_len)
{
    return (int)kv_schema_shard_of(table, key, key_len);
}

/* All shards are in one store, so a row keeps its ID. */
int kv_row_placement_choose(struct kv_txn *txn, const struct kv_schema *table, const uint8_t *key,
                            uint32_t key_len)
{
    return -1;
}

bool kv_is_divided(struct kv *kv, const struct kv_schema *schema)
{
    return schema->n_shards > 1;
}

uint32_t kv_lock_rank(struct kv *kv, const struct kv_schema *schema, uint32_t shard)
{
    return shard;
}

uint64_t kv_key_lock_rank(struct kv *kv, const struct kv_schema *schema,
                          const struct bytes_view *key)
{
    uint32_t shard = kv_schema_shard_of(schema, view_data(key), key->len);
    return (uint64_t)kv_lock_rank(kv, schema, shard) << 32 | shard;
}

int kv_lock_in_order(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                     uint8_t *results, struct batch **changed, struct err *err)
{
    return kv_lock(task, txn, request, results, changed, err);
}

/* This store never waits for a lock. */
uint64_t kv_exchange_lock_timeout(struct kv_txn *txn, uint64_t timeout_ns)
{
    return 0;
}

int kv_flush_writes(struct task *task, struct kv_txn *txn, struct err *err)
{
    return 0;
}

void kv_yield_count_rows(struct kv_txn *txn, uint32_t count)
{
}

bool kv_yield_is_unused(const struct kv_txn *txn)
{
    return false;
}

int kv_yield_now(struct kv_txn *txn, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "a statement without a session cannot yield");
}

uint64_t kv_count_ranges(struct kv_txn *txn, uint32_t count)
{
    return count;
}

void kv_expect_further_waits(struct kv_txn *txn)
{
}

void kv_forgo_announcements(struct kv_txn *txn)
{
}

int64_t kv_announced_rows(const struct kv_txn *txn)
{
    return 0;
}

void kv_withdraw_announcements(struct task *task, struct kv_txn *txn, int64_t before)
{
}

bool kv_may_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes,
                            uint32_t count)
{
    return false;
}

void kv_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes, uint32_t count,
                        const struct err *violations)
{
    abort(); /* kv_may_postpone_writes never allows it. */
}
