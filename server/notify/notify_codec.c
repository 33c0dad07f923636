/* notify_codec.c: encodes and validates the notifications of one transaction. */
#include "server/notify/notify_codec.h"

#include <string.h>

enum { NOTES_VERSION = 1, NOTES_WITH_CLOCK = 2 };

void notify_codec_put_id(struct buf *out, const struct kv_txn_id *id)
{
    buf_put_u8(out, NOTES_VERSION);
    buf_put_le32(out, id->gateway);
    buf_put_le32(out, id->boot_epoch);
    buf_put_le64(out, id->number);
}

struct kv_txn_id notify_codec_take_id(struct buf_reader *in)
{
    struct kv_txn_id id;
    uint8_t version = buf_take_u8(in);
    id.gateway = buf_take_le32(in);
    id.boot_epoch = buf_take_le32(in);
    id.number = buf_take_le64(in);
    in->bad |= version != NOTES_VERSION && version != NOTES_WITH_CLOCK;
    return id;
}

void notify_codec_begin(struct buf *out, const struct notes *header)
{
    size_t start = out->len;
    notify_codec_put_id(out, &header->id);
    if (header->clock) {
        out->data[start] = NOTES_WITH_CLOCK;
        buf_put_le64(out, header->clock);
    }
    buf_put_le32(out, header->db_oid);
    buf_put_le32(out, header->pid);
}

void notify_codec_add(struct buf *out, const char *channel, const char *payload)
{
    buf_put(out, channel, strlen(channel) + 1);
    buf_put(out, payload, strlen(payload) + 1);
}

/* Returns the position after a NUL-terminated string of `least` to `most` bytes. Returns NULL if
 * there is no such string at `at`, or if `at` is NULL. */
static const char *skip_text(const char *at, const char *end, size_t least, size_t most)
{
    const char *nul = at ? memchr(at, 0, (size_t)(end - at)) : NULL;
    return nul && (size_t)(nul - at) >= least && (size_t)(nul - at) <= most ? nul + 1 : NULL;
}

int notify_codec_decode(const uint8_t *data, size_t len, struct notes *out, struct err *err)
{
    struct buf_reader in = buf_reader_of(data, len);
    struct notes notes = {.id = notify_codec_take_id(&in), .end = (const char *)data + len};
    if (!in.bad && data[0] == NOTES_WITH_CLOCK) {
        notes.clock = buf_take_le64(&in);
        in.bad |= !notes.clock;
    }
    notes.db_oid = buf_take_le32(&in);
    notes.pid = buf_take_le32(&in);
    notes.at = in.bad || len > NOTIFY_MESSAGE_BYTES_MAX ? NULL : (const char *)in.at;
    const char *at = notes.at;
    while (at && at < notes.end) {
        at = skip_text(at, notes.end, 1, NOTIFY_CHANNEL_MAX);
        at = skip_text(at, notes.end, 0, NOTIFY_PAYLOAD_MAX);
    }
    if (!at)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed notifications from another node");
    *out = notes;
    return 0;
}

bool notify_codec_next(struct notes *notes, const char **channel, const char **payload)
{
    if (notes->at == notes->end)
        return false;
    *channel = notes->at;
    *payload = *channel + strlen(*channel) + 1;
    notes->at = *payload + strlen(*payload) + 1;
    return true;
}
