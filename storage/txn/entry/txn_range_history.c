/* txn_range_history.c: passes thresholds, gaps, holds and the ages of tables on with a move. */
#include "storage/txn/entry/txn_range_history.h"

#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/entry/txn_table_hold.h"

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
    bool is_uncommitted = has_state(source, 'B', storage);
    return (is_uncommitted && !txn_stage_may_move(source, storage)) ||
           has_state(source, 'U', storage);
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

static void put_gaps(struct buf *out, const struct group *source, const struct txn_move *move)
{
    struct time_ranges gaps;
    txn_gaps_get(source, &gaps);
    time_ranges_put(out, &gaps);

    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        storage_id storage = move->files.trees[t].schema->id;
        gaps.count = 0;
        (void)txn_gaps_add_own(source, storage, &gaps);
        if (gaps.count)
            txn_gaps_put_table(out, storage, &gaps);
    }
}

void txn_range_history_put(struct buf *out, const struct group *source, const struct txn_move *move)
{
    buf_put_le64(out, group_gc_threshold(source));

    size_t begun = buf_begin_sized(out);
    put_gaps(out, source, move);
    buf_end_sized(out, begun);

    begun = buf_begin_sized(out);
    txn_hold_put_all(source, out);
    buf_end_sized(out, begun);

    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        uint8_t key[TXN_KEY_MAX];
        storage_id storage = move->files.trees[t].schema->id;
        for (const char *letter = "BDVY"; *letter; letter++)
            put_state(out, source, key, txn_key_storage(key, *letter, storage));

        uint64_t job = txn_stage_find_job(source, storage);
        if (job)
            put_state(out, source, key, txn_key_storage(key, 'J', job));
    }
}

static bool take_state(struct buf_reader *in, struct group_state_item *out)
{
    size_t key_len = 0, value_len = 0;
    out->key = buf_take_sized(in, &key_len);
    out->value = buf_take_sized(in, &value_len);
    out->key_len = (uint32_t)key_len;
    out->value_len = (uint32_t)value_len;
    return !in->bad;
}

static bool lists_deferred_change(struct buf_reader states, storage_id storage)
{
    for (struct group_state_item item; take_state(&states, &item);)
        if (item.key[0] == 'D' && load_be64(item.key + 1) == storage)
            return true;
    return false;
}

/* The target must not promise versions or dropped columns that the arriving rows lack. */
static void restrict_tables(struct group_apply *target, const struct txn_move *move,
                            struct buf_reader states, hlc_time threshold, struct buf_reader gaps)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        storage_id storage = move->files.trees[t].schema->id;
        if (!move->files.trees[t].span_count)
            continue;
        hlc_time gap_end = txn_gaps_end_in_entry(gaps, storage);
        txn_table_hold_raise(target, storage, gap_end > threshold ? gap_end : threshold);
        if (!lists_deferred_change(states, storage))
            txn_hold_complete_change(target, storage);
    }
}

static void inherit_states(struct group_apply *target, struct buf_reader states,
                           struct txn_answer *answer)
{
    for (struct group_state_item item; take_state(&states, &item);) {
        if (item.key[0] == 'J')
            txn_stage_inherit(target, &item);
        if (has_state(group_apply_group(target), (char)item.key[0], load_be64(item.key + 1)))
            continue;
        group_state_put(target, item.key, item.key_len, item.value, item.value_len);
        if (item.key[0] == 'Y' && load_le64(item.value) > answer->young)
            answer->young = load_le64(item.value);
    }
}

void txn_range_history_inherit(struct group_apply *target, const struct txn_move *move,
                               struct txn_answer *answer)
{
    struct buf_reader in = buf_reader_of(move->history, move->history_len);
    hlc_time threshold = buf_take_le64(&in);
    size_t gaps_len = 0, holds_len = 0;
    const uint8_t *gaps = buf_take_sized(&in, &gaps_len);
    const uint8_t *holds = buf_take_sized(&in, &holds_len);

    restrict_tables(target, move, in, threshold, buf_reader_of(gaps, gaps_len));
    inherit_states(target, in, answer);

    /* The marks are judged by the target's own threshold, so that rises last. */
    txn_hold_inherit(target, buf_reader_of(holds, holds_len));
    txn_hold_restrict_marks(target, buf_reader_of(holds, holds_len), threshold);
    group_gc_threshold_set(target, threshold);
    txn_gaps_apply(target, buf_reader_of(gaps, gaps_len));
}
