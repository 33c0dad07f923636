#include "server/schema/common/ddl_class.h"

#include <assert.h>
#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/system/object_identity.h"
#include "server/schema/common/ddl_access.h"

static const struct {
    uint32_t class_oid;
    const struct ddl_class *commands;
} kinds[] = {
#define KIND(kind, class, commands) [AST_OBJ_##kind] = {CLASS_##class, &(commands)},
#include "planner/catalog/object_class.def"
};

const struct ddl_class *ddl_class_of_kind(enum ast_object_kind kind)
{
    return kind < sizeof kinds / sizeof *kinds ? kinds[kind].commands : NULL;
}

const struct ddl_class *ddl_class_of(const struct cat_object *obj)
{
    uint32_t class_oid = object_address_of(obj).class_oid;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (kinds[i].class_oid == class_oid)
            return kinds[i].commands;
    return NULL;
}

int ddl_define(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    const struct ddl_class *class = ddl_class_of_kind(stmt->kind);
    if (!class || !class->define)
        return err_set(err, ERR_INTERNAL_ERROR, "object kind %d has no DEFINE command", stmt->kind);
    return class->define(d, stmt, err);
}

int ddl_look_up_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                       bool missing_ok, const struct cat_object **out, struct err *err)
{
    assert(ddl_class_of_kind(kind));
    if (kinds[kind].commands->find)
        return kinds[kind].commands->find(d, kind, name, missing_ok, out, err);
    const struct object_class *class = object_class_find(kinds[kind].class_oid);
    const char *schema, *last = ddl_last_name(name, &schema);
    *out = class->scope == OBJECT_IN_SCHEMA
               ? catalog_view_on_path(d->view, class->oid, schema, last)
               : catalog_view_named(d->view, class->oid, 0, last);
    if (*out)
        return 0;
    int rc = schema && !catalog_view_namespace(d->view, schema)
                 ? err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema)
                 : err_set(err, ERR_UNDEFINED_OBJECT, "%s \"%s%s%s\" does not exist", class->noun,
                           schema ? schema : "", schema ? "." : "", last);
    if (missing_ok)
        session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
    return missing_ok ? 0 : rc;
}

int ddl_check_name_free(struct ddl *d, uint32_t class_oid, uint32_t namespace_oid, const char *name,
                        struct err *err)
{
    if (!catalog_view_named(d->view, class_oid, namespace_oid, name))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT, "%s \"%s\" already exists",
                   object_class_find(class_oid)->noun, name);
}

int ddl_find_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                    enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
                    struct err *err)
{
    for (uint32_t locked = 0;;) {
        int rc = ddl_look_up_object(d, kind, name, missing_ok, out, err);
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
    if (class && class->check_name
            ? class->check_name(d, obj, namespace_oid, name, err)
            : ddl_check_name_free(d, obj->class_oid, namespace_oid, name, err))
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
    return object_describe(d->view, obj, d->arena);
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

int ddl_free_column_of(struct ddl *d, const struct cat_object *user, const char *usage,
                       const struct cat_object *table, const struct cat_column *column, bool drops,
                       bool cascade, struct err *err)
{
    const char *name = ddl_describe(d, user);
    if (!drops) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used %s", usage);
        return err_detail(err, "%s depends on column \"%s\"", name, column->name);
    }

    const char *used =
        arena_printf(d->arena, "column %s of %s", column->name, ddl_describe(d, table));
    return ddl_cascade_to(d, name, used, cascade, err) ? err->code : ddl_put(d, user, NULL, err);
}

int ddl_invalidate_plans(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *relation = catalog_view_object(d->view, oid);
    return relation ? ddl_put(d, relation, cat_object_copy(relation), err) : 0;
}
