/* parquet_writer.h: encodes rows as a Parquet file, with plain pages that zstd compresses.
 *
 * The bytes of the file are appended to `out`, which the caller may empty between calls.
 */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_WRITER_H
#define CAIRN_CLIENT_PARQUET_PARQUET_WRITER_H

#include "base/buf.h"
#include "client/parquet/parquet_format.h"

struct parquet_writer *parquet_writer_create(struct buf *out);
/* Adds a column before the first row, up to PARQUET_COLUMNS_MAX. */
void parquet_writer_add_column(struct parquet_writer *w, struct parquet_column column,
                               const char *sql_type);
/* Each value is NULL, or text as the server prints it. */
MUST_CHECK int parquet_writer_add_row(struct parquet_writer *w, const char *const *values,
                                      struct err *err);
void parquet_writer_finish(struct parquet_writer *w);
void parquet_writer_destroy(struct parquet_writer *w);

#endif
