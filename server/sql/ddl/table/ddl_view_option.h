/* ddl_view_option.h: WITH (...) and WITH CHECK OPTION of a view, kept in its options as
 * pg_class.reloptions shows them. */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_VIEW_OPTION_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_VIEW_OPTION_H

#include "server/sql/ddl/common/ddl_int.h"

/* CREATE VIEW: stores it with the options of the statement and no others. */
int ddl_view_put(struct ddl *d, const struct cat_object *old, struct cat_object *take_view,
                 const struct ast_view_stmt *stmt, struct err *err) MUST_CHECK;
/* ALTER VIEW ... SET and RESET. */
int ddl_view_set_options(struct ddl *d, const struct cat_object *old,
                         const struct ast_list *options, bool reset, struct err *err) MUST_CHECK;

#endif
