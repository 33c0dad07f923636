/* history.h: the encoding of a sequence of row versions, which tablets return to a backup and which
 * the backup stores.
 *
 *     version := u8 kind, u64 commit timestamp, key (sized), row (sized; base/encoding/row.h)
 *
 * Versions are sorted by ascending key, and the versions of one key are sorted newest first. Only a
 * PUT has a row. Backups contain this format, so it must remain readable forever. The module does
 * no I/O.
 */
#ifndef CAIRN_BASE_ENCODING_HISTORY_H
#define CAIRN_BASE_ENCODING_HISTORY_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

enum history_kind : uint8_t {
    HISTORY_PUT = 1,
    HISTORY_DELETE,
    HISTORY_KNOWN, /* A PUT whose row the requester already has. It is never stored in a backup. */
};

/* A page of row versions ends with the version that takes it past this size. */
enum { HISTORY_PAGE_BYTES = 256 * 1024 };

struct history_version {
    enum history_kind kind;
    hlc_time ts;
    const uint8_t *key, *row; /* These point into the encoded data. The key is never empty. */
    size_t key_len, row_len;
};

void history_put(struct buf *out, const struct history_version *v);
/* Decodes the next version. Returns false at the end of the input, or for malformed input, in which
 * case in->bad is set. */
bool history_take(struct buf_reader *in, struct history_version *out);
int history_compare(const struct history_version *a, const struct history_version *b);

/* Selects the versions to read from a tablet. These are all versions in (floor, ts] and, unless
 * `floor` equals `known`, also the rows as they were at `floor`.
 *
 *     range := u64 known, u64 floor, u64 ts, u64 after_ts, after (sized)
 */
struct history_range {
    /* The time as of which the requester already has the rows, or 0 if it has none. known <= floor
     * <= ts holds. */
    hlc_time known;
    hlc_time floor, ts;
    /* The timestamp and key of the last version on the previous page. An empty key starts from the
     * beginning. */
    hlc_time after_ts;
    const uint8_t *after;
    size_t after_len;
    /* If it is not NULL, only the keys below it are read. It is not encoded. */
    const uint8_t *end;
    size_t end_len;
};

void history_range_put(struct buf *out, const struct history_range *range);
bool history_range_take(struct buf_reader *in, struct history_range *out);

/* The flags of a page of row versions. A leader's response is a u8 of these flags, followed by the
 * versions. */
enum history_flag {
    HISTORY_LAST = 1, /* This is the last page. */
    /* Row versions after the start of the requested range (`floor`) may have been garbage
     * collected, so the range's end (`ts`) was used as its start too. */
    HISTORY_COLLECTED = 2,
    HISTORY_NARROWED = 4, /* A column was dropped after `ts`, and the rows may lack it. */
    HISTORY_DROPPED = 8,  /* The tablet has been dropped. */
    /* The page may lack rows of a transaction whose outcome depends on an unavailable group. */
    HISTORY_IN_DOUBT = 16,
    /* The page has deletions, and omits the rows that have not changed since `known`. */
    HISTORY_CHANGES_ONLY = 32,
    HISTORY_HAS_GAPS = 64, /* The page of a copy lacks versions that no snapshot reads. */
    HISTORY_LOADING = 128, /* A large transaction has recently written to the group. */
};

#endif
