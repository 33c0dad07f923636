/* backup_origin.c: encodes and decodes what a backup records about its cluster. */
#include "base/encoding/backup_origin.h"

enum { FLAG_FINAL = 1, FLAG_PRIMARY = 2 };

static void put_list(struct buf *out, struct buf_reader list)
{
    buf_put_sized(out, list.at, buf_reader_left(&list));
}

static struct buf_reader take_list(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return buf_reader_of(bytes, bytes ? len : 0);
}

void backup_origin_put(struct buf *out, const struct backup_origin *origin)
{
    buf_put_le64(out, origin->generation);
    buf_put_u8(out, (origin->is_final ? FLAG_FINAL : 0) | (origin->is_primary ? FLAG_PRIMARY : 0));
    put_list(out, origin->prepared);
    put_list(out, origin->staged);
}

bool backup_origin_take(struct buf_reader *in, struct backup_origin *out)
{
    struct backup_staged table;
    out->generation = buf_take_le64(in);
    uint8_t flags = buf_take_u8(in);
    out->is_final = flags & FLAG_FINAL;
    out->is_primary = flags & FLAG_PRIMARY;
    struct buf_reader names = out->prepared = take_list(in);
    struct buf_reader tables = out->staged = take_list(in);
    while (!names.bad && buf_reader_left(&names))
        take_list(&names);
    while (backup_staged_take(&tables, &table))
        ;
    in->bad |= names.bad || tables.bad;
    return !in->bad;
}

void backup_staged_put(struct buf *out, const struct backup_staged *staged)
{
    buf_put_le64(out, staged->storage);
    buf_put_le16(out, staged->shard_count);
    buf_put_le64(out, staged->stable_ts);
    put_list(out, staged->schema);
}

bool backup_staged_take(struct buf_reader *in, struct backup_staged *out)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    out->storage = buf_take_le64(in);
    out->shard_count = buf_take_le16(in);
    out->stable_ts = buf_take_le64(in);
    out->schema = take_list(in);
    in->bad |= !out->shard_count;
    return !in->bad;
}
