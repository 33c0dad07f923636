/* parquet_reader_int.h: connects the reading of pages with the assembly of values. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_READER_INT_H
#define CAIRN_CLIENT_PARQUET_PARQUET_READER_INT_H

#include "client/parquet/parquet_reader.h"

/* Sets the error for an invalid part of the file, and returns its code. */
int parquet_reader_fail(const char *part, struct err *err);
/* Reads pages until the chunk has an unread level or has ended. */
MUST_CHECK int parquet_reader_fill(struct parquet_reader *r, struct parquet_chunk *c,
                                   struct err *err);
/* Appends the chunk's next value as text. Returns false if it is invalid. */
bool parquet_reader_take(struct parquet_chunk *c, struct buf *out);
/* Reads the field's value in the next row. */
MUST_CHECK int parquet_assemble(struct parquet_reader *r, struct parquet_field *f, struct err *err);

#endif
