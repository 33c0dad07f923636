/* parquet_schema.h: reads and writes the SchemaElements of a column. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H
#define CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H

#include "client/parquet/parquet_format.h"
#include "client/parquet/thrift.h"

/* Takes the elements of one column. Fails for nested columns other than lists of floats, and for
 * types that parquet_value_format cannot read. */
MUST_CHECK int parquet_schema_read(struct buf_reader *elements, struct parquet_column *c,
                                   struct err *err);
void parquet_schema_put(struct buf *out, const struct parquet_column *c);
/* Chooses the column for a SQL type. A type without an equivalent becomes a string. */
struct parquet_column parquet_schema_choose(const char *name, unsigned type_oid, int modifier);

#endif
