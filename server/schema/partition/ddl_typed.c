/* ddl_typed.c: creates typed tables and keeps them consistent with their composite type. */
#include "server/schema/partition/ddl_typed.h"

#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"
#include "server/schema/common/ddl_access.h"
#include "storage/kv_cluster_version.h"

/* Finds the composite type `name` and locks it, so that it cannot be altered until the transaction
 * ends. */
static int find_type(struct ddl *d, const struct ast_type_name *name, const struct cat_object **out,
                     struct err *err)
{
    uint32_t type;
    int32_t typmod;
    if (bind_declared_type(&d->po, name, d->arena, &type, &typmod, err))
        return err->code;
    *out = catalog_type_object(d->view, type);
    if (!*out || !(*out)->relation || (*out)->relation->kind != 'c' || name->array_bounds)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "type %s is not a composite type",
                       ast_string_at(name->names, ast_count(name->names) - 1));
    return ddl_find_for(d, ddl_partition_name(d, *out), "c", KV_SHARE, false, ACL_USAGE, out, err);
}

static int put_type(struct ddl *d, const struct cat_object *table, uint32_t type, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->of_type = type;
    return ddl_put(d, table, copy, err);
}

static int create_table(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                        const struct ast_create_stmt *stmt, struct err *err)
{
    struct ast_create_stmt plain = *stmt;
    const struct cat_object *type;
    uint32_t ns;
    plain.of_type = NULL;
    if (find_type(d, stmt->of_type, &type, err) || ddl_namespace_for(d, stmt->relation, &ns, err))
        return err->code;
    /* Let the ordinary CREATE TABLE report that the name is taken. */
    if (ddl_name_taken(d, ns, stmt->relation->name))
        return command(d, &plain.node, err);
    if (ddl_like_all(d, ddl_partition_name(d, type), false, &plain.elements, err) ||
        ddl_partition_add_own(d, &plain.elements, stmt->elements, err) ||
        run(d, command, &plain.node, err))
        return err->code;
    const struct cat_object *table =
        catalog_view_named(d->view, CLASS_RELATION, ns, stmt->relation->name);
    return bug_if(!table, err) ? err->code : put_type(d, table, type->oid, err);
}

/* ---- OF and NOT OF ---- */

static const struct cat_column *next_column(const struct cat_relation *r, uint32_t *at)
{
    while (*at < r->n_columns && r->columns[*at].dropped)
        ++*at;
    return *at < r->n_columns ? &r->columns[(*at)++] : NULL;
}

static int check_columns(const struct cat_object *type, const struct cat_object *table,
                         struct err *err)
{
    for (uint32_t i = 0, k = 0;;) {
        const struct cat_column *wanted = next_column(type->relation, &i),
                                *own = next_column(table->relation, &k);
        if (!wanted && !own)
            return 0;
        if (!wanted || !own)
            return err_set(err, ERR_DATATYPE_MISMATCH, "table %s column \"%s\"",
                           own ? "has extra" : "is missing", own ? own->name : wanted->name);
        if (strcmp(own->name, wanted->name) != 0)
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "table has column \"%s\" where type requires \"%s\"", own->name,
                           wanted->name);
        if (cat_column_declared(own) != cat_column_declared(wanted) ||
            own->typmod != wanted->typmod || own->collation != wanted->collation)
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "table \"%s\" has different type for column \"%s\"", table->name,
                           own->name);
    }
}

int ddl_typed_alter(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_object *type;
    if (cmd->kind == AST_AT_NOT_OF_TYPE)
        return table->relation->of_type ? put_type(d, table, 0, err)
                                        : err_set(err, ERR_WRONG_OBJECT_TYPE,
                                                  "\"%s\" is not a typed table", table->name);
    if (inherit_is_child(table) || is_partition(table))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "typed tables cannot inherit");
    if (find_type(d, ast_to(type_name, cmd->def), &type, err) || check_columns(type, table, err))
        return err->code;
    return put_type(d, table, type->oid, err);
}

/* ---- column changes ---- */

struct change {
    const struct ast_range_var *of;
    /* The action for error messages, or NULL if the statement changes no column. */
    const char *verb;
    bool cascades;
};

static struct change change_of(const struct ast_node *stmt)
{
    if (ast_is(rename_stmt, stmt)) {
        const struct ast_rename_stmt *r = ast_to(rename_stmt, stmt);
        bool renames = r->kind == AST_OBJ_COLUMN || r->kind == AST_OBJ_ATTRIBUTE;
        return (struct change){r->relation, renames ? "rename column of" : NULL,
                               r->behavior == AST_DROP_CASCADE};
    }
    if (!ast_is(alter_table_stmt, stmt))
        return (struct change){0};
    const struct ast_alter_table_stmt *alter = ast_to(alter_table_stmt, stmt);
    struct change c = {alter->relation, NULL, true};
    for (uint32_t i = 0; i < ast_count(alter->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, alter->cmds->items[i]);
        c.cascades &= cmd->behavior == AST_DROP_CASCADE;
        c.verb = cmd->kind == AST_AT_ADD_COLUMN    ? "add column to"
                 : cmd->kind == AST_AT_DROP_COLUMN ? "drop column from"
                 : cmd->kind == AST_AT_ALTER_TYPE  ? "alter column type of"
                                                   : c.verb;
    }
    return c;
}

static struct ast_node *retarget_to_table(struct ddl *d, const struct ast_node *stmt,
                                          const struct cat_object *table)
{
    struct ast_node *own = ast_copy(d->arena, stmt);
    if (ast_is(rename_stmt, own)) {
        ast_to(rename_stmt, own)->kind = AST_OBJ_COLUMN;
        ast_to(rename_stmt, own)->relation = ddl_partition_name(d, table);
    } else {
        ast_to(alter_table_stmt, own)->kind = AST_OBJ_TABLE;
        ast_to(alter_table_stmt, own)->relation = ddl_partition_name(d, table);
    }
    return own;
}

static int change_type(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                       const struct ast_node *stmt, const struct change *c, struct err *err)
{
    const struct cat_object *type, *table;
    if (ddl_find(d, c->of, "c", KV_ACCESS_EXCLUSIVE, false, &type, err))
        return err->code;
    for (uint64_t at = 0; (table = catalog_view_next_user(d->view, type->oid, &at));) {
        if (table->relation->of_type != type->oid)
            continue;
        if (!c->cascades) {
            err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                    "cannot alter type \"%s\" because it is the type of a typed table", type->name);
            return err_hint(err, "Use ALTER ... CASCADE to alter the typed tables too.");
        }
        if (task_check(d->task, err) || run(d, command, retarget_to_table(d, stmt, table), err))
            return err->code;
    }
    return run(d, command, stmt, err);
}

int ddl_typed_run(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                  const struct ast_node *stmt, struct err *err)
{
    if (ast_is(create_stmt, stmt) && ast_to(create_stmt, stmt)->of_type)
        return create_table(d, command, run, ast_to(create_stmt, stmt), err);
    struct change c = change_of(stmt);
    const struct cat_object *obj =
        c.verb ? catalog_view_relation(d->view, c.of->schema, c.of->name) : NULL;
    if (obj && obj->relation->kind == 'c')
        return change_type(d, command, run, stmt, &c, err);
    if (!obj || !obj->relation->of_type) {
        if (run(d, command, stmt, err))
            return err->code;
        /* The table may have become typed while the statement waited for its lock. */
        obj = obj ? catalog_view_object(d->view, obj->oid) : NULL;
    }
    if (obj && obj->relation->of_type)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot %s typed table", c.verb);
    return 0;
}
