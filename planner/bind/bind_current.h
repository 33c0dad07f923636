/* bind_current.h: UPDATE and DELETE ... WHERE CURRENT OF.
 *
 * A cursor's query gives, behind its own columns, nameless ones that tell which row it has of each
 * table that it locks. The portal keeps those of the row it stands on (portal_key.h), and WHERE
 * CURRENT OF compares the table's columns with them. A table's are numbered:
 *
 *     0      its storage, a constant: the keys of a table that was rewritten since mean nothing
 *     1      tableoid
 *     2      the key as it is stored
 *     3 ...  the key's columns, by which the row is looked up
 */
#ifndef CAIRN_PLANNER_BIND_BIND_CURRENT_H
#define CAIRN_PLANNER_BIND_BIND_CURRENT_H

#include "planner/bind/binder.h"

/* To a cursor's bound query. The targets' table_oid is the table's, attnum is their number. */
void bind_cursor_keys(struct binder *b, struct query *q);
/* The condition of an UPDATE or DELETE, whose target is bound. */
int bind_current_of(struct binder *b, struct query *q, const struct ast_current_of *of,
                    struct err *err) MUST_CHECK;

#endif
