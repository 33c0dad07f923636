/* ddl_database_option.h: handles the options of CREATE DATABASE and ALTER DATABASE. */
#ifndef CAIRN_SERVER_SCHEMA_DDL_DATABASE_OPTION_H
#define CAIRN_SERVER_SCHEMA_DDL_DATABASE_OPTION_H

#include "server/schema/common/ddl_int.h"
#include "server/session/option.h"

/* Validates the options of CREATE DATABASE and sets the owner and attributes of the new `database`.
 * The caller handles TEMPLATE and the locale. Options that have no effect are added to `unused`. */
MUST_CHECK int ddl_database_apply_options(struct ddl *d, struct cat_object *database,
                                          const struct ast_list *options,
                                          struct unused_options *unused, struct err *err);
MUST_CHECK int ddl_alter_database(struct ddl *d, const struct ast_alter_database_stmt *stmt,
                                  struct err *err);
/* Gives a new database the tablespace in `options`, or that of `template`, which may be NULL. */
int ddl_database_choose_tablespace(struct ddl *d, struct cat_object *database,
                                   const struct cat_object *template,
                                   const struct ast_list *options, struct err *err) MUST_CHECK;

#endif
