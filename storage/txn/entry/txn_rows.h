/* txn_rows.h: reads and selects the rows of a WRITE or LOCK operation (txn_call.h). */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_ROWS_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_ROWS_H

#include "base/hashmap.h"
#include "storage/txn/entry/txn_operation.h"

/* It points into the operation's body. */
struct txn_rows {
    uint64_t storage, count;
    uint32_t version; /* The schema version. */
    bool has_data;    /* Whether the operation is a WRITE. */
    uint8_t action;   /* Its enum kv_write_op, or the mode of a LOCK. */
    const uint8_t *header;
    size_t header_len; /* The length of the body before the count. */
    struct buf_reader in;
    /* The rest describes the row that was taken last. */
    uint16_t shard;
    const uint8_t *data;
    size_t data_len;
};

struct txn_rows txn_rows_open(const struct txn_operation *operation);
/* Returns whether a buffered operation inserts rows under a permit (transactions.md, W13). */
bool txn_rows_are_new(const struct txn_operation *buffered);
/* Advances past one row, and returns its key. A malformed row sets rows->in.bad. */
const uint8_t *txn_rows_take(struct txn_rows *rows, size_t *key_len);
/* Takes the results of all rows, and returns how many of them were written or locked. */
uint64_t txn_rows_count_granted(struct txn_rows rows, struct buf_reader *results);
/* Encodes the body with only those rows. */
void txn_rows_keep_granted(struct txn_rows rows, struct buf_reader results, struct buf *body);
/* Adds the keys of the rows to the set, which borrows them. */
void txn_rows_collect_keys(struct txn_rows rows, struct hashmap *keys);
/* Encodes the body with only the rows in `keys`, or only the others if `is_wanted` is false.
 * Removes the keys that it finds from the set, and returns the number of encoded rows. */
uint64_t txn_rows_select_keys(struct txn_rows rows, struct hashmap *keys, bool is_wanted,
                              struct buf *body);

/* Returns whether the key is in the span, which is not a point. */
static inline bool txn_span_has_key(const struct kv_span *span, const uint8_t *key, uint32_t len)
{
    return key_compare(key, len, span->start, span->start_len) >= 0 &&
           (!span->end || key_compare(key, len, span->end, span->end_len) < 0);
}

#endif
