/* replaced_rows.h: the keys whose row a transaction deleted and then inserted again.
 *
 * The commit of such a transaction stores one new version of the key, just as an UPDATE does. A
 * READ COMMITTED statement that read the old row must not go on with the new one, so the leader
 * remembers these keys (transactions.md, L2). A transaction collects them in a struct
 * replaced_rows, which its commit hands over to the group's struct replaced_log.
 *
 * They also hold the histories of the keys through which the transaction moved rows
 * (move_history.h).
 *
 * Both are bounded and exist only in the leader's memory. A key that is not remembered counts as
 * updated. They follow their keys to the leader of another group (ranges.md, N7):
 *
 *     list    := commit..., 0
 *     commit  := timestamp, (row | history)..., 0
 *     row     := 1, key, seq, is_repeated, moved_to
 *     history := 2, key, count, (arrival_seq, departure_seq, moved_to) x count
 *
 * The numbers are varints, and the keys are sized.
 */
#ifndef CAIRN_STORAGE_TXN_REPLACED_ROWS_H
#define CAIRN_STORAGE_TXN_REPLACED_ROWS_H

#include "base/buf.h"
#include "base/list.h"
#include "storage/kv.h"

struct lsm_spans;
struct replaced_rows;

struct replaced_key {
    storage_id storage;
    const uint8_t *key;
    uint32_t key_len;
};

struct replaced_row {
    uint32_t seq; /* The sequence number of the insert. */
    uint32_t moved_to_len;
    const uint8_t *moved_to; /* The new key of the old row, if an UPDATE moved it. */
    bool is_repeated;        /* The transaction may have replaced the new row too. */
};

/* The span of a transaction's sequence numbers during which one row had a key. */
struct key_occupant {
    uint32_t arrival_seq;       /* The row's first write under the key, or 0 if it only left. */
    uint32_t departure_seq;     /* It is above arrival_seq, or 0 if the row has kept the key. */
    struct bytes_view moved_to; /* It is empty if the row was deleted. */
};

struct move_history {
    struct key_occupant *occupants; /* The newest comes first. */
    size_t count;
};

struct replaced_log {
    struct list commits; /* The struct replaced_rows of each commit, in the order of the log. */
    size_t size_bytes;
};

/* Records that the transaction deleted the row with this key and inserted a new one. Creates *rows
 * if it is NULL. The first replacement of a key is the one that counts, unless it was rolled back.
 */
void replaced_rows_add(struct replaced_rows **rows, struct replaced_key key,
                       struct replaced_row row, const struct kv_seq_range *voided, uint32_t n_void);
/* Forgets the replacements that were rolled back. `rows` may be NULL. */
void replaced_rows_roll_back(struct replaced_rows *rows, const struct kv_seq_range *voided,
                             uint32_t n_void);
/* Returns whether a replacement of the key is recorded. `rows` may be NULL. */
bool replaced_rows_has(const struct replaced_rows *rows, struct replaced_key key);
/* Stores a copy of the key's history if there is room. Creates *rows if it is NULL. */
void replaced_rows_add_history(struct replaced_rows **rows, struct replaced_key key,
                               struct move_history history);
/* Frees `rows`, which may be NULL. */
void replaced_rows_destroy(struct replaced_rows *rows);

void replaced_log_init(struct replaced_log *log);
/* Adds the keys of a transaction that committed at `ts`. `take_rows` may be NULL. */
void replaced_log_add(struct replaced_log *log, struct replaced_rows *take_rows, hlc_time ts);
/* Forgets the oldest commits as long as their timestamp is at or below `ts`. */
void replaced_log_expire(struct replaced_log *log, hlc_time ts);
/* Returns the first replacement of the key that committed after `after`, and its timestamp in *ts.
 * Returns NULL if none is known. The result is valid until the log changes. */
const struct replaced_row *replaced_log_find(const struct replaced_log *log,
                                             struct replaced_key key, hlc_time after, hlc_time *ts);
/* Returns the key's history in the commit at `ts`, or NULL. It is valid until the log changes. */
const struct move_history *replaced_log_find_history(const struct replaced_log *log,
                                                     struct replaced_key key, hlc_time ts);

/* Encodes what the commits after `after` have recorded about the keys in the spans. */
void replaced_log_put(struct buf *out, const struct replaced_log *log, storage_id storage,
                      const struct lsm_spans *spans, hlc_time after);
/* Adds the encoded records that the log lacks. Malformed bytes set in->bad. */
void replaced_log_take(struct buf_reader *in, struct replaced_log *log, storage_id storage);

#endif
