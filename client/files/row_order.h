/* row_order.h: holds the rows for a table that references itself, and orders them parents first.
 *
 * Rows that reference each other in a cycle form a group, which must be loaded by one statement.
 * Keys are compared as text, so the order is only advice, and the server decides which rows are
 * valid. The rows are in a temporary file, and only the hashes of their keys are in memory.
 */
#ifndef CAIRN_CLIENT_FILES_ROW_ORDER_H
#define CAIRN_CLIENT_FILES_ROW_ORDER_H

#include "client/files/mapping.h"
#include "client/files/statement.h"

struct row_order;

struct ordered_row {
    uint64_t line;
    struct field data, raw; /* The row in COPY's text format, and as it is in the file. */
    bool continues_group;   /* It is in a cycle with the previous row. */
};

/* Sets *out to NULL if the table has no foreign key to itself. */
MUST_CHECK int row_order_create(PGconn *conn, const char *table, const struct mapping *m,
                                struct row_order **out, struct err *err);
MUST_CHECK int row_order_add(struct row_order *o, const struct ordered_row *row, struct err *err);
/* Orders the rows that were added since the last call, and returns their number. */
size_t row_order_sort(struct row_order *o);
/* Reads a row of the last order. Its fields are valid until the next read. */
MUST_CHECK int row_order_read(struct row_order *o, size_t position, struct ordered_row *row,
                              struct err *err);
void row_order_destroy(struct row_order *o);

#endif
