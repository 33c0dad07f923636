/* txn_copy.c: encodes and applies the log entries of resharding. See txn_copy.h. */
#include "storage/txn/entry/txn_copy.h"

#include "base/arena.h"
#include "storage/txn/entry/txn_apply.h"

enum { TS_BYTES = 8, ORIGIN_HEAD_BYTES = 16 };

void txn_copy_put_end(struct buf *out, storage_id target, hlc_time complete_from, uint8_t made,
                      const struct txn_copy_origin *origin)
{
    size_t begun = txn_item_begin(out, &(struct txn_item){.storage = target, .mode = made});
    buf_put_le64(out, complete_from);
    buf_put_le64(out, origin->until);
    buf_put_le64(out, origin->source);
    buf_put(out, origin->groups, origin->n_groups * sizeof(uint32_t));
    buf_end_sized(out, begun);
}

void txn_copy_create_tablets(struct group_apply *apply, const struct txn_item *item)
{
    struct arena arena;
    struct kv_schema *schema;
    arena_init(&arena, NULL);
    if (kv_schema_decode(item->data, item->data_len, &arena, &schema, NULL) == 0)
        for (uint32_t i = 0; i < schema->n_shards; i++)
            if (schema->groups[i] == group_id(group_apply_group(apply)))
                group_tablet_create(apply, schema, (uint16_t)i);
    arena_done(&arena);
}

void txn_copy_apply_end(struct group_apply *apply, const struct txn_item *item,
                        struct txn_answer *answer)
{
    uint8_t key[TXN_KEY_MAX];
    uint8_t age[TS_BYTES + 1];
    answer->young = load_le64(item->data);
    store_le64(age, answer->young);
    age[TS_BYTES] = item->mode;
    if (answer->young)
        group_state_put(apply, key, txn_key_storage(key, 'Y', item->storage), age, sizeof age);
    group_state_put(apply, key, txn_key_storage(key, 'V', item->storage), item->data + TS_BYTES,
                    item->data_len - TS_BYTES);
}

void txn_copy_apply(struct group_apply *apply, const struct txn_command *command,
                    struct txn_answer *answer)
{
    struct buf_reader in = command->items;
    struct txn_item item;
    for (uint32_t i = 0; i < command->n_items && txn_item_take(&in, &item); i++) {
        if (item.data_len < TS_BYTES)
            continue;
        hlc_time ts = load_le64(item.data);
        if (item.op == LOCK_OP_CREATE)
            txn_copy_create_tablets(apply, &item);
        else if (item.op == LOCK_OP_PUT)
            (void)group_tablet_put(apply, item.storage, item.shard, item.key, item.key_len, ts,
                                   item.data + TS_BYTES, item.data_len - TS_BYTES);
        else if (item.op == LOCK_OP_DELETE)
            (void)group_tablet_delete(apply, item.storage, item.shard, item.key, item.key_len, ts,
                                      NULL, 0);
        else if (item.op == LOCK_OP_NONE)
            txn_copy_apply_end(apply, &item, answer);
    }
}

bool txn_copy_is_filling(const struct group *group, storage_id storage)
{
    struct txn_bulk bulk;
    return txn_state_bulk(group, storage, &bulk) && bulk.has_versions;
}

bool txn_copy_find_origin(const struct group *group, storage_id storage,
                          struct txn_copy_origin *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, txn_key_storage(key, 'V', storage), &value, &len) ||
        len < ORIGIN_HEAD_BYTES)
        return false;
    *out = (struct txn_copy_origin){.until = load_le64(value),
                                    .source = load_le64(value + TS_BYTES),
                                    .n_groups =
                                        (uint32_t)((len - ORIGIN_HEAD_BYTES) / sizeof(uint32_t)),
                                    .groups = value + ORIGIN_HEAD_BYTES};
    return true;
}
