/* parquet_value.h: converts between Parquet's values and the text forms of SQL types. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_VALUE_H
#define CAIRN_CLIENT_PARQUET_PARQUET_VALUE_H

#include "base/buf.h"
#include "client/parquet/parquet_format.h"

void parquet_sql_type(const struct parquet_column *c, char *out, size_t size);
/* Appends a value as text. Returns false if it is invalid. */
bool parquet_value_format(const struct parquet_column *c, const uint8_t *data, size_t len,
                          struct buf *out);
/* Appends the plain encoding of what the server printed. Returns false if it has none. */
bool parquet_value_parse(const struct parquet_column *c, const char *text, struct buf *out);
void parquet_put_hex(struct buf *out, const uint8_t *data, size_t len);
/* Appends a short text that reads back as the same number. */
void parquet_put_float(struct buf *out, double value, bool is_single);

#endif
