/* backup_assignment.c: encodes and decodes the input of a worker. */
#include "client/backup/backup_assignment.h"

enum { FORMAT = 1 };

void backup_assignment_put(struct buf *out, const struct backup_assignment *a)
{
    buf_put_u8(out, FORMAT);
    buf_put_u8(out, a->has_indexes);
    buf_put_u8(out, a->pace_percent);
    buf_put_le64(out, a->storage);
    buf_put_le16(out, a->shard);
    history_range_put(out, &a->range);
    buf_put_sized(out, a->part.start, a->part.start_len);
    buf_put_sized(out, a->part.end, a->part.end_len);
    buf_put_sized(out, a->place, strlen(a->place) + 1);
}

bool backup_assignment_decode(struct buf_reader in, struct backup_assignment *out)
{
    if (buf_take_u8(&in) != FORMAT)
        return false;

    *out = (struct backup_assignment){.has_indexes = buf_take_u8(&in)};
    out->pace_percent = buf_take_u8(&in);
    out->storage = buf_take_le64(&in);
    out->shard = buf_take_le16(&in);
    bool has_pace = out->pace_percent && out->pace_percent <= 100;
    if (!has_pace || !history_range_take(&in, &out->range) || out->range.known)
        return false;

    size_t place_len = 0;
    out->part.start = buf_take_sized(&in, &out->part.start_len);
    out->part.end = buf_take_sized(&in, &out->part.end_len);
    out->place = (const char *)buf_take_sized(&in, &place_len);
    return !in.bad && place_len && !out->place[place_len - 1];
}
