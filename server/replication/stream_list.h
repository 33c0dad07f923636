/* stream_list.h: the format in which a switchover passes on slots and subscriptions.
 *
 *     streams := 0 u8 version 2, 1 cluster ID (32 characters), 33 u64 generation, 41 u64 final_ts,
 *                49 u64 lowest restart LSN, 57 u64 end LSN, 65 entry x n
 *     entry   := u32 tag, value (sized)
 *
 * The tag is an enum stream_tag, or the OID of a subscription, whose value is its control row.
 * Version 1 has no backlogs.
 */
#ifndef CAIRN_SERVER_REPLICATION_STREAM_LIST_H
#define CAIRN_SERVER_REPLICATION_STREAM_LIST_H

#include "server/replication/slot_store.h"

enum { STREAM_LIST_ID_CHARS = 32 };
enum stream_tag {
    STREAM_SLOT,
    STREAM_BACKLOG_ROW, /* It has the backlog's ID, the row's number (u64 each) and the row. */
};

struct stream_list {
    char cluster[STREAM_LIST_ID_CHARS + 1];
    uint64_t generation;
    hlc_time final_ts;
    uint64_t restart_lsn, end_lsn; /* Those of the journal. They are 0 if there is no slot. */
    struct buf_reader entries;
};

void stream_list_encode(const struct stream_list *streams, struct buf *out);
/* Fails with data_corrupted (XX001) if the input is malformed. out->entries points into it. */
int stream_list_decode(struct buf_reader in, struct stream_list *out, struct err *err) MUST_CHECK;
/* Returns false after the last entry. */
bool stream_list_take_entry(struct buf_reader *in, uint32_t *tag, struct buf_reader *value);
void stream_list_put_slot(struct buf *entries, const struct slot *slot);
void stream_list_put_backlog_row(struct buf *entries, uint64_t id, uint64_t number,
                                 const struct buf *row);

#endif
