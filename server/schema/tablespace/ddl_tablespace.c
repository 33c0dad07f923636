/* ddl_tablespace.c: refuses the statements for tablespaces. */
#include "server/schema/common/ddl_class.h"

int ddl_define_tablespace(struct ddl *d, const struct ast_tablespace_stmt *stmt, struct err *err)
{
    return session_unsupported(err, d->result->tag);
}

int ddl_move_all(struct ddl *d, const struct ast_move_all_stmt *stmt, struct err *err)
{
    return session_unsupported(err, "ALL IN TABLESPACE");
}

const struct ddl_class ddl_class_tablespace = {0};
