/* ddl_rename.c: RENAME, SET SCHEMA, OWNER TO. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/extension/ddl_extension.h"
#include "server/schema/table/ddl_not_null.h"
#include "server/schema/table/ddl_rule.h"
#include "server/schema/type/ddl_type.h"

static void rename_index_at(struct cat_object *table, uint32_t at, const char *name)
{
    struct cat_relation *r = table->relation;
    r->indexes[at].name = arena_strdup(table->arena, name);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].oid == r->indexes[at].constraint_oid)
            r->constraints[i].name = r->indexes[at].name;
}

/* ALTER INDEX keeps no reader or writer out. By ALTER TABLE the index is taken like a table. */
static int rename_index(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    uint32_t at;
    enum kv_table_lock mode =
        stmt->kind == AST_OBJ_INDEX ? KV_SHARE_UPDATE_EXCLUSIVE : KV_ACCESS_EXCLUSIVE;
    int rc = ddl_find_index(d, stmt->relation, mode, &table, &at, err);
    if (rc)
        return rc;
    if (!table && stmt->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "relation \"%s\" does not exist, skipping",
                       stmt->relation->name);
        return 0;
    }
    if (!table)
        return ddl_refuse_index(d, stmt->relation, err);
    if (ddl_name_taken(d, table->namespace_oid, stmt->new_name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", stmt->new_name);
    struct cat_object *copy = cat_object_copy(table);
    rename_index_at(copy, at, stmt->new_name);
    return ddl_put(d, table, copy, err);
}

static int rename_relation(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    uint32_t at;
    /* Each of the two forms renames tables and indexes. */
    if ((stmt->kind == AST_OBJ_INDEX || stmt->kind == AST_OBJ_TABLE) &&
        catalog_view_index(d->view, stmt->relation->schema, stmt->relation->name, &at))
        return rename_index(d, stmt, err);
    const struct cat_object *obj;
    const char *kinds = ddl_kinds_altered_as(stmt->kind);
    int rc = ddl_find(d, stmt->relation, kinds, KV_ACCESS_EXCLUSIVE, stmt->missing_ok, &obj, err);
    if (rc || !obj)
        return rc;
    if (ddl_name_taken(d, obj->namespace_oid, stmt->new_name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", stmt->new_name);
    struct cat_object *copy = cat_object_copy(obj);
    copy->name = arena_strdup(copy->arena, stmt->new_name);
    return ddl_put(d, obj, copy, err);
}

static int rename_column(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    const struct cat_column *c;
    int rc = ddl_find(d, stmt->relation, "rvcmf", KV_ACCESS_EXCLUSIVE, stmt->missing_ok, &obj, err);
    if (rc || !obj)
        return rc;
    c = cat_column_named(obj->relation, stmt->sub_name);
    if (!c)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", stmt->sub_name);
    if (ddl_column_name_check(obj->relation, stmt->new_name, err))
        return err->code;
    if (cat_column_named(obj->relation, stmt->new_name))
        return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists",
                       stmt->new_name, obj->name);
    struct cat_object *copy = cat_object_copy(obj);
    ((struct cat_column *)cat_column_at(copy->relation, c->attnum))->name =
        arena_strdup(copy->arena, stmt->new_name);
    rc = ddl_put(d, obj, copy, err);
    return rc ? rc : ddl_check_rules(d, obj->oid, NULL, false, err);
}

static int rename_constraint(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    int rc = ddl_find(d, stmt->relation, "rf", KV_ACCESS_EXCLUSIVE, stmt->missing_ok, &obj, err);
    if (rc || !obj)
        return rc;
    const struct cat_column *column = not_null_visible(d->view, obj, stmt->sub_name);
    if (column && not_null_count_parents(d->view, obj, column))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "cannot rename inherited constraint \"%s\"", stmt->sub_name);
    if (column)
        return ddl_not_null_rename(d, obj, column, stmt->new_name, err);
    struct cat_object *copy = cat_object_copy(obj);
    struct cat_constraint *found = NULL;
    for (uint32_t i = 0; i < copy->relation->n_constraints; i++) {
        struct cat_constraint *c = &copy->relation->constraints[i];
        if (strcmp(c->name, stmt->new_name) == 0 || not_null_visible(d->view, obj, stmt->new_name))
            rc = err_set(err, ERR_DUPLICATE_OBJECT,
                         "constraint \"%s\" for relation \"%s\" already exists", stmt->new_name,
                         obj->name);
        if (strcmp(c->name, stmt->sub_name) == 0)
            found = c;
    }
    if (!found)
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist",
                     stmt->sub_name, obj->name);
    if (rc == ERR_UNDEFINED_OBJECT && not_null_named(obj, stmt->sub_name))
        err_hint(err, "Set postgresql_version to 18 to use generated NOT NULL names.");
    if (rc) {
        cat_object_unref(copy);
        return rc;
    }
    found->name = arena_strdup(copy->arena, stmt->new_name);
    for (uint32_t i = 0; i < copy->relation->n_indexes; i++)
        if (copy->relation->indexes[i].constraint_oid == found->oid)
            copy->relation->indexes[i].name = found->name;
    return ddl_put(d, obj, copy, err);
}

int ddl_find_named(struct ddl *d, enum ast_object_kind kind, const char *name,
                   enum kv_table_lock mode, const struct cat_object **out, struct err *err)
{
    uint32_t class_oid = kind == AST_OBJ_SCHEMA     ? CLASS_NAMESPACE
                         : kind == AST_OBJ_DATABASE ? CLASS_DATABASE
                                                    : CLASS_ROLE;
    uint32_t locked = 0;
    while ((*out = catalog_view_named(d->view, class_oid, 0, name)) && (*out)->oid != locked) {
        locked = (*out)->oid;
        /* Who shares the lock changes nothing of it. */
        if (ddl_need(d, *out, mode == KV_ACCESS_SHARE ? DDL_NEEDS_NOTHING : DDL_NEEDS_OWNER, err) ||
            ddl_lock_object(d, locked, mode, err))
            return err->code;
    }
    if (*out)
        return 0;
    if (kind == AST_OBJ_SCHEMA)
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
    if (kind == AST_OBJ_DATABASE)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name);
    return err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
}

static int rename_named(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const char *schema,
        *name = stmt->object ? ddl_last_name(stmt->object, &schema) : stmt->sub_name;
    const struct cat_object *obj;
    enum kv_table_lock mode =
        stmt->kind == AST_OBJ_ROLE ? KV_SHARE_UPDATE_EXCLUSIVE : KV_ACCESS_EXCLUSIVE;
    int rc = ddl_find_named(d, stmt->kind, name ? name : "", mode, &obj, err);
    if (rc)
        return rc;
    if (obj->role && ddl_check_role_rename(d, obj, stmt->new_name, err))
        return err->code;
    if (stmt->kind == AST_OBJ_DATABASE && obj->oid == d->s->db_oid)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "current database cannot be renamed");
    struct cat_object *copy = cat_object_copy(obj);
    copy->name = arena_strdup(copy->arena, stmt->new_name);
    return ddl_put(d, obj, copy, err);
}

static int rename_object(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    int rc = ddl_find_object(d, stmt->kind, stmt->object, KV_ACCESS_EXCLUSIVE, false, &obj, err);
    return rc ? rc : ddl_move_object(d, obj, obj->namespace_oid, stmt->new_name, err);
}

static int move_relation(struct ddl *d, const struct cat_object *obj, uint32_t ns, struct err *err)
{
    int rc;
    if (ddl_name_taken(d, ns, obj->name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists in schema \"%s\"",
                       obj->name, catalog_view_namespace_name(d->view, ns));
    uint64_t at = 0;
    const struct cat_object *seq;
    while (!(rc = ddl_next_owned(d, obj->oid, 0, &at, &seq, err)) && seq) {
        struct cat_object *moved = cat_object_copy(seq);
        moved->namespace_oid = ns;
        rc = ddl_put(d, seq, moved, err);
        if (rc)
            return rc;
    }
    if (rc)
        return rc;
    struct cat_object *copy = cat_object_copy(obj);
    copy->namespace_oid = ns;
    return ddl_put(d, obj, copy, err);
}

static int move_object(struct ddl *d, const struct ast_alter_schema_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    uint32_t ns;
    int rc = ddl_find_object(d, stmt->kind, stmt->object, KV_ACCESS_EXCLUSIVE, false, &obj, err);
    if (!rc)
        rc = ddl_namespace(d, stmt->new_schema, &ns, err);
    if (!rc && ns != obj->namespace_oid && obj->class_oid == CLASS_EXTENSION)
        rc = ddl_extension_move_members(d, obj, ns, move_relation, err);
    return rc || ns == obj->namespace_oid ? rc : ddl_move_object(d, obj, ns, obj->name, err);
}

int ddl_rename(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    switch (stmt->kind) {
    case AST_OBJ_TABLE:
    case AST_OBJ_VIEW:
    case AST_OBJ_MATVIEW:
    case AST_OBJ_FOREIGN_TABLE:
    case AST_OBJ_SEQUENCE:
    case AST_OBJ_INDEX:
        return rename_relation(d, stmt, err);
    case AST_OBJ_DOMCONSTRAINT:
        return ddl_rename_domain_constraint(d, stmt, err);
    case AST_OBJ_ATTRIBUTE:
    case AST_OBJ_COLUMN:
        return rename_column(d, stmt, err);
    case AST_OBJ_TABCONSTRAINT:
        return rename_constraint(d, stmt, err);
    case AST_OBJ_SCHEMA:
    case AST_OBJ_DATABASE:
    case AST_OBJ_ROLE:
        return rename_named(d, stmt, err);
    default:
        if (ddl_class_of_kind(stmt->kind) && stmt->object)
            return rename_object(d, stmt, err);
        return session_unsupported(
            err, arena_printf(d->arena, "ALTER %s ... RENAME", ast_object_kind_name(stmt->kind)));
    }
}

int ddl_set_schema(struct ddl *d, const struct ast_alter_schema_stmt *stmt, struct err *err)
{
    uint32_t ns;
    const struct cat_object *obj;
    if (ddl_class_of_kind(stmt->kind))
        return move_object(d, stmt, err);
    if (stmt->kind != AST_OBJ_TABLE && stmt->kind != AST_OBJ_VIEW &&
        stmt->kind != AST_OBJ_MATVIEW && stmt->kind != AST_OBJ_SEQUENCE &&
        stmt->kind != AST_OBJ_FOREIGN_TABLE)
        return session_unsupported(err, arena_printf(d->arena, "ALTER %s ... SET SCHEMA",
                                                     ast_object_kind_name(stmt->kind)));
    const char *kinds = stmt->kind == AST_OBJ_FOREIGN_TABLE ? "f" : "rvSmf";
    int rc = ddl_find(d, stmt->relation, kinds, KV_ACCESS_EXCLUSIVE, stmt->missing_ok, &obj, err);
    if (!rc && obj)
        rc = ddl_check_unlinked(d, obj, err);
    if (!rc && obj)
        rc = ddl_namespace(d, stmt->new_schema, &ns, err);
    if (rc || !obj || ns == obj->namespace_oid)
        return rc;
    return move_relation(d, obj, ns, err);
}

static int give_large_object(struct ddl *d, const struct ast_alter_owner_stmt *stmt,
                             struct err *err)
{
    int64_t oid;
    uint32_t owner;
    if (!ddl_int_of(stmt->object, &oid) || oid < 0 || oid > UINT32_MAX)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type oid");
    if (ddl_role(d, stmt->owner, &owner, err) || ddl_need_member(d, owner, err))
        return err->code;
    return d->s->above->large_set_owner(d->task, d->s, (uint32_t)oid, owner, err);
}

int ddl_set_owner(struct ddl *d, const struct ast_alter_owner_stmt *stmt, struct err *err)
{
    if (stmt->kind == AST_OBJ_LARGE_OBJECT)
        return give_large_object(d, stmt, err);
    const struct ddl_class *class = ddl_class_of_kind(stmt->kind);
    const char *schema, *name = ddl_last_name(stmt->object, &schema);
    const struct cat_object *obj;
    uint32_t owner;
    if (!class && stmt->kind != AST_OBJ_SCHEMA && stmt->kind != AST_OBJ_DATABASE)
        return session_unsupported(
            err, arena_printf(d->arena, "ALTER %s ... OWNER TO", ast_object_kind_name(stmt->kind)));
    int rc = ddl_role(d, stmt->owner, &owner, err);
    const struct func_info *func = rc ? NULL : ddl_builtin_find(d, stmt->kind, stmt->object);
    if (func)
        return ddl_builtin_lock(d, func, &obj, err) ? (int)err->code
                                                    : ddl_change_owner(d, obj, owner, err);
    /* Anybody may give it to who has it. */
    if (!rc && class)
        rc = ddl_look_up_object(d, stmt->kind, stmt->object, false, &obj, err);
    else
        obj = catalog_view_named(
            d->view, stmt->kind == AST_OBJ_SCHEMA ? CLASS_NAMESPACE : CLASS_DATABASE, 0, name);
    if (rc || (obj && obj->owner == owner && !d->s->who.is_superuser))
        return rc;
    if (obj && obj->type && obj->type->kind == 'm' && d->view->pg_version >= PG_18) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot alter multirange type %s", obj->name);
        return err_hint(err, "Alter the range type, which alters the multirange type as well.");
    }
    if (class)
        rc = ddl_find_object(d, stmt->kind, stmt->object, KV_SHARE_UPDATE_EXCLUSIVE, false, &obj,
                             err);
    else
        rc = ddl_find_named(d, stmt->kind, name, KV_SHARE_UPDATE_EXCLUSIVE, &obj, err);
    return rc ? rc : ddl_change_owner(d, obj, owner, err);
}
