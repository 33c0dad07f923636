/* ddl_comment.c: COMMENT ON. Comments on columns, indexes and constraints are stored in the catalog
 * object of their table. */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/role.h"
#include "planner/catalog/row_type_comment.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/table/ddl_not_null.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"

static int comment_part(struct ddl *d, const struct cat_object *table, uint32_t part,
                        const char *text, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    ddl_put_part_comment(copy, part, text);
    return ddl_put(d, table, copy, err);
}

/* Finds and locks the table of the column or constraint that is being commented on. The table's
 * name is the next-to-last part of the qualified name in the statement. */
static int find_table(struct ddl *d, const struct ast_comment_stmt *stmt, const char *kinds,
                      const struct cat_object **table, struct err *err)
{
    const struct ast_list *names = ast_to(node_list, stmt->object)->items;
    uint32_t n = ast_count(names);
    struct ast_range_var *rv = ast_new(d->arena, range_var);
    if (n < 2)
        return err_set(err, ERR_SYNTAX_ERROR, "column name must be qualified");
    rv->name = ast_string_at(names, n - 2);
    rv->schema = n > 2 ? ast_string_at(names, n - 3) : NULL;
    return ddl_find(d, rv, kinds, KV_SHARE_UPDATE_EXCLUSIVE, false, table, err);
}

static int comment_column(struct ddl *d, const struct ast_comment_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    const struct cat_column *c;
    const char *schema;
    int rc = find_table(d, stmt, "rvcmf", &table, err);
    if (!rc)
        rc = cat_column_require(table, ddl_last_name(stmt->object, &schema), &c, err);
    return rc ? rc : comment_part(d, table, (uint32_t)c->attnum, stmt->text, err);
}

static int comment_constraint(struct ddl *d, const struct ast_comment_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    const char *schema, *name = ddl_last_name(stmt->object, &schema);
    int rc = find_table(d, stmt, "rf", &table, err);
    const struct cat_column *column = rc ? NULL : not_null_named(table, name);
    if (column) {
        struct cat_not_null commented = column->null_constraint;
        commented.comment = stmt->text && *stmt->text ? stmt->text : NULL;
        return ddl_not_null_put(d, table, column, commented, err);
    }
    for (uint32_t i = 0; !rc && i < table->relation->n_constraints; i++)
        if (strcmp(table->relation->constraints[i].name, name) == 0)
            return comment_part(d, table, table->relation->constraints[i].oid, stmt->text, err);
    return rc ? rc
              : err_set(err, ERR_UNDEFINED_OBJECT,
                        "constraint \"%s\" for table \"%s\" does not exist", name, table->name);
}

static int comment_index(struct ddl *d, const struct ast_comment_stmt *stmt, struct err *err)
{
    struct ast_range_var rv = {0};
    const struct cat_object *table;
    uint32_t at;
    rv.name = ddl_last_name(stmt->object, &rv.schema);
    int rc = ddl_find_index(d, &rv, KV_SHARE_UPDATE_EXCLUSIVE, &table, &at, err);
    if (!rc && !table)
        rc = ddl_refuse_index(d, &rv, err);
    return rc ? rc : comment_part(d, table, table->relation->indexes[at].oid, stmt->text, err);
}

static int comment_relation(struct ddl *d, const struct ast_comment_stmt *stmt, const char *kinds,
                            const struct cat_object **obj, struct err *err)
{
    struct ast_range_var *rv = ast_new(d->arena, range_var);
    rv->name = ddl_last_name(stmt->object, &rv->schema);
    return ddl_find(d, rv, kinds, KV_SHARE_UPDATE_EXCLUSIVE, false, obj, err);
}

/* Returns the table or view whose row type the statement names, or NULL. */
static const struct cat_object *find_row_type(struct ddl *d, const struct ast_comment_stmt *stmt)
{
    uint32_t type;
    int32_t typmod;
    struct err reported_later;
    if (stmt->kind != AST_OBJ_TYPE || !ast_is(type_name, stmt->object) ||
        bind_declared_type(&d->po, ast_to(type_name, stmt->object), d->arena, &type, &typmod,
                           &reported_later))
        return NULL;
    const struct cat_object *obj = catalog_type_object(d->view, type);
    return obj && cat_object_type(obj) == type && obj->relation && obj->relation->kind != 'c'
               ? obj
               : NULL;
}

static int comment_row_type(struct ddl *d, const struct cat_object *table, const char *text,
                            struct err *err)
{
    struct ast_range_var rv = {.name = arena_strdup(d->arena, table->name),
                               .schema =
                                   catalog_view_namespace_name(d->view, table->namespace_oid)};
    rv.schema = arena_strdup(d->arena, rv.schema);
    if (ddl_find(d, &rv, "rvmf", KV_SHARE_UPDATE_EXCLUSIVE, false, &table, err))
        return err->code;
    return comment_part(d, table, ROW_TYPE_COMMENT_PART, text, err);
}

/* Dumps of PostgreSQL 10 and earlier give the extension plpgsql the comment that it already has. */
static bool repeats_built_in_comment(const struct ast_comment_stmt *stmt)
{
    const char *schema;
    return stmt->kind == AST_OBJ_EXTENSION && stmt->text &&
           strcmp(ddl_last_name(stmt->object, &schema), "plpgsql") == 0 &&
           strcmp(stmt->text, "PL/pgSQL procedural language") == 0;
}

int ddl_comment(struct ddl *d, const struct ast_comment_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    const char *schema;
    int rc;
    if (repeats_built_in_comment(stmt))
        return session_require(d->s, role_is_superuser(d->view, d->s->role_oid), err,
                               "must be owner of extension plpgsql");
    obj = find_row_type(d, stmt);
    if (obj)
        return comment_row_type(d, obj, stmt->text, err);
    switch (stmt->kind) {
    case AST_OBJ_TABLE:
        rc = comment_relation(d, stmt, "r", &obj, err);
        break;
    case AST_OBJ_VIEW:
        rc = comment_relation(d, stmt, "v", &obj, err);
        break;
    case AST_OBJ_MATVIEW:
        rc = comment_relation(d, stmt, "m", &obj, err);
        break;
    case AST_OBJ_FOREIGN_TABLE:
        rc = comment_relation(d, stmt, "f", &obj, err);
        break;
    case AST_OBJ_SEQUENCE:
        rc = comment_relation(d, stmt, "S", &obj, err);
        break;
    case AST_OBJ_COLUMN:
        return comment_column(d, stmt, err);
    case AST_OBJ_TABCONSTRAINT:
        return comment_constraint(d, stmt, err);
    case AST_OBJ_DOMCONSTRAINT:
        return ddl_comment_domain_constraint(d, stmt, err);
    case AST_OBJ_INDEX:
        return comment_index(d, stmt, err);
    case AST_OBJ_SCHEMA:
    case AST_OBJ_DATABASE:
    case AST_OBJ_ROLE:
        rc = ddl_find_named(d, stmt->kind, ddl_last_name(stmt->object, &schema),
                            KV_SHARE_UPDATE_EXCLUSIVE, &obj, err);
        /* A dump may name another database than the one that it is restored into. */
        if (rc == ERR_INVALID_CATALOG_NAME) {
            session_notice_err(d->s, "WARNING", err);
            return 0;
        }
        break;
    default:
        if (!ddl_class_of_kind(stmt->kind))
            return session_unsupported(
                err, arena_printf(d->arena, "COMMENT ON %s", ast_object_kind_name(stmt->kind)));
        if (ddl_builtin_find(d, stmt->kind, stmt->object))
            return session_unsupported(err, "COMMENT ON a built-in function");
        d->comments = true;
        rc = ddl_find_object(d, stmt->kind, stmt->object, KV_SHARE_UPDATE_EXCLUSIVE, false, &obj,
                             err);
    }
    if (rc)
        return rc;
    struct cat_object *copy = cat_object_copy(obj);
    copy->comment = stmt->text && *stmt->text ? arena_strdup(copy->arena, stmt->text) : NULL;
    return ddl_put(d, obj, copy, err);
}
