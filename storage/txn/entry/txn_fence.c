/* txn_fence.c: encodes, applies and reads the fences of gateways. */
#include "storage/txn/entry/txn_fence.h"

enum { FENCE_BYTES = 16, KEY_BYTES = 9 };

void txn_fence_encode(struct node_set nodes, struct node_set members, struct lock_name fence,
                      struct buf *entry)
{
    struct txn_command head = {
        .kind = TXN_FENCE, .flags = TXN_FREES, .n_items = node_set_count(nodes)};
    uint8_t value[FENCE_BYTES];
    store_le64(value, fence.epoch);
    store_le64(value + 8, fence.incarnation);
    txn_command_begin(entry, &head, NULL);
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        uint32_t len = node_set_has(members, node) ? sizeof value : 0;
        txn_item_put(entry, &(struct txn_item){.storage = node, .data = value, .data_len = len});
    }
}

void txn_fence_apply(struct group_apply *apply, const struct txn_command *command)
{
    struct buf_reader in = command->items;
    struct txn_item item;
    for (uint32_t i = 0; i < command->n_items && txn_item_take(&in, &item); i++) {
        uint8_t key[TXN_KEY_MAX];
        uint32_t key_len = txn_key_storage(key, 'N', item.storage);
        if (item.data_len)
            group_state_put(apply, key, key_len, item.data, item.data_len);
        else
            (void)group_state_del(apply, key, key_len);
    }
}

struct node_set txn_fence_nodes(const struct group *group)
{
    struct node_set nodes = NODE_SET_EMPTY;
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, "N", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (item.key_len == KEY_BYTES)
            node_set_add(&nodes, (uint32_t)load_be64(item.key + 1));
    return nodes;
}

bool txn_fence_admits(const struct group *group, uint32_t gateway, struct lock_name name)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, txn_key_storage(key, 'N', gateway), &value, &len) ||
        len != FENCE_BYTES)
        return false;
    uint64_t epoch = load_le64(value);
    return name.epoch > epoch || (name.epoch == epoch && name.incarnation >= load_le64(value + 8));
}
