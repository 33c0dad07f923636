/* extension_contents.c: adds, removes and moves the members of an extension, and marks its
 * configuration tables. */
#include <inttypes.h>
#include <string.h>

#include "planner/catalog/extension_bundled.h"
#include "server/schema/extension/extension_int.h"

/* ---- ADD and DROP ---- */

static int find_schema(struct ddl *d, const char *name, enum kv_table_lock mode,
                       const struct cat_object **out, struct err *err)
{
    for (uint32_t locked = 0; (*out = catalog_view_named(d->view, CLASS_NAMESPACE, 0, name));) {
        if ((*out)->oid == locked)
            return 0;
        locked = (*out)->oid;
        if (ddl_need(d, *out, DDL_NEEDS_OWNER, err) || ddl_lock_object(d, locked, mode, err))
            return err->code;
    }
    return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
}

static int find_member(struct ddl *d, const struct ast_alter_extension_stmt *stmt,
                       const struct cat_object **out, struct err *err)
{
    const enum kv_table_lock mode = KV_SHARE_UPDATE_EXCLUSIVE;
    const char *relkind = stmt->kind == AST_OBJ_TABLE           ? "r"
                          : stmt->kind == AST_OBJ_VIEW          ? "v"
                          : stmt->kind == AST_OBJ_MATVIEW       ? "m"
                          : stmt->kind == AST_OBJ_FOREIGN_TABLE ? "f"
                          : stmt->kind == AST_OBJ_SEQUENCE      ? "S"
                                                                : NULL;
    struct ast_range_var rv = {0};
    if (ddl_class_of_kind(stmt->kind))
        return ddl_find_object(d, stmt->kind, stmt->object, mode, false, out, err);
    rv.name = ddl_last_name(stmt->object, &rv.schema);
    if (relkind)
        return ddl_find(d, &rv, relkind, mode, false, out, err);
    if (stmt->kind == AST_OBJ_SCHEMA)
        return find_schema(d, rv.name, mode, out, err);
    if (stmt->kind == AST_OBJ_INDEX || stmt->kind == AST_OBJ_DATABASE ||
        stmt->kind == AST_OBJ_ROLE || stmt->kind == AST_OBJ_TABLESPACE)
        return 0;
    return session_unsupported(err, arena_printf(d->arena, "%s as a member of an extension",
                                                 ast_object_kind_name(stmt->kind)));
}

int extension_contents_alter(struct ddl *d, const struct ast_alter_extension_stmt *stmt,
                             struct err *err)
{
    const struct cat_object *extension = catalog_extension_named(d->view, stmt->name), *obj = NULL;
    if (extension ? cat_extension_number(extension) : extension_is_built_in(d->view, stmt->name))
        return session_unsupported(err, "changing the members of a built-in extension");
    if (ddl_find_object(d, AST_OBJ_EXTENSION, ast_new_string(d->arena, stmt->name),
                        KV_SHARE_UPDATE_EXCLUSIVE, false, &extension, err) ||
        find_member(d, stmt, &obj, err))
        return err->code;
    if (!obj || !ddl_membership_is_possible(d, obj))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "cannot add an object of this type to an extension");
    const struct cat_object *current = extension_of_member(d->view, obj->oid);
    if (stmt->is_drop && (!current || current->oid != extension->oid))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "%s is not a member of extension \"%s\"", ddl_describe(d, obj), stmt->name);
    if (stmt->is_drop)
        return ddl_put(d, extension_membership_find(d->view, obj->oid), NULL, err);
    if (current)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "%s is already a member of extension \"%s\"", ddl_describe(d, obj),
                       current->name);
    if (obj->oid == extension->namespace_oid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot add schema \"%s\" to extension \"%s\" because the schema contains "
                       "the extension",
                       obj->name, stmt->name);
    return ddl_membership_add(d, obj, extension->oid, err);
}

/* ---- configuration tables ---- */

int extension_contents_mark_config(struct ddl *d, uint32_t table_oid, const char *condition,
                                   struct err *err)
{
    uint32_t running = ddl_running_extension(d->s);
    const struct cat_object *other, *table = catalog_view_object(d->view, table_oid);
    const struct cat_object *extension = extension_of_member(d->view, table_oid);
    if (!running)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "pg_extension_config_dump() can only be called from an SQL script executed "
                       "by CREATE EXTENSION");
    if (!table || !table->relation)
        return err_set(err, ERR_UNDEFINED_TABLE, "OID %u does not refer to a table", table_oid);
    if (!extension || extension->oid != running)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" is not a member of the extension being created", table->name);
    uint64_t last = 0;
    for (uint64_t at = 0; (other = extension_membership_next(d->view, running, &at));)
        if (extension_membership_position(other) > last)
            last = extension_membership_position(other);
    const struct cat_object *membership = extension_membership_find(d->view, table_oid);
    struct cat_object *copy = cat_object_copy(membership);
    cat_set_attribute(copy, "condition", condition);
    if (!extension_membership_position(membership))
        cat_set_attribute(copy, "position", arena_printf(d->arena, "%" PRIu64, last + 1));
    return ddl_put(d, membership, copy, err);
}

/* ---- SET SCHEMA ---- */

static int refuse_move(const struct cat_object *extension, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "extension \"%s\" does not support SET SCHEMA",
                   extension->name);
}

/* Fails if another extension lists this one in its parameter no_relocate. */
static int check_not_pinned(struct ddl *d, const struct cat_object *extension, struct err *err)
{
    const struct cat_object *other;
    for (uint64_t at = 0; (other = catalog_view_next_dependant(d->view, extension->oid, &at));) {
        struct extension_control control;
        if (other->class_oid != CLASS_EXTENSION)
            continue;
        if (extension_file_control(d->view, other->name, extension_script_version(other), d->arena,
                                   &control, err))
            return err->code;
        for (uint32_t i = 0; i < control.no_relocate.n; i++) {
            if (strcmp(control.no_relocate.items[i], extension->name) == 0) {
                refuse_move(extension, err);
                return err_detail(err, "Extension \"%s\" requests no relocation of it.",
                                  other->name);
            }
        }
    }
    return 0;
}

static int move_member(struct ddl *d, const struct cat_object *extension, uint32_t oid,
                       uint32_t namespace_oid, ddl_relation_mover *move_relation, struct err *err)
{
    if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    const struct cat_relation *r = obj ? obj->relation : NULL;
    /* An owned sequence moves with its table. */
    if (!obj || object_class_find(obj->class_oid)->scope != OBJECT_IN_SCHEMA ||
        (r && r->sequence && r->sequence->owner_table))
        return 0;
    if (obj->namespace_oid != extension->namespace_oid) {
        refuse_move(extension, err);
        return err_detail(err, "%s is not in the extension's schema \"%s\"", ddl_describe(d, obj),
                          catalog_view_namespace_name(d->view, extension->namespace_oid));
    }
    if (ddl_need(d, obj, DDL_NEEDS_OWNER, err))
        return err->code;
    return r && r->kind != 'c' ? move_relation(d, obj, namespace_oid, err)
                               : ddl_move_object(d, obj, namespace_oid, obj->name, err);
}

int ddl_extension_move_members(struct ddl *d, const struct cat_object *extension,
                               uint32_t namespace_oid, ddl_relation_mover *move_relation,
                               struct err *err)
{
    const struct cat_object *membership, *holder = extension_of_member(d->view, namespace_oid);
    if (holder && holder->oid == extension->oid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot move extension \"%s\" into schema \"%s\" because the extension "
                       "contains the schema",
                       extension->name, catalog_view_namespace_name(d->view, namespace_oid));
    if (!extension_is_relocatable(extension))
        return refuse_move(extension, err);
    int rc = check_not_pinned(d, extension, err);
    for (uint64_t at = 0;
         !rc && (membership = extension_membership_next(d->view, extension->oid, &at));)
        rc = move_member(d, extension, membership->parent_oid, namespace_oid, move_relation, err);
    return rc;
}
