/* txn_expire.c: removes old keys from a group's state store. */
#include "storage/txn/entry/txn_expire.h"

#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/entry/txn_table_hold.h"

static bool is_expired(const struct group *group, char letter, const struct group_state_item *item,
                       hlc_time before)
{
    struct txn_record record;
    struct txn_forbid forbid;
    struct txn_slot slot;
    struct txn_marker marker;
    struct txn_bulk bulk;
    switch (letter) {
    case 'R':
        return txn_record_decode(item->value, item->value_len, &record) &&
               record.status == TXN_ABORTED && record.stamp < before;
    case 'M':
        return txn_marker_decode(item->value, item->value_len, &marker) &&
               marker.outcome == TXN_ABORTED && marker.stamp < before;
    case 'B':
        return txn_bulk_decode(item->value, item->value_len, &bulk) &&
               bulk.filling == TXN_BULK_DROPPED && bulk.stamp < before;
    case 'J':
        return txn_stage_is_expired(item, before);
    case 'U':
        return txn_table_hold_is_expired(item, before);
    case 'V':
    case 'Y':
        return item->value_len >= 9 && load_le64(item->value) < before &&
               load_le64(item->value) < txn_table_gc_threshold(group, load_be64(item->key + 1));
    case 'F':
        return txn_forbid_decode(item->value, item->value_len, &forbid) && forbid.stamp < before;
    default:
        return txn_slot_decode(item->value, item->value_len, &slot) && slot.ts < before;
    }
}

static void expire_letter(struct group_apply *apply, char letter, hlc_time before)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct buf keys = {0};
    group_state_seek(group_apply_group(apply), &it, &letter, 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (is_expired(group_apply_group(apply), letter, &item, before))
            buf_put_sized(&keys, item.key, item.key_len);
    struct buf_reader in = buf_reader_of(keys.data, keys.len);
    while (buf_reader_left(&in)) {
        size_t len;
        const uint8_t *key = buf_take_sized(&in, &len);
        group_state_del(apply, key, len);
    }
    buf_done(&keys);
}

void txn_expire(struct group_apply *apply, const struct txn_command *command)
{
    for (const char *letter = "RFMSBJ"; *letter; letter++)
        expire_letter(apply, *letter, command->stamp);
    expire_letter(apply, 'U', command->ts);
    expire_letter(apply, 'Y', command->ts);
    expire_letter(apply, 'V', command->ts);
}
