/* recovery_record.c: encodes and decodes the recovery epochs of the Raft groups. */
#include "storage/tablet/recovery_record.h"

#include "base/buf.h"

void recovery_record_put(struct buf *out, const struct recovery_record *record, uint32_t n_groups)
{
    uint32_t count = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= n_groups; group++)
        count += record->epochs[group] != 0;
    if (!count)
        return;
    node_set_put(out, record->unaware);
    buf_put_le32(out, count);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= n_groups; group++) {
        if (!record->epochs[group])
            continue;
        buf_put_le32(out, group);
        buf_put_le16(out, record->epochs[group]);
        buf_put_u8(out, record->phases[group]);
    }
}

bool recovery_record_take(struct buf_reader *in, struct recovery_record *record, uint32_t n_groups)
{
    uint32_t previous = PLACE_SYSTEM_GROUP;
    if (!buf_reader_left(in))
        return true;
    record->unaware = node_set_take(in);
    uint32_t count = buf_take_le32(in);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = buf_take_le32(in);
        uint16_t epoch = buf_take_le16(in);
        uint8_t phase = buf_take_u8(in);
        if (in->bad || group <= previous || group > n_groups || !epoch ||
            epoch > RECOVERY_EPOCH_MAX || phase > RECOVERY_STARTING)
            return false;
        record->epochs[group] = epoch;
        record->phases[group] = phase;
        previous = group;
    }
    return count > 0;
}

bool recovery_record_is_busy(const struct recovery_record *record, uint32_t n_groups)
{
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= n_groups; group++)
        if (record->phases[group] != RECOVERY_NONE)
            return true;
    return false;
}
