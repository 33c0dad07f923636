/* ddl_foreign_import.c: IMPORT FOREIGN SCHEMA. */
#include "server/schema/common/ddl_access.h"
#include "server/schema/foreign/ddl_foreign_table.h"

int ddl_import_foreign_schema(struct ddl *d, const struct ast_import_foreign_stmt *stmt,
                              struct err *err)
{
    const struct cat_object *server;
    uint32_t schema;
    if (ddl_foreign_use(d, AST_OBJ_FOREIGN_SERVER, stmt->server, &server, err) ||
        session_need(d->s, ACL_OF_FOREIGN_SERVER, server->oid, ACL_USAGE, err) ||
        ddl_namespace(d, stmt->local_schema, &schema, err) ||
        foreign_check_handler(foreign_wrapper_of(d->view, server), err))
        return err->code;
    return session_unsupported(err, "IMPORT FOREIGN SCHEMA");
}
