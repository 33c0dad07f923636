/* parquet_encoding.h: decodes the levels and values of a page.
 *
 * Both functions return false for invalid data. `count` is at most PARQUET_PAGE_VALUES_MAX.
 */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_ENCODING_H
#define CAIRN_CLIENT_PARQUET_PARQUET_ENCODING_H

#include "base/buf.h"
#include "client/parquet/parquet_format.h"

/* Appends `count` integers of the run-length and bit-packing hybrid, each as `width` bytes. */
bool parquet_decode_hybrid(struct buf_reader in, unsigned bits, size_t count, int width,
                           struct buf *out);
/* Appends `count` values in the plain encoding, or their dictionary indexes as le32. */
bool parquet_decode_values(const struct parquet_column *c, int64_t encoding, struct buf_reader in,
                           size_t count, struct buf *out);

#endif
