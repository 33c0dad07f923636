/* ddl_database_locale.h: chooses the locale of a new database. */
#ifndef CAIRN_SERVER_SCHEMA_DDL_DATABASE_LOCALE_H
#define CAIRN_SERVER_SCHEMA_DDL_DATABASE_LOCALE_H

#include "server/schema/common/ddl_int.h"
#include "server/session/option.h"

/* Gives `database` the locale of `template`, which may be NULL, as changed by the options of CREATE
 * DATABASE. Fails if an option cannot take effect. */
MUST_CHECK int ddl_database_locale_apply(struct ddl *d, struct cat_object *database,
                                         const struct cat_object *template,
                                         const struct ast_list *options, struct err *err);
/* Executes ALTER DATABASE ... REFRESH COLLATION VERSION, which also moves the database to the ICU
 * library of this node's system. Indexes keep their own versions. */
MUST_CHECK int ddl_database_locale_refresh(struct ddl *d, const struct cat_object *database,
                                           struct err *err);
/* Records the ICU library of the current database, unless it has one. */
MUST_CHECK int ddl_database_locale_record_library(struct ddl *d, const char *library,
                                                  struct err *err);

#endif
