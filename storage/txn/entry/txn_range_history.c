/* txn_range_history.c: passes thresholds, gaps, holds and the ages of tables on with a move. */
#include "storage/txn/entry/txn_range_history.h"

#include "storage/txn/entry/txn_gaps.h"

static bool has_state(const struct group *group, char letter, storage_id storage)
{
    uint8_t prefix[TXN_KEY_MAX];
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, prefix, txn_key_storage(prefix, letter, storage), NULL, 0);
    return group_state_next(&it, &item);
}

bool txn_range_history_is_pinned(const struct group *source, storage_id storage)
{
    return has_state(source, 'B', storage) || has_state(source, 'U', storage);
}

static void put_state(struct buf *out, const struct group *group, const void *prefix, size_t len)
{
    struct group_state_iter it;
    struct group_state_item item;
    for (group_state_seek(group, &it, prefix, len, NULL, 0); group_state_next(&it, &item);) {
        buf_put_sized(out, item.key, item.key_len);
        buf_put_sized(out, item.value, item.value_len);
    }
}

void txn_range_history_put(struct buf *out, const struct group *source, const struct txn_move *move)
{
    struct time_ranges gaps;
    txn_gaps_get(source, &gaps);
    buf_put_le64(out, group_gc_threshold(source));
    size_t begun = buf_begin_sized(out);
    time_ranges_put(out, &gaps);
    buf_end_sized(out, begun);

    put_state(out, source, "A", 1);
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        uint8_t key[TXN_KEY_MAX];
        storage_id storage = move->files.trees[t].schema->id;
        for (const char *letter = "DVY"; *letter; letter++)
            put_state(out, source, key, txn_key_storage(key, *letter, storage));
    }
}

void txn_range_history_inherit(struct group_apply *target, const struct txn_move *move,
                               struct txn_answer *answer)
{
    struct buf_reader in = buf_reader_of(move->history, move->history_len);
    hlc_time threshold = buf_take_le64(&in);
    size_t gaps_len;
    const uint8_t *gaps = buf_take_sized(&in, &gaps_len);

    while (buf_reader_left(&in)) {
        size_t key_len, len, own_len;
        const uint8_t *key = buf_take_sized(&in, &key_len), *own;
        const uint8_t *value = buf_take_sized(&in, &len);
        if (in.bad || group_state_get(group_apply_group(target), key, key_len, &own, &own_len))
            continue;
        group_state_put(target, key, key_len, value, len);
        if (key[0] == 'Y' && load_le64(value) > answer->young)
            answer->young = load_le64(value);
    }

    group_gc_threshold_set(target, threshold);
    txn_gaps_apply(target, buf_reader_of(gaps, gaps_len));
}
