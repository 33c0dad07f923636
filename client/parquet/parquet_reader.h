/* parquet_reader.h: reads a Parquet file row by row, with one page of each column in memory. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_READER_H
#define CAIRN_CLIENT_PARQUET_PARQUET_READER_H

#include "base/buf.h"
#include "client/parquet/parquet_schema.h"

/* A column of the table. A list of scalars is a SQL array, and other nested values are JSON. */
struct parquet_field {
    const struct parquet_node *node;
    bool is_list;
    bool is_json; /* The caller may also set this for a list. */
    bool is_null; /* With `text`, this is the value in the current row. */
    struct buf text;
};

/* The values of one leaf of the schema in the current row group. */
struct parquet_chunk {
    struct parquet_column column;
    int definition_max, repetition_max;
    int64_t codec;
    uint64_t offset, end;                   /* The pages that remain. */
    struct buf dictionary, entries;         /* `entries` has the offset of each entry, as le32. */
    struct buf levels, repetitions, values; /* Each level takes a byte. */
    size_t level_at;
    struct buf_reader unread;
    bool has_indexes;
};

struct parquet_reader {
    int fd, column_count, chunk_count;
    struct parquet_node *nodes;
    struct parquet_field *fields;
    struct parquet_chunk *chunks;
    uint64_t row_count, size_bytes, held_bytes;
    uint64_t groups_left, group_rows_left, rows_read;
    struct buf_reader groups;
    struct buf footer, header, stored, page, scalar;
};

/* The caller zeroes *r first, and closes it also after a failure. */
MUST_CHECK int parquet_reader_open(struct parquet_reader *r, int fd, struct err *err);
/* Returns a property, which is not terminated. It is empty unless Cairn wrote the file, because
 * other programs can change the columns and keep the properties. */
const char *parquet_reader_property(struct parquet_reader *r, const char *key, int *len);
void parquet_reader_rewind(struct parquet_reader *r);
MUST_CHECK int parquet_reader_next(struct parquet_reader *r, bool *has_row, struct err *err);
void parquet_reader_close(struct parquet_reader *r);

#endif
