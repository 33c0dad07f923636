/* parquet_reader.h: reads a Parquet file row by row, with one page of each column in memory. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_READER_H
#define CAIRN_CLIENT_PARQUET_PARQUET_READER_H

#include "base/buf.h"
#include "client/parquet/parquet_format.h"

struct parquet_chunk {
    struct parquet_column column;
    bool is_null; /* With `text`, this is the value in the current row. */
    struct buf text;

    int64_t codec;
    uint64_t offset, end;                   /* The pages that remain. */
    struct buf dictionary, entries;         /* `entries` has the offset of each entry, as le32. */
    struct buf levels, repetitions, values; /* Each level takes a byte. */
    size_t level_at;
    struct buf_reader unread;
    bool has_indexes;
};

struct parquet_reader {
    int fd, column_count;
    struct parquet_chunk *chunks;
    uint64_t row_count, size_bytes, held_bytes;
    uint64_t groups_left, group_rows_left, rows_read;
    struct buf_reader groups;
    struct buf footer, header, stored, page;
};

/* The caller zeroes *r first, and closes it also after a failure. */
MUST_CHECK int parquet_reader_open(struct parquet_reader *r, int fd, struct err *err);
void parquet_reader_rewind(struct parquet_reader *r);
MUST_CHECK int parquet_reader_next(struct parquet_reader *r, bool *has_row, struct err *err);
void parquet_reader_close(struct parquet_reader *r);

#endif
