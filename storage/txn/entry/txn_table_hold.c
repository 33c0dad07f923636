/* txn_table_hold.c: stores the holds of jobs in a group's state. See txn_table_hold.h. */
#include "storage/txn/entry/txn_table_hold.h"

#include "storage/tablet/recovery_record.h"
#include "storage/txn/entry/txn_command.h"
#include "storage/txn/entry/txn_gaps.h"

enum { TABLE_AT = 1, JOB_AT = 9, KEY_BYTES = 17, EXPIRY_AT = 8, EPOCH_AT = 16, VALUE_BYTES = 18 };

static uint16_t get_recovery_epoch(const struct group *group)
{
    return (uint16_t)(group_applied(group) >> RECOVERY_INDEX_SHIFT);
}

void txn_table_hold_set(struct group_apply *apply, uint64_t job, storage_id table, hlc_time ts,
                        hlc_time expiry)
{
    uint8_t key[KEY_BYTES], value[VALUE_BYTES];
    hlc_time threshold = txn_table_gc_threshold(group_apply_group(apply), table);
    struct time_ranges gaps;
    txn_table_gaps(group_apply_group(apply), table, &gaps);
    if (time_ranges_end(&gaps) > threshold)
        threshold = time_ranges_end(&gaps);

    store_be64(key + txn_key_storage(key, 'U', table), job);
    store_le64(value, ts > threshold ? ts : threshold);
    store_le64(value + EXPIRY_AT, expiry);
    store_le16(value + EPOCH_AT, get_recovery_epoch(group_apply_group(apply)));
    if (ts)
        group_state_put(apply, key, sizeof key, value, sizeof value);
    else
        group_state_del(apply, key, sizeof key);
}

void txn_table_hold_raise(struct group_apply *apply, storage_id table, hlc_time ts)
{
    uint8_t prefix[TXN_KEY_MAX];
    struct group_state_iter it;
    struct group_state_item item;
    struct buf holds = {0};
    uint32_t prefix_len = txn_key_storage(prefix, 'U', table);
    group_state_seek(group_apply_group(apply), &it, prefix, prefix_len, NULL, 0);
    while (group_state_next(&it, &item)) {
        if (load_le64(item.value) >= ts)
            continue;
        buf_put(&holds, item.key, KEY_BYTES);
        buf_put_le64(&holds, ts);
        buf_put(&holds, item.value + EXPIRY_AT, VALUE_BYTES - EXPIRY_AT);
    }

    for (size_t at = 0; at < holds.len; at += KEY_BYTES + VALUE_BYTES)
        group_state_put(apply, holds.data + at, KEY_BYTES, holds.data + at + KEY_BYTES,
                        VALUE_BYTES);
    buf_done(&holds);
}

void txn_table_hold_release_all(struct group_apply *apply, uint64_t job)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct buf keys = {0};
    group_state_seek(group_apply_group(apply), &it, "U", TABLE_AT, NULL, 0);
    while (group_state_next(&it, &item))
        if (load_be64(item.key + JOB_AT) == job)
            buf_put(&keys, item.key, KEY_BYTES);
    for (size_t at = 0; at < keys.len; at += KEY_BYTES)
        group_state_del(apply, keys.data + at, KEY_BYTES);
    buf_done(&keys);
}

bool txn_table_hold_is_expired(const struct group_state_item *item, hlc_time now)
{
    return load_le64(item->value + EXPIRY_AT) < now;
}

/* Returns the lowest of the table's holds and `threshold`. */
static hlc_time lower_to_holds(const struct group *group, storage_id table, hlc_time threshold)
{
    if (!table)
        return threshold;

    uint8_t prefix[TXN_KEY_MAX];
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, prefix, txn_key_storage(prefix, 'U', table), NULL, 0);
    while (group_state_next(&it, &item))
        if (load_le64(item.value) < threshold &&
            load_le16(item.value + EPOCH_AT) == get_recovery_epoch(group))
            threshold = load_le64(item.value);
    return threshold;
}

hlc_time txn_table_gc_threshold(const struct group *group, storage_id table)
{
    return lower_to_holds(group, table, group_gc_threshold(group));
}

void txn_table_gaps(const struct group *group, storage_id table, struct time_ranges *out)
{
    txn_gaps_get(group, out);
    if (table)
        (void)txn_gaps_add_own(group, table, out);
    if (out->count)
        time_ranges_clip(out, 0, lower_to_holds(group, table, HLC_MAX) - 1);
}

bool txn_table_has_gap(const struct group *group, storage_id table, hlc_time first, hlc_time last)
{
    struct time_ranges gaps;
    txn_table_gaps(group, table, &gaps);
    return time_ranges_overlap(&gaps, first, last);
}
