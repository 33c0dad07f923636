/* destination.h: creates the table of an import, and matches its columns with those of the file. */
#ifndef CAIRN_CLIENT_FILES_DESTINATION_H
#define CAIRN_CLIENT_FILES_DESTINATION_H

#include "client/files/mapping.h"
#include "client/files/statement.h"

/* Turns a heading such as "Unit Price" into a name such as unit_price. */
void destination_simplify_name(const char *text, char out[64]);
/* Gives each column of a sampled source a unique name. */
MUST_CHECK int destination_name_columns(struct mapping *m, struct err *err);
/* `table` is written as in SQL. Completes the mapping, and appends the COPY statement to `copy`. */
MUST_CHECK int destination_prepare(PGconn *conn, const char *table, struct mapping *m,
                                   struct buf *copy, struct err *err);

#endif
