/* history.h: versions of rows one after the other: what tablets give to a backup, and what it
 * keeps.
 *
 *     version := u8 kind, u64 commit timestamp, key (sized), row (sized; base/encoding/row.h)
 *
 * They stand by ascending key, those of one key newest first. Only a PUT has a row. Backups hold
 * these bytes, so they are read for ever. Pure.
 */
#ifndef CAIRN_BASE_ENCODING_HISTORY_H
#define CAIRN_BASE_ENCODING_HISTORY_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

enum history_kind {
    HISTORY_PUT = 1,
    HISTORY_DELETE,
    HISTORY_KNOWN, /* a PUT that who asked has already; never stored */
};

enum { HISTORY_PAGE_BYTES = 256 * 1024 }; /* a page ends with the version that passes this */

struct history_version {
    uint8_t kind; /* enum history_kind */
    hlc_time ts;
    const uint8_t *key, *row; /* borrowed; no key is empty */
    size_t key_len, row_len;
};

void history_put(struct buf *out, const struct history_version *v);
/* False: the end, or in->bad. */
bool history_take(struct buf_reader *in, struct history_version *out);
int history_compare(const struct history_version *a, const struct history_version *b);

/* Which versions of a tablet are wanted: all in (floor, ts], and unless floor == known also the
 * rows as they were at floor.
 *
 *     range := u64 known, u64 floor, u64 ts, u64 after_ts, after (sized)
 */
struct history_range {
    hlc_time known; /* who asks has the rows as of then; 0: none. known <= floor <= ts */
    hlc_time floor, ts;
    hlc_time after_ts; /* the last version of the page before; no key: from the start */
    const uint8_t *after;
    size_t after_len;
};

void history_range_put(struct buf *out, const struct history_range *range);
bool history_range_take(struct buf_reader *in, struct history_range *out);

/* What a leader answers: u8 flags, then versions. */
enum history_flag {
    HISTORY_LAST = 1,      /* no page follows */
    HISTORY_COLLECTED = 2, /* versions above floor may be gone: answered as if floor were ts */
    HISTORY_NARROWED = 4,  /* a column was dropped after ts, and the rows may lack it */
    HISTORY_DROPPED = 8,   /* the tablet is gone */
};

#endif
