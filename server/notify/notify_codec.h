/* notify_codec.h: the wire format of one transaction's notifications. Integers are little-endian.
 *
 *     offset  field
 *      0      u8 version
 *      1      u32 ID of the node that runs the transaction
 *      5      u32 boot epoch (start count) of that node
 *      9      u64 transaction number on that node
 *     17      u32 database OID
 *     21      u32 PID of the sender
 *     25      channel NUL payload NUL, repeated for each notification
 *
 * Version 2 has the sender's clock, a u64, at offset 17, and the other fields follow it.
 * The first 17 bytes also identify the transaction in other messages.
 */
#ifndef CAIRN_SERVER_NOTIFY_NOTIFY_CODEC_H
#define CAIRN_SERVER_NOTIFY_NOTIFY_CODEC_H

#include "base/buf.h"
#include "storage/kv.h"

enum {
    NOTIFY_CHANNEL_MAX = 63, /* All three limits are in bytes. */
    NOTIFY_PAYLOAD_MAX = 7999,
    NOTIFY_MESSAGE_BYTES_MAX = 16 << 20,
};

struct notes {
    struct kv_txn_id id;
    hlc_time clock; /* It is 0 in version 1. */
    uint32_t db_oid, pid;
    /* The part of the decoded bytes that notify_codec_next has not returned yet. */
    const char *at, *end;
};

void notify_codec_put_id(struct buf *out, const struct kv_txn_id *id);
/* Reads a transaction ID. Sets in->bad if it is truncated or has an unknown version. */
struct kv_txn_id notify_codec_take_id(struct buf_reader *in);

void notify_codec_begin(struct buf *out, const struct notes *header);
void notify_codec_add(struct buf *out, const char *channel, const char *payload);
/* Validates a whole message and sets up *out to iterate over it. Fails with protocol_violation
 * (08P01) if the message is malformed. */
int notify_codec_decode(const uint8_t *data, size_t len, struct notes *out,
                        struct err *err) MUST_CHECK;
/* Returns the next notification in *channel and *payload, or returns false at the end. */
bool notify_codec_next(struct notes *notes, const char **channel, const char **payload);

#endif
