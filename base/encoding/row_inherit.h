/* row_inherit.h: a row that inherits long values from the previous version of its key.
 *
 *     row        0 u8 version (2)   1 u32 count   5 u32 column ID x count
 *                then a row of version 1 (row.h), in which those columns hold references
 *     reference  0 u32 length of the value   4 u64 origin   12 u64 hash
 *
 * Numbers are little endian. The hash is hash_bytes of each ROW_HASH_PART_BYTES of the value,
 * seeded with the preceding result or 0. The origin is the timestamp of a row version since which
 * the value has not changed. The decoders of row.h reject version 2, so they never mistake a
 * reference for a value.
 *
 * The hash can instead be the value's CRC-32C, followed by the bytes
 * "CRC1". A table file has that checksum beside the value's address. In a write request, the listed
 * columns hold placeholders instead of references (long-values.md).
 */
#ifndef CAIRN_BASE_ENCODING_ROW_INHERIT_H
#define CAIRN_BASE_ENCODING_ROW_INHERIT_H

#include "base/encoding/row.h"

enum { ROW_VERSION_INHERITING = 2, ROW_REFERENCE_BYTES = 20, ROW_HASH_PART_BYTES = 256 * 1024 };

struct row_reference {
    uint32_t len;
    uint64_t origin, hash;
};

/* The task, which may be NULL, yields while a long value is hashed. */
struct row_reference row_reference_of(struct task *task, const struct bytes_view *value,
                                      uint64_t origin);
void row_reference_write(const struct row_reference *reference, uint8_t out[ROW_REFERENCE_BYTES]);
/* Returns false if `stored` does not have the form of a reference. */
bool row_reference_read(const struct datum *stored, struct row_reference *out);
bool row_reference_matches(struct task *task, const struct row_reference *reference,
                           const struct datum *value);

struct row_reference row_reference_of_checksum(uint32_t len, uint32_t checksum, uint64_t origin);
/* Returns the CRC-32C of a value. The task, which may be NULL, yields meanwhile. */
uint32_t row_value_checksum(struct task *task, const struct bytes_view *value);

/* Returns a column's bit in a set such as kv_schema.unread_columns. */
static inline uint64_t row_column_bit(uint32_t column_id)
{
    return UINT64_C(1) << column_id % 64;
}
/* Returns what an unread column can have in place of a long value. */
struct bytes_view row_placeholder(void);
bool row_is_placeholder(const struct datum *value);
/* Acts as row_encode, but lists the columns of `unread` that hold a placeholder as inherited. */
void row_encode_unread(const struct row_columns *columns, uint32_t at, uint64_t unread,
                       struct buf *out);

static inline bool row_inherits(const uint8_t *row, size_t len)
{
    return len && row[0] == ROW_VERSION_INHERITING;
}

struct row_parts {
    const uint8_t *ids; /* The IDs of the inherited columns. */
    uint32_t count;
    const uint8_t *body; /* The row of version 1. */
    size_t body_len;
};

/* Splits a row of either version. A malformed row yields a body that row.h rejects. */
static inline struct row_parts row_split(const uint8_t *row, size_t len)
{
    if (!row_inherits(row, len) || len < 5 || load_le32(row + 1) > (len - 5) / 4)
        return (struct row_parts){.body = row, .body_len = len};
    uint32_t count = load_le32(row + 1);
    size_t head = 5 + (size_t)4 * count;
    return (struct row_parts){row + 5, count, row + head, len - head};
}

/* Appends a row of version 2. */
void row_join(const struct row_parts *parts, struct buf *out);
bool row_inherits_column(const struct row_parts *parts, uint32_t column_id);
/* Returns whether a row of version 1 has a value of at least `len_min` bytes. */
bool row_has_long_value(const uint8_t *row, size_t len, uint64_t len_min);

#endif
