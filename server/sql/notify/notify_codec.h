/* notify_codec.h: the notifications of one transaction, as they travel (little endian):
 *
 *     0  u8 version   1  u32 gateway   5  u32 its boot epoch   9  u64 number there
 *    17  u32 database   21  u32 pid   25  channel NUL payload NUL, channel NUL payload NUL ...
 *
 * The first 17 bytes name the transaction in other messages too.
 */
#ifndef CAIRN_SERVER_SQL_NOTIFY_NOTIFY_CODEC_H
#define CAIRN_SERVER_SQL_NOTIFY_NOTIFY_CODEC_H

#include "base/buf.h"
#include "storage/kv.h"

enum {
    NOTES_CHANNEL_MAX = 63, /* bytes */
    NOTES_PAYLOAD_MAX = 7999,
    NOTES_BYTES_MAX = 16 << 20,
};

struct notes {
    struct kv_txn_id id;
    uint32_t db_oid, pid;
    const char *at, *end; /* what is not taken yet, within the bytes that were decoded */
};

void notes_put_id(struct buf *out, const struct kv_txn_id *id);
struct kv_txn_id notes_take_id(struct buf_reader *in); /* sets in->bad */

void notes_begin(struct buf *out, const struct kv_txn_id *id, uint32_t db_oid, uint32_t pid);
void notes_add(struct buf *out, const char *channel, const char *payload);
/* Checks all of it; 08P01. */
int notes_decode(const uint8_t *data, size_t len, struct notes *out, struct err *err) MUST_CHECK;
/* False at the end. */
bool notes_take(struct notes *notes, const char **channel, const char **payload);

#endif
