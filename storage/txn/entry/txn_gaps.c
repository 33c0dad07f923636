/* txn_gaps.c: stores the gaps of a group in its state store. */
#include "storage/txn/entry/txn_gaps.h"

#include <assert.h>

#include "storage/txn/entry/txn_command.h"

enum { WHOLE_GROUP = 0 }; /* It takes the place of a table. */

static size_t make_key(uint8_t key[TXN_KEY_MAX], storage_id table)
{
    key[0] = 'Q';
    return table == WHOLE_GROUP ? 1 : txn_key_storage(key, 'Q', table);
}

static void decode(const uint8_t *value, size_t len, struct time_ranges *out)
{
    struct buf_reader in = buf_reader_of(value, len);
    bool is_valid = time_ranges_take(&in, out);
    assert(is_valid && out->count);
}

static void get(const struct group *group, storage_id table, struct time_ranges *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    out->count = 0;
    if (group_state_get(group, key, make_key(key, table), &value, &len))
        decode(value, len, out);
}

static bool read_next(struct group_state_iter *it, storage_id *table, struct time_ranges *gaps)
{
    struct group_state_item item;
    if (!group_state_next(it, &item))
        return false;
    *table = item.key_len == 1 ? WHOLE_GROUP : load_be64(item.key + 1);
    decode(item.value, item.value_len, gaps);
    return true;
}

void txn_gaps_get(const struct group *group, struct time_ranges *out)
{
    get(group, WHOLE_GROUP, out);
}

bool txn_gaps_add_own(const struct group *group, storage_id table, struct time_ranges *gaps)
{
    struct time_ranges own;
    get(group, table, &own);

    bool is_exact = true;
    for (const struct time_range *gap = own.items; gap < own.items + own.count; gap++) {
        is_exact &=
            gaps->count < TIME_RANGES_MAX || time_ranges_overlap(gaps, gap->first, gap->last);
        time_ranges_add(gaps, gap->first, gap->last);
    }
    return is_exact;
}

hlc_time txn_gaps_end(const struct group *group)
{
    struct group_state_iter it;
    struct time_ranges gaps;
    storage_id table;
    hlc_time end = 0;
    for (group_state_seek(group, &it, "Q", 1, NULL, 0); read_next(&it, &table, &gaps);)
        if (time_ranges_end(&gaps) > end)
            end = time_ranges_end(&gaps);
    return end;
}

bool txn_gaps_contain(const struct group *group, hlc_time ts)
{
    struct group_state_iter it;
    struct time_ranges gaps;
    storage_id table;
    for (group_state_seek(group, &it, "Q", 1, NULL, 0); read_next(&it, &table, &gaps);)
        if (time_ranges_contain(&gaps, ts, ts))
            return true;
    return false;
}

void txn_gaps_put_table(struct buf *entry, storage_id table, const struct time_ranges *gaps)
{
    assert(table != WHOLE_GROUP);
    buf_put_le64(entry, table);
    time_ranges_put(entry, gaps);
}

hlc_time txn_gaps_end_in_entry(struct buf_reader items, storage_id table)
{
    struct time_ranges gaps;
    hlc_time end = 0;
    for (storage_id owner = WHOLE_GROUP; time_ranges_take(&items, &gaps);) {
        bool applies = owner == WHOLE_GROUP || owner == table;
        if (applies && time_ranges_end(&gaps) > end)
            end = time_ranges_end(&gaps);
        owner = buf_take_le64(&items);
    }
    return end;
}

/* Stores the union of the present and the added gaps, as far as it is not below the threshold. */
static void update(struct group_apply *apply, storage_id table, struct time_ranges *added)
{
    const struct group *group = group_apply_group(apply);
    struct time_ranges gaps;
    get(group, table, &gaps);
    time_ranges_clip(&gaps, group_gc_threshold(group), HLC_MAX);
    time_ranges_clip(added, group_gc_threshold(group), HLC_MAX);
    time_ranges_add_all(&gaps, added);

    uint8_t key[TXN_KEY_MAX];
    size_t key_len = make_key(key, table);
    if (!gaps.count) {
        group_state_del(apply, key, key_len);
        return;
    }

    struct buf value = {0};
    time_ranges_put(&value, &gaps);
    group_state_put(apply, key, key_len, value.data, value.len);
    buf_done(&value);
}

static void forget_passed_gaps(struct group_apply *apply)
{
    const struct group *group = group_apply_group(apply);
    struct group_state_iter it;
    struct time_ranges gaps;
    struct buf tables = {0};
    storage_id table;
    for (group_state_seek(group, &it, "Q", 1, NULL, 0); read_next(&it, &table, &gaps);)
        if (gaps.items[0].first < group_gc_threshold(group))
            buf_put_le64(&tables, table);

    struct time_ranges none = {0};
    for (size_t at = 0; at < tables.len; at += sizeof table)
        update(apply, load_le64(tables.data + at), &none);
    buf_done(&tables);
}

void txn_gaps_apply(struct group_apply *apply, struct buf_reader items)
{
    struct time_ranges added;
    for (storage_id table = WHOLE_GROUP; time_ranges_take(&items, &added);) {
        update(apply, table, &added);
        table = buf_take_le64(&items);
    }
    forget_passed_gaps(apply);
}
