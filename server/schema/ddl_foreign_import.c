/* ddl_foreign_import.c: IMPORT FOREIGN SCHEMA. */
#include "base/err_text.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/foreign/foreign_option.h"

/* The text comes partly from the foreign server, so it must be checked to be what was asked for. */
static int create_table(struct ddl *d, const struct ast_import_foreign_stmt *stmt, const char *sql,
                        struct err *err)
{
    struct parse_result parsed;
    if (task_check(d->task, err) || parse_sql(sql, strlen(sql), d->arena, NULL, &parsed, err))
        return err->code;
    if (parsed.count != 1 || !ast_is(create_stmt, parsed.statements->node))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "server \"%s\" sent an invalid definition",
                       stmt->server);
    struct ast_create_stmt *create = ast_to(create_stmt, parsed.statements->node);
    const char *text = d->text;
    create->relation->schema = stmt->local_schema;
    d->text = NULL;
    int rc = ddl_run_command(d, &create->node, err);
    d->text = text;
    if (rc)
        err_text_add_context(
            err, arena_printf(d->arena, "importing foreign table \"%s\"", create->relation->name));
    return rc;
}

static int import_tables(struct ddl *d, const struct ast_import_foreign_stmt *stmt,
                         const struct cat_object *server, struct err *err)
{
    uint32_t count = ast_count(stmt->tables);
    const struct foreign_wrapper *wrapper = NULL;
    struct foreign_import import = {
        .server = server,
        .remote_schema = stmt->remote_schema,
        .tables = {count, arena_array(d->arena, const char *, count + 1)},
        .is_limited = count && !stmt->is_except,
        .arena = d->arena};
    for (uint32_t i = 0; i < count; i++)
        import.tables.items[i] = ast_to(range_var, stmt->tables->items[i])->name;
    if (foreign_wrapper_find(d->view, server, &wrapper, err) ||
        foreign_option_apply(stmt->options, &import.options, d->arena, err) ||
        wrapper->import_schema(d->task, d->s, &import, err))
        return err->code;
    for (uint32_t i = 0; i < import.statements.n; i++) {
        task_tick(d->task, 100);
        if (create_table(d, stmt, import.statements.items[i], err)) {
            err->position = 0;
            return err->code;
        }
    }
    return 0;
}

int ddl_import_foreign_schema(struct ddl *d, const struct ast_import_foreign_stmt *stmt,
                              struct err *err)
{
    const struct cat_object *server;
    uint32_t schema;
    if (ddl_foreign_use(d, AST_OBJ_FOREIGN_SERVER, stmt->server, &server, err) ||
        session_need(d->s, ACL_OF_FOREIGN_SERVER, server->oid, ACL_USAGE, err) ||
        ddl_namespace(d, stmt->local_schema, &schema, err))
        return err->code;
    return import_tables(d, stmt, server, err);
}
