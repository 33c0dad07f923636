/* record_codec.h: the wire format of statistics records. The request has its version (gather.c).
 *
 *     0   kind (u8)       1   is_nested (u8)    2   db_oid (u32)     6   role_oid (u32)
 *     10  id (u64)        18  sub_id (u64)      26  text (sized)     then plan (sized)
 *     then, for each value that is not 0: its index + 1 (u8), the value (IEEE 754 double)
 *     then 0 (u8)
 *
 * Numbers are little-endian. A reader skips values whose index it does not know. */
#ifndef CAIRN_SERVER_MONITOR_RECORD_CODEC_H
#define CAIRN_SERVER_MONITOR_RECORD_CODEC_H

#include "server/monitor/record.h"

void record_codec_put_key(struct buf *out, const struct record_key *key);
/* Sets in->bad if the key is invalid. */
struct record_key record_codec_take_key(struct buf_reader *in);

void record_codec_put(struct buf *out, const struct stat_record *record, bool has_text,
                      bool has_plan);
/* Reads one record and merges it into the set, with `node` in its key. The first text and the
 * newest plan are kept. Sets in->bad if the bytes are invalid. */
void record_codec_merge(struct buf_reader *in, uint32_t node, struct record_set *set);

#endif
