/* txn_gaps.c: stores the gaps of a group in its state store. */
#include "storage/txn/entry/txn_gaps.h"

#include <assert.h>

void txn_gaps_get(const struct group *group, struct time_ranges *out)
{
    const uint8_t *value;
    size_t len;
    out->count = 0;
    if (!group_state_get(group, "Q", 1, &value, &len))
        return;

    struct buf_reader in = buf_reader_of(value, len);
    bool is_valid = time_ranges_take(&in, out);
    assert(is_valid);
}

hlc_time txn_gaps_end(const struct group *group)
{
    struct time_ranges gaps;
    txn_gaps_get(group, &gaps);
    return time_ranges_end(&gaps);
}

void txn_gaps_apply(struct group_apply *apply, struct buf_reader items)
{
    const struct group *group = group_apply_group(apply);
    struct time_ranges gaps, added;
    txn_gaps_get(group, &gaps);
    if (time_ranges_take(&items, &added))
        time_ranges_add_all(&gaps, &added);
    time_ranges_clip(&gaps, group_gc_threshold(group), HLC_MAX);
    if (!gaps.count) {
        group_state_del(apply, "Q", 1);
        return;
    }

    struct buf value = {0};
    time_ranges_put(&value, &gaps);
    group_state_put(apply, "Q", 1, value.data, value.len);
    buf_done(&value);
}
