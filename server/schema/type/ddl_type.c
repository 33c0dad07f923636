/* ddl_type.c: naming, creation and lookup that all user-defined types share. */
#include "server/schema/type/ddl_type.h"

#include <string.h>

#include "planner/catalog/relkind.h"

const struct ast_node *ddl_name_node(struct ddl *d, const struct ast_list *name)
{
    struct ast_node_list *node = ast_new(d->arena, node_list);
    node->items = (struct ast_list *)name;
    return &node->node;
}

const char *ddl_type_name(struct ddl *d, uint32_t type)
{
    struct buf text = {0};
    (void)catalog_type_format(d->view, type, TYPMOD_UNASKED, &text);
    return arena_take_text(d->arena, &text);
}

/* ---- new types ---- */

static bool is_taken(struct ddl *d, uint32_t namespace_oid, const char *name)
{
    const struct cat_object *relation =
        catalog_view_named(d->view, CLASS_RELATION, namespace_oid, name);
    return catalog_view_named(d->view, CLASS_TYPE, namespace_oid, name) ||
           (relation && cat_object_type(relation));
}

int ddl_place_type(struct ddl *d, const struct ast_list *name, uint32_t *namespace_oid,
                   uint32_t *oid, struct err *err)
{
    uint32_t n = ast_count(name);
    struct ast_range_var place = {.name = ast_string_at(name, n - 1),
                                  .schema = n > 1 ? ast_string_at(name, n - 2) : NULL};
    int rc = ddl_namespace_for(d, &place, namespace_oid, err);
    if (rc)
        err->position = 0;
    if (!rc && is_taken(d, *namespace_oid, place.name))
        rc = err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists", place.name);
    return rc ? rc : ddl_oid_in(d, *namespace_oid, oid, err);
}

int ddl_new_type(struct ddl *d, const struct ast_list *name, char kind, struct cat_object **out,
                 struct err *err)
{
    uint32_t namespace_oid, oid;
    int rc = ddl_place_type(d, name, &namespace_oid, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj =
        cat_object_create(CLASS_TYPE, kind == 'e' ? oid | USER_TYPE_ENUM : oid, d->s->db_oid,
                          ast_string_at(name, ast_count(name) - 1));
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    obj->type = arena_new(obj->arena, struct cat_type);
    obj->type->kind = kind;
    *out = obj;
    return 0;
}

/* ---- lookup for generic commands (struct ddl_class) ---- */

/* Fails unless `type` can be altered or dropped by itself. Built-in types, array types and the row
 * types of tables cannot, because they have no catalog object of their own. */
static int check_own(struct ddl *d, enum ast_object_kind kind, uint32_t type,
                     const struct cat_object *obj, struct err *err)
{
    const char *name = ddl_type_name(d, type);
    bool drops = strncmp(d->result->tag, "DROP", 4) == 0;
    if (kind == AST_OBJ_DOMAIN && !(obj && obj->oid == type && obj->type->kind == 'd'))
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       drops ? "\"%s\" is not a domain" : "%s is not a domain", name);
    if (!obj)
        return drops ? err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                               "cannot drop type %s because it is required by the database system",
                               name)
                     : err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "type %s is built in", name);
    bool array = type & USER_TYPE_ARRAY;
    if (drops && !array && obj->type && obj->type->kind == 'm')
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "cannot drop type %s because type %s requires it", name,
                       ddl_type_name(d, obj->parent_oid));
    if (!array && (obj->type || obj->relation->kind == 'c'))
        return 0;
    if (!drops)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       array ? "cannot alter array type %s" : "%s is a table's row type", name);
    const char *whole =
        array ? arena_printf(d->arena, "type %s", ddl_type_name(d, cat_object_type(obj)))
              : arena_printf(d->arena, "%s %s", ddl_kind_name(cat_relkind(obj->relation)), name);
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop type %s because %s requires it",
            name, whole);
    return err_hint(err, "You can drop %s instead.", whole);
}

static int find_type(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                     bool missing_ok, const struct cat_object **out, struct err *err)
{
    struct ast_type_name name = {0};
    uint32_t type;
    int32_t typmod;
    if (ast_is(type_name, node))
        name = *ast_to(type_name, node);
    else
        name.names = ast_to(node_list, node)->items;
    *out = NULL;
    int rc = bind_declared_type(&d->po, &name, d->arena, &type, &typmod, err);
    if (missing_ok && (rc == ERR_UNDEFINED_OBJECT || rc == ERR_INVALID_SCHEMA_NAME)) {
        session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
        return 0;
    }
    if (rc) {
        err->position = 0;
        return rc;
    }
    *out = catalog_type_object(d->view, type);
    return check_own(d, kind, type, *out, err);
}

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err)
{
    if (obj->relation && namespace_oid == obj->namespace_oid &&
        ddl_name_taken(d, namespace_oid, name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    if (!is_taken(d, namespace_oid, name))
        return 0;
    if (namespace_oid == obj->namespace_oid)
        return err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists", name);
    return err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists in schema \"%s\"", name,
                   catalog_view_namespace_name(d->view, namespace_oid));
}

const struct ddl_class ddl_class_type = {.find = find_type, .check_name = check_name};
