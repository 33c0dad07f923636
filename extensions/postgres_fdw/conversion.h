/* conversion.h: makes the server compute with the declared types and collations of its columns.
 *
 * A foreign table need not declare a column as the server has it. A scan reads the column's text
 * as the declared type, and an expression that is sent must see the same value. The planner has no
 * connection, so it only marks the uses of columns (mark.h). Just before a statement is sent, each
 * mark is replaced with a conversion, or removed if the declaration is right.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_CONVERSION_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_CONVERSION_H

#include "extensions/postgres_fdw/connection.h"

/* Appends a statement as it must be sent. The remote transaction must be open. */
int fdw_conversion_apply(struct task *task, struct fdw_connection *c,
                         const struct catalog_view *view, const char *sql, struct buf *out,
                         struct err *err) MUST_CHECK;

#endif
