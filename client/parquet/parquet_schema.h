/* parquet_schema.h: reads and writes the SchemaElement of a flat column. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H
#define CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H

#include "client/parquet/parquet_format.h"
#include "client/parquet/thrift.h"

/* Fails for nested columns and for types that parquet_value_format cannot read. */
MUST_CHECK int parquet_schema_read(struct thrift element, struct parquet_column *c,
                                   struct err *err);
void parquet_schema_put(struct buf *out, const struct parquet_column *c);
/* Chooses the column for a SQL type. A type without an equivalent becomes a string. */
struct parquet_column parquet_schema_choose(const char *name, unsigned type_oid, int modifier);

#endif
