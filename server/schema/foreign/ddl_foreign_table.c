#include "server/schema/foreign/ddl_foreign_table.h"

#include "planner/catalog/dependency.h"
#include "planner/catalog/relkind.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/foreign/foreign_option.h"

static int refuse_action(const struct cat_object *table, const char *action, struct err *err)
{
    err_set(err, ERR_WRONG_OBJECT_TYPE, "ALTER action %s cannot be performed on relation \"%s\"",
            action, table->name);
    return err_detail(err, "This operation is not supported for %ss.",
                      ddl_kind_name(cat_relkind(table->relation)));
}

void ddl_foreign_table_narrow_likes(struct ddl *d, const struct ast_create_stmt *stmt)
{
    static const char *const excluded[] = {"compression", "identity", "indexes", "storage"};
    for (uint32_t i = 0; i < ast_count(stmt->elements); i++) {
        if (!ast_is(table_like, stmt->elements->items[i]))
            continue;
        struct ast_table_like *like = ast_to(table_like, stmt->elements->items[i]);
        for (size_t k = 0; k < sizeof excluded / sizeof *excluded; k++) {
            struct ast_def_elem *e = ast_new(d->arena, def_elem);
            e->name = excluded[k];
            e->action = AST_DEF_DROP;
            like->options = ast_list_add(d->arena, like->options, e);
        }
    }
}

int ddl_foreign_table_begin(struct ddl *d, const struct ast_create_stmt *stmt,
                            struct cat_object *table, struct err *err)
{
    const struct cat_object *server;
    if (ddl_foreign_use(d, AST_OBJ_FOREIGN_SERVER, stmt->server, &server, err) ||
        session_need(d->s, ACL_OF_FOREIGN_SERVER, server->oid, ACL_USAGE, err))
        return err->code;
    table->foreign = arena_new(table->arena, struct cat_foreign);
    table->foreign->server = server->oid;
    table->relation->is_foreign = true;
    cat_uses_add(table, server->oid);
    return ddl_foreign_table_set_options(d, table, NULL, stmt->foreign_options, err);
}

int ddl_foreign_table_set_options(struct ddl *d, struct cat_object *table,
                                  struct cat_column *column, const struct ast_list *changes,
                                  struct err *err)
{
    if (!is_foreign_table(table))
        return refuse_action(table, "ALTER COLUMN ... OPTIONS", err);
    struct cat_texts *options = column ? &column->foreign_options : &table->foreign->options;
    if (foreign_option_apply(changes, options, table->arena, err))
        return err->code;
    return foreign_option_validate(d, foreign_wrapper_of(d->view, table),
                                   column ? FOREIGN_OF_COLUMN : FOREIGN_OF_TABLE, options, err);
}

int ddl_foreign_table_alter_options(struct ddl *d, const struct cat_object *old,
                                    const struct ast_alter_table_cmd *cmd, struct err *err)
{
    if (!is_foreign_table(old))
        return refuse_action(old, cmd->name ? "ALTER COLUMN ... OPTIONS" : "OPTIONS", err);
    if (cmd->name && ddl_column_name_is_system(old->relation, cmd->name))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot alter system column \"%s\"",
                       cmd->name);
    struct cat_object *copy = cat_object_copy(old);
    const struct cat_column *column =
        cmd->name ? cat_column_named(copy->relation, cmd->name) : NULL;
    int rc = cmd->name && !column
                 ? err_set(err, ERR_UNDEFINED_COLUMN,
                           "column \"%s\" of relation \"%s\" does not exist", cmd->name, old->name)
                 : ddl_foreign_table_set_options(d, copy, (struct cat_column *)column, cmd->options,
                                                 err);
    return ddl_put_unless(rc, d, old, copy, err);
}

int ddl_foreign_table_check_alter(const struct cat_object *table,
                                  const struct ast_alter_table_stmt *stmt, struct err *err)
{
    static const char *const refused[] = {[AST_AT_SET_COMPRESSION] =
                                              "ALTER COLUMN ... SET COMPRESSION",
                                          [AST_AT_ALTER_CONSTRAINT] = "ALTER CONSTRAINT",
                                          [AST_AT_CLUSTER_ON] = "CLUSTER ON",
                                          [AST_AT_SET_WITHOUT_CLUSTER] = "SET WITHOUT CLUSTER",
                                          [AST_AT_SET_LOGGED] = "SET LOGGED",
                                          [AST_AT_SET_UNLOGGED] = "SET UNLOGGED",
                                          [AST_AT_SET_ACCESS_METHOD] = "SET ACCESS METHOD",
                                          [AST_AT_SET_TABLESPACE] = "SET TABLESPACE",
                                          [AST_AT_SET_OPTIONS] = "SET",
                                          [AST_AT_RESET_OPTIONS] = "RESET",
                                          [AST_AT_OF_TYPE] = "OF",
                                          [AST_AT_NOT_OF_TYPE] = "NOT OF",
                                          [AST_AT_REPLICA_IDENTITY] = "REPLICA IDENTITY",
                                          [AST_AT_ENABLE_RULE] = "ENABLE RULE",
                                          [AST_AT_DISABLE_RULE] = "DISABLE RULE",
                                          [AST_AT_ENABLE_ROW_SECURITY] = "ENABLE ROW SECURITY",
                                          [AST_AT_DISABLE_ROW_SECURITY] = "DISABLE ROW SECURITY",
                                          [AST_AT_FORCE_ROW_SECURITY] = "FORCE ROW SECURITY",
                                          [AST_AT_NO_FORCE_ROW_SECURITY] = "NO FORCE ROW SECURITY"};
    for (uint32_t i = 0; is_foreign_table(table) && i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (cmd->kind < sizeof refused / sizeof *refused && refused[cmd->kind])
            return refuse_action(table, refused[cmd->kind], err);
        if (cmd->kind == AST_AT_ALTER_TYPE && cmd->expr)
            return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a table", table->name);
    }
    return 0;
}

int ddl_foreign_table_check_constraint(struct ddl *d, const struct cat_object *table,
                                       const struct ast_constraint *c, struct err *err)
{
    const char *noun = c->kind == AST_CONSTR_PRIMARY     ? "primary key"
                       : c->kind == AST_CONSTR_UNIQUE    ? "unique"
                       : c->kind == AST_CONSTR_EXCLUSION ? "exclusion"
                       : c->kind == AST_CONSTR_FOREIGN   ? "foreign key"
                                                         : NULL;
    if (!noun || !is_foreign_table(table))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s constraints are not supported on foreign tables",
            noun);
    return ddl_position(d, &c->node, err);
}

int ddl_foreign_table_check_parent(const struct cat_object *table, const struct cat_object *parent,
                                   bool is_new, struct err *err)
{
    const struct cat_relation *r = parent->relation;
    bool has_key = false;
    if (!is_foreign_table(table))
        return 0;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'f')
            return err_set(err, ERR_WRONG_OBJECT_TYPE,
                           "foreign key constraints are not supported on foreign tables");
    for (uint32_t i = 0; i < r->n_indexes; i++)
        has_key |= r->indexes[i].unique || r->indexes[i].constraint_oid;
    if (!has_key)
        return 0;
    if (is_new)
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "cannot create foreign partition of partitioned table \"%s\"", parent->name);
    else if (table->parent_oid == parent->oid)
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "cannot create unique index on partitioned table \"%s\"", parent->name);
    else
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "cannot attach foreign table \"%s\" as partition of partitioned table \"%s\"",
                table->name, parent->name);
    if (table->parent_oid == parent->oid)
        return err_detail(err, "Table \"%s\" contains partitions that are foreign tables.",
                          parent->name);
    return err_detail(err, "Table \"%s\" contains indexes that are unique.", parent->name);
}
