/* bind_table.h: the column names of a relation. binder.h declares the lookup of tables. */
#ifndef CAIRN_PLANNER_BIND_BIND_TABLE_H
#define CAIRN_PLANNER_BIND_BIND_TABLE_H

#include "planner/bind/binder.h"

/* Gives the relation's columns the names that `alias` lists. `alias` may be NULL. Fails if
 * the list is too long. */
int bind_table_alias(struct binder *b, struct rel *rel, const struct ast_alias *alias,
                     struct err *err) MUST_CHECK;

#endif
