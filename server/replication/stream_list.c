/* stream_list.c: encodes and decodes the streams of a switchover. */
#include "server/replication/stream_list.h"

enum { FORMAT_VERSION = 2 };

void stream_list_encode(const struct stream_list *streams, struct buf *out)
{
    buf_put_u8(out, FORMAT_VERSION);
    buf_put(out, streams->cluster, STREAM_LIST_ID_CHARS);
    buf_put_le64(out, streams->generation);
    buf_put_le64(out, streams->final_ts);
    buf_put_le64(out, streams->restart_lsn);
    buf_put_le64(out, streams->end_lsn);
    buf_put(out, streams->entries.at, buf_reader_left(&streams->entries));
}

bool stream_list_take_entry(struct buf_reader *in, uint32_t *tag, struct buf_reader *value)
{
    if (!buf_reader_left(in))
        return false;

    size_t len = 0;
    *tag = buf_take_le32(in);
    const uint8_t *bytes = buf_take_sized(in, &len);
    if (in->bad)
        return false;
    *value = buf_reader_of(bytes, len);
    return true;
}

int stream_list_decode(struct buf_reader in, struct stream_list *out, struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    const uint8_t *cluster = buf_take(&in, STREAM_LIST_ID_CHARS);
    *out = (struct stream_list){.generation = buf_take_le64(&in)};
    out->final_ts = buf_take_le64(&in);
    out->restart_lsn = buf_take_le64(&in);
    out->end_lsn = buf_take_le64(&in);
    out->entries = in;

    struct buf_reader value;
    for (uint32_t tag; stream_list_take_entry(&in, &tag, &value);) {
        if (tag == STREAM_SLOT && slot_store_decode(value, &(struct slot){0}, err))
            return err->code;
        if (tag == STREAM_BACKLOG_ROW)
            in.bad |= !buf_take_le64(&value) || buf_reader_left(&value) <= sizeof(uint64_t);
    }
    if (in.bad || !cluster || !version || version > FORMAT_VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "list of slots and subscriptions is malformed");
    memcpy(out->cluster, cluster, STREAM_LIST_ID_CHARS);
    return 0;
}

void stream_list_put_slot(struct buf *entries, const struct slot *slot)
{
    buf_put_le32(entries, STREAM_SLOT);
    size_t begun = buf_begin_sized(entries);
    slot_store_encode(slot, entries);
    buf_end_sized(entries, begun);
}

void stream_list_put_backlog_row(struct buf *entries, uint64_t id, uint64_t number,
                                 const struct buf *row)
{
    buf_put_le32(entries, STREAM_BACKLOG_ROW);
    size_t begun = buf_begin_sized(entries);
    buf_put_le64(entries, id);
    buf_put_le64(entries, number);
    buf_put(entries, row->data, row->len);
    buf_end_sized(entries, begun);
}
