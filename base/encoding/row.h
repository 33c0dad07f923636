/* row.h: one row in row format: log entries, lock table, memtable, requests between nodes.
 *
 *   row    := version(1 byte, =1) column*
 *   column := column id (varint) tag value
 *   tag    := 1 byte: low nibble enum phys_kind, 0x10 null, 0x20 dec: a byte with the scale follows
 *   value  := BOOL 1 byte | ints zigzag varint (INT128: 16 bytes LE) | FLOAT raw LE | BYTES varint
 *             length + bytes
 *
 * Columns stand in ascending stable column id; an absent id reads as the schema's default for it
 * (so ADD COLUMN rewrites nothing). Key columns are not repeated here: they are in the key bytes.
 */
#ifndef CAIRN_BASE_ENCODING_ROW_H
#define CAIRN_BASE_ENCODING_ROW_H

#include "base/buf.h"
#include "base/column.h"

void row_begin(struct buf *out);
void row_append(struct buf *out, uint32_t column_id, const struct datum *value);

struct row_reader {
    const uint8_t *at;
    const uint8_t *end;
};
/* False when the bytes are not a row of a known version. */
bool row_reader_init(struct row_reader *r, const void *row, size_t len);
/* 1 = a column was read, 0 = end, -1 = malformed. A bytes value borrows from the row's memory.
 * *value may be overwritten in any case. */
int row_next(struct row_reader *r, uint32_t *column_id, struct datum *value);
/* Up to `max` columns; returns how many, -1 = malformed. */
int row_next_many(struct row_reader *r, uint32_t *column_ids, struct datum *values, uint32_t max);
/* Finds one column: 1 found, 0 absent, -1 malformed. */
int row_find(const void *row, size_t len, uint32_t column_id, struct datum *value);

/* ---- between rows and vectors ---- */

struct row_column {
    uint32_t id;
    const struct vec *from;     /* row_encode */
    struct vec *to;             /* row_decode: flat */
    const struct datum *absent; /* row_decode: where the row does not have it */
};
struct row_columns {
    struct row_column *items;
    uint32_t n;
};
/* By id, as the two below want them. */
void row_columns_sort(struct row_columns *columns);
/* Appends the row that the vectors have at `at`. */
void row_encode(const struct row_columns *columns, uint32_t at, struct buf *out);
/* Into the vectors at `at`; long bytes stay in the row. An id may come twice. False: malformed, or
 * of another kind than its vector. */
bool row_decode(const struct row_columns *columns, uint32_t at, const void *row, size_t len,
                struct arena *arena);
/* Acts as row_decode for distinct IDs, but also returns false if the row has any other column. */
bool row_decode_whole(const struct row_columns *columns, uint32_t at, const void *row, size_t len,
                      struct arena *arena);

#endif
