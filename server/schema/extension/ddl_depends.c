/* ddl_depends.c: ALTER ... [NO] DEPENDS ON EXTENSION. */
#include "planner/catalog/extension_depends.h"
#include "server/schema/extension/extension_int.h"
#include "storage/kv_cluster_version.h"

/* Keeps the extension from being dropped. The user need not own it. */
static int lock_extension(struct ddl *d, const char *name, struct err *err)
{
    const struct ast_node *node = ast_new_string(d->arena, name);
    for (uint32_t locked = 0;;) {
        const struct cat_object *extension;
        if (ddl_look_up_object(d, AST_OBJ_EXTENSION, node, false, &extension, err))
            return err->code;
        if (extension->oid == locked)
            return 0;
        locked = extension->oid;
        if (ddl_lock_object(d, locked, KV_ACCESS_SHARE, err))
            return err->code;
    }
}

/* Finds and locks the named object. For an index, that is its table, and *at is its position. */
static int find_dependent(struct ddl *d, const struct ast_alter_depends_stmt *stmt,
                          const struct cat_object **out, uint32_t *at, struct err *err)
{
    const enum kv_table_lock mode = KV_SHARE_UPDATE_EXCLUSIVE;
    if (ddl_class_of_kind(stmt->kind))
        return ddl_find_object(d, stmt->kind, stmt->object, mode, false, out, err);
    const struct ast_range_var *name = ast_to(range_var, stmt->object);
    if (stmt->kind == AST_OBJ_MATVIEW)
        return ddl_find(d, name, "m", mode, false, out, err);
    if (ddl_find_index(d, name, mode, out, at, err))
        return err->code;
    return *out ? 0 : ddl_refuse_index(d, name, err);
}

int ddl_alter_depends(struct ddl *d, const struct ast_alter_depends_stmt *stmt, struct err *err)
{
    const struct cat_object *obj = NULL;
    uint32_t at = 0;
    if (lock_extension(d, stmt->extension, err) || find_dependent(d, stmt, &obj, &at, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(obj);
    uint32_t oid = stmt->kind == AST_OBJ_INDEX ? copy->relation->indexes[at].oid : copy->oid;
    extension_depends_set(copy, oid, stmt->extension, !stmt->is_removed);
    return ddl_put(d, obj, copy, err);
}
