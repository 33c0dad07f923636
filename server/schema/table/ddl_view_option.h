/* ddl_view_option.h: the WITH (...) options and WITH CHECK OPTION of a view. They are stored in the
 * format that pg_class.reloptions shows. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_VIEW_OPTION_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_VIEW_OPTION_H

#include "server/schema/common/ddl_int.h"

/* Stores `take_view` for CREATE [OR REPLACE] VIEW, with exactly the options given in `stmt`. It
 * takes ownership of `take_view`. */
int ddl_view_put(struct ddl *d, const struct cat_object *old, struct cat_object *take_view,
                 const struct ast_view_stmt *stmt, struct err *err) MUST_CHECK;
/* Executes ALTER VIEW ... SET (...), or RESET (...) if `reset` is set. */
int ddl_view_set_options(struct ddl *d, const struct cat_object *old,
                         const struct ast_list *options, bool reset, struct err *err) MUST_CHECK;

#endif
