#include "server/sql/ddl/common/ddl_class.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/relkind.h"
#include "server/sql/ddl/common/ddl_access.h"

static const struct {
    enum ast_object_kind kind;
    const struct ddl_class *class;
} classes[] = {
    {AST_OBJ_POLICY, &ddl_class_policy},
    {AST_OBJ_TYPE, &ddl_class_type},
    {AST_OBJ_DOMAIN, &ddl_class_type},
    {AST_OBJ_EXTENSION, &ddl_class_extension},
    {AST_OBJ_FUNCTION, &ddl_class_function},
    {AST_OBJ_PROCEDURE, &ddl_class_function},
    {AST_OBJ_ROUTINE, &ddl_class_function},
    {AST_OBJ_TRIGGER, &ddl_class_trigger},
    {AST_OBJ_AGGREGATE, &ddl_class_function},
    {AST_OBJ_OPERATOR, &ddl_class_function},
    {AST_OBJ_RULE, &ddl_class_rule},
    {AST_OBJ_COLLATION, &ddl_class_collation},
    {AST_OBJ_CAST, &ddl_class_cast},
    {AST_OBJ_TS_CONFIGURATION, &ddl_class_search_config},
    {AST_OBJ_TS_DICTIONARY, &ddl_class_search_dictionary},
    {AST_OBJ_STATISTICS, &ddl_class_column_group},
};

const struct ddl_class *ddl_class_of_kind(enum ast_object_kind kind)
{
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (classes[i].kind == kind)
            return classes[i].class;
    return NULL;
}

const struct ddl_class *ddl_class_of(const struct cat_object *obj)
{
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (classes[i].class->class_oid == obj->class_oid)
            return classes[i].class;
    return NULL;
}

int ddl_find_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                    enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
                    struct err *err)
{
    const struct ddl_class *class = ddl_class_of_kind(kind);
    if (!class)
        return err_set(err, ERR_INTERNAL_ERROR, "objects of this kind have no class");
    for (uint32_t locked = 0;;) {
        int rc = class->find(d, kind, name, missing_ok, out, err);
        if (rc || !*out || (*out)->oid == locked)
            return rc;
        locked = (*out)->oid;
        if (ddl_need(d, *out, DDL_NEEDS_OWNER, err) || ddl_lock_object(d, locked, mode, err))
            return err->code;
    }
}

int ddl_move_object(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                    const char *name, struct err *err)
{
    const struct ddl_class *class = ddl_class_of(obj);
    if (class && class->check_name && class->check_name(d, obj, namespace_oid, name, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(obj);
    copy->namespace_oid = namespace_oid;
    copy->name = arena_strdup(copy->arena, name);
    return ddl_put(d, obj, copy, err);
}

/* ---- object descriptions for messages ---- */

static const char *name_relation(struct ddl *d, const struct cat_object *obj, const char *name,
                                 bool visible)
{
    const char *schema = catalog_view_namespace_name(d->view, obj->namespace_oid);
    name = ast_print_name(d->arena, name);
    return visible || !schema
               ? name
               : arena_printf(d->arena, "%s.%s", ast_print_name(d->arena, schema), name);
}

const char *ddl_split_table_name(const struct ast_node *name, struct ast_range_var *table)
{
    const struct ast_list *names = ast_to(node_list, name)->items;
    uint32_t n = names->count;
    *table = (struct ast_range_var){.node = *name, .name = ast_string_at(names, n - 2)};
    table->schema = n > 2 ? ast_string_at(names, n - 3) : NULL;
    return ast_string_at(names, n - 1);
}

int ddl_cascade_to(struct ddl *d, const char *dependant, const char *dropped, bool cascade,
                   struct err *err)
{
    if (cascade) {
        session_notice(d->s, "NOTICE", ERR_OK, "drop cascades to %s", dependant);
        return 0;
    }
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
            "cannot drop %s because other objects depend on it", dropped);
    err_detail(err, "%s depends on %s", dependant, dropped);
    return err_hint(err, "Use DROP ... CASCADE to drop the dependent objects too.");
}

const char *ddl_describe(struct ddl *d, const struct cat_object *obj)
{
    const struct ddl_class *class = ddl_class_of(obj);
    if (class)
        return class->describe(d, obj);
    if (!obj->relation)
        return arena_printf(d->arena, "%s %s",
                            obj->class_oid == CLASS_DATABASE ? "database" : "schema",
                            ast_print_name(d->arena, obj->name));
    bool visible = catalog_view_relation(d->view, NULL, obj->name) == obj;
    return arena_printf(d->arena, "%s %s", ddl_kind_name(cat_relkind(obj->relation)),
                        name_relation(d, obj, obj->name, visible));
}

const char *ddl_part_name(struct ddl *d, const struct cat_object *obj, const struct cat_use *use)
{
    const struct cat_constraint *constraint;
    uint32_t at;
    if (obj->type)
        return catalog_domain_constraint(d->view, use->number, &constraint) ? constraint->name
                                                                            : NULL;
    if (use->part == CAT_CONSTRAINT)
        return catalog_view_constraint(d->view, use->number, &constraint) ? constraint->name : NULL;
    if (use->part == CAT_INDEX)
        return catalog_view_index_by_oid(d->view, use->number, &at)
                   ? obj->relation->indexes[at].name
                   : NULL;
    const struct cat_column *c = cat_column_at(obj->relation, (int32_t)use->number);
    return c && !c->dropped ? c->name : NULL;
}

const char *ddl_describe_part(struct ddl *d, const struct cat_object *obj,
                              const struct cat_use *use)
{
    const char *whole = ddl_describe(d, obj);
    const char *name = use->part == CAT_WHOLE ? NULL : ddl_part_name(d, obj, use);
    uint32_t at;
    if (!name)
        return whole;
    if (obj->type)
        return arena_printf(d->arena, "constraint %s", name);
    if (obj->relation->kind == 'c')
        return arena_printf(d->arena, "column %s of composite %s", name, whole);
    if (use->part == CAT_CONSTRAINT)
        return arena_printf(d->arena, "constraint %s on %s", name, whole);
    if (use->part == CAT_INDEX)
        return arena_printf(
            d->arena, "index %s",
            name_relation(d, obj, name, catalog_view_index(d->view, NULL, name, &at) == obj));
    return arena_printf(d->arena, "%scolumn %s of %s",
                        use->part == CAT_DEFAULT ? "default value for " : "", name, whole);
}

int ddl_report_missing_on_table(struct ddl *d, const char *noun, const char *name,
                                const struct cat_object *table, bool missing_ok, struct err *err)
{
    /* PostgreSQL says "relation" for rules and "table" for the others. */
    if (!missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "%s \"%s\" for %s \"%s\" does not exist", noun,
                       name, strcmp(noun, "rule") == 0 ? "relation" : "table", table->name);
    session_notice(d->s, "NOTICE", ERR_OK, "%s \"%s\" for relation \"%s\" does not exist, skipping",
                   noun, name, table->name);
    return 0;
}

const char *ddl_describe_on_table(struct ddl *d, const char *noun, const struct cat_object *obj)
{
    const struct cat_object *table = catalog_view_object(d->view, obj->parent_oid);
    return arena_printf(d->arena, "%s %s on %s", noun, obj->name,
                        table ? ddl_describe(d, table) : "a table");
}
