/* ddl_partition_validate.h: protects the columns of a partition key. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_PARTITION_VALIDATE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_PARTITION_VALIDATE_H

#include "planner/catalog/catalog.h"

/* Fails with invalid_table_definition (42P16) if the table's partition key uses the column. */
int ddl_partition_validate_column(const struct cat_object *table, const struct cat_column *c,
                                  const char *verb, struct err *err) MUST_CHECK;

#endif
