/* The in-memory store does not support kv_lock_keys. Callers must scan and then lock, as in a
 * cluster whose upgrade is not finalized. */
#include "storage/kv_key_lock.h"
#include "tests/support/kv_local_int.h"

bool kv_may_lock_keys(const struct kv_txn *txn, const struct kv_schema *schema)
{
    return false;
}

int kv_lock_keys(struct task *task, struct kv_txn *txn, const struct kv_read *read, uint8_t mode,
                 const struct kv_key_list *lists, uint32_t n_lists, struct arena *arena,
                 struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "kv_may_lock_keys was not asked");
}

bool kv_may_check_leased_keys(const struct kv_txn *txn)
{
    return false;
}

bool kv_check_leased_keys(struct task *task, struct kv_txn *txn, const struct kv_key_list *list)
{
    return false;
}

bool kv_key_is_held(const struct kv_txn *txn, const struct kv_schema *schema,
                    const struct bytes_view *key)
{
    return false;
}

void kv_key_note_held(struct kv_txn *txn, const struct kv_schema *schema,
                      const struct bytes_view *key)
{
}

bool kv_may_have_other_writers(const struct kv_txn *txn, const struct kv_schema *schema)
{
    return !kv_storage_is_private(txn, schema);
}

int kv_find_writers(struct task *task, struct kv_txn *txn, const struct kv_key_list *list,
                    struct arena *arena, struct err *err)
{
    struct local_storage *storage;
    if (local_storage_get(txn->kv, txn, list->schema, &storage, &txn->retry, err))
        return err->code;
    for (uint32_t i = 0; i < list->n_keys; i++) {
        const struct bytes_view *key = &list->keys[i];
        uint32_t shard = kv_schema_shard_of(list->schema, view_data(key), key->len);
        const struct local_row *row =
            local_map_find(&storage->shards[shard], view_data(key), key->len);
        list->results[i] = row && row->own && row->writer != txn ? KV_ROW_CHANGED : KV_ROW_OK;
    }
    return 0;
}

int kv_follow_key(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                  struct arena *arena, struct err *err)
{
    row->result = KV_ROW_OK;
    return 0;
}

int kv_follow_key_to_present(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                             struct arena *arena, struct err *err)
{
    return kv_follow_key(task, txn, row, arena, err);
}
