/* foreign_option.h: applies the OPTIONS clause of a wrapper, server, user mapping, foreign table or
 * column. */
#ifndef CAIRN_SERVER_SCHEMA_FOREIGN_FOREIGN_OPTION_H
#define CAIRN_SERVER_SCHEMA_FOREIGN_FOREIGN_OPTION_H

#include "planner/catalog/foreign.h"
#include "server/schema/common/ddl_int.h"

/* The system catalogs by which a validator recognizes the options of a table or a column. For other
 * objects it gets their class. */
enum { FOREIGN_OF_COLUMN = 1249, FOREIGN_OF_TABLE = 3118 };

/* Adds, sets and drops `options`, which belong to an object that is being built in `arena`. */
int foreign_option_apply(const struct ast_list *changes, struct cat_texts *options,
                         struct arena *arena, struct err *err) MUST_CHECK;
/* Calls the validator of `wrapper`, if it has one, and fails if that function fails. */
int foreign_option_validate(struct ddl *d, const struct cat_object *wrapper, uint32_t catalog_oid,
                            const struct cat_texts *options, struct err *err) MUST_CHECK;

#endif
