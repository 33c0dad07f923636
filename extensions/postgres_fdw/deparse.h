/* deparse.h: writes SQL for the foreign server.
 *
 * A condition is sent only if the server gives the same answer whatever its settings are. It
 * consists of immutable built-in operators and functions over common types. As in PostgreSQL, the
 * server's default collation decides the case and the classes of letters. Any part that reads no
 * column is computed locally and sent as a parameter. The texts have the marks of mark.h.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_DEPARSE_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_DEPARSE_H

#include "planner/bind/foreign_query.h"

void fdw_deparse_name(struct buf *out, const char *name);
void fdw_deparse_literal(struct buf *out, const char *text);
/* These two functions write the remote names, which options can change. */
void fdw_deparse_table(struct buf *out, const struct catalog_view *view,
                       const struct cat_object *table);
void fdw_deparse_column(struct buf *out, const struct cat_column *column);
/* Writes the name of a column of a query's input. Both numbers start at 0. */
void fdw_deparse_input_column(struct buf *out, uint32_t input, uint32_t position);
/* Appends an expression. Returns false if it cannot be sent, and `out` is then undefined. */
bool fdw_deparse_expr(const struct foreign_query *query, struct expr *e, struct foreign_text *out);
/* Appends a column of the query's table, with its declared type and collation. */
void fdw_deparse_declared(const struct foreign_query *query, int32_t attnum, struct buf *out);
/* Appends the equality of two keys of a join. Fails like fdw_deparse_expr. */
bool fdw_deparse_join_key(const struct foreign_query *query, struct expr *left, struct expr *right,
                          struct foreign_text *out);
/* Appends a constant or a parameter. */
void fdw_deparse_value(const struct foreign_query *query, struct expr *e, struct foreign_text *out);
/* Implements foreign_planner.write_change. */
bool fdw_deparse_change(const struct foreign_query *query, struct expr *const *set,
                        struct foreign_text *out);

/* Returns whether the server can sort, group and join values of the type as Cairn does. */
bool fdw_deparse_is_key(uint32_t type);
bool fdw_deparse_is_string(uint32_t type);

#endif
