/* history_hold.h: a backup's request to keep history (storage/kv_hold.h).
 *
 *      0  u64 id    8  u64 step    16  u64 floor    24  u64 previous    32  u64 latest
 *     40  u8 is_scheduled    41  u8 flags (1: supersedes; 2: keeps indexes; 4: is bounded)
 */
#ifndef CAIRN_BASE_ENCODING_HISTORY_HOLD_H
#define CAIRN_BASE_ENCODING_HISTORY_HOLD_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

struct history_hold {
    uint64_t id;
    uint64_t step;  /* A number that changes whenever the holder has made durable progress. */
    hlc_time floor; /* It is 0 if no history is needed. */
    /* The mark to keep and the mark to add. If `latest` is 0, the marks do not change. */
    hlc_time previous, latest;
    bool is_scheduled;
    bool supersedes;    /* Whether the request releases all other scheduled holds. */
    bool keeps_indexes; /* Whether dropped indexes stay too. */
    /* Whether no history after the latest mark is needed. */
    bool is_bounded;
};

static inline void history_hold_put(struct buf *out, const struct history_hold *hold)
{
    buf_put_le64(out, hold->id);
    buf_put_le64(out, hold->step);
    buf_put_le64(out, hold->floor);
    buf_put_le64(out, hold->previous);
    buf_put_le64(out, hold->latest);
    buf_put_u8(out, hold->is_scheduled);
    buf_put_u8(out, (uint8_t)(hold->supersedes | hold->keeps_indexes << 1 | hold->is_bounded << 2));
}

/* Returns false if the input is too short. */
static inline bool history_hold_take(struct buf_reader *in, struct history_hold *out)
{
    out->id = buf_take_le64(in);
    out->step = buf_take_le64(in);
    out->floor = buf_take_le64(in);
    out->previous = buf_take_le64(in);
    out->latest = buf_take_le64(in);
    out->is_scheduled = buf_take_u8(in);
    uint8_t flags = buf_take_u8(in);
    out->supersedes = flags & 1;
    out->keeps_indexes = flags & 2;
    out->is_bounded = flags & 4;
    return !in->bad;
}

#endif
