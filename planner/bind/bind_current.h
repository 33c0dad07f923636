/* bind_current.h: binds UPDATE and DELETE ... WHERE CURRENT OF.
 *
 * After its own columns, a cursor's query returns unnamed columns that identify the current row of
 * each table that the query locks, or of the only table that it scans. The portal saves these
 * values for the row that the cursor is positioned on (portal_key.h), and WHERE CURRENT OF compares
 * the table's columns with them. The extra columns of each table are numbered as follows:
 *
 *     0      the ID of the physical table, a constant (keys are invalid after a table rewrite)
 *     1      tableoid
 *     2 ...  the encoded row key, unless the primary key suffices, and then the primary key columns
 */
#ifndef CAIRN_PLANNER_BIND_BIND_CURRENT_H
#define CAIRN_PLANNER_BIND_BIND_CURRENT_H

#include "planner/bind/binder.h"

/* Adds the row-identifying columns to a cursor's bound query. In each added target, table_oid is
 * the table's OID and attnum is the column's number in the list above. */
void bind_cursor_keys(struct binder *b, struct query *q);
/* Binds WHERE CURRENT OF and stores the condition in q->where. The target of the UPDATE or DELETE
 * must already be bound. */
int bind_current_of(struct binder *b, struct query *q, const struct ast_current_of *of,
                    struct err *err) MUST_CHECK;
/* Returns whether `term` is one of the comparisons that bind_current_of makes. They are not checked
 * again after a wait, because the cursor follows its row to a new key. */
bool bind_is_current_of(const struct binder *b, const struct expr *term);

#endif
