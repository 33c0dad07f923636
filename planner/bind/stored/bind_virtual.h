/* bind_virtual.h: replaces virtual generated columns by their expressions.
 *
 * A virtual column has a place in the full row, but only nulls are stored there. The binder treats
 * it as any other column, so privileges, grouping and views see the column itself. Everything that
 * evaluates an expression over a table must first replace the column with one of these functions.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_BIND_VIRTUAL_H
#define CAIRN_PLANNER_BIND_STORED_BIND_VIRTUAL_H

#include "planner/bind/binder.h"

/* Sets *out to a query whose targets are the values of the columns of `row`, or to NULL if none is
 * virtual. `row` is the relation `table` or another version of its row, such as EXCLUDED. */
MUST_CHECK int bind_virtual_values(struct binder *b, struct rel *table, struct rel *row,
                                   struct query **out, struct err *err);
/* Replaces the virtual columns of `table` in an expression without subqueries. */
MUST_CHECK int bind_virtual_expand(struct binder *b, const struct rel *table, struct expr **e,
                                   struct err *err);
/* Turns a table with virtual columns into a subquery over that table. Grouping sets need this,
 * because they set a virtual column to null independently of its inputs. */
void bind_virtual_enclose(struct binder *b, struct rel *table);

#endif
