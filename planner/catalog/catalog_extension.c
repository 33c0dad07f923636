/* catalog_extension.c: finds installed extensions and the schemas of their members. */
#include "planner/catalog/catalog_extension.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/collation.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

/* An extension that scripts have created can have the name of one that is now compiled in. */
static bool is_scripted(const struct cat_object *extension)
{
    return cat_attribute(extension, "version");
}

const char *extension_version_in(const struct extension *x, enum pg_version version)
{
    return version >= PG_18 && x->version_18 ? x->version_18 : x->version;
}

const struct cat_object *catalog_extension_named(const struct catalog_view *v, const char *name)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(v, CLASS_EXTENSION, &at));)
        if (strcmp(obj->name, name) == 0)
            return obj;
    return NULL;
}

const struct cat_object *catalog_extension(const struct catalog_view *v, uint32_t oid)
{
    const struct extension *x = extension_of(oid);
    if (!x || !v || !v->catalog)
        return NULL;
    const struct cat_object *obj = catalog_view_on_path(v, CLASS_EXTENSION, NULL, x->name);
    obj = obj ? obj : catalog_extension_named(v, x->name);
    return obj && !is_scripted(obj) ? obj : NULL;
}

uint32_t cat_extension_number(const struct cat_object *obj)
{
    bool is_compiled = obj->class_oid == CLASS_EXTENSION && !is_scripted(obj);
    const struct extension *x = is_compiled ? extension_named(obj->name) : NULL;
    return x ? x->number : 0;
}

uint32_t catalog_builtin_schema(const struct catalog_view *v, uint32_t oid)
{
    if (!extension_has(oid))
        return OID_PG_CATALOG;
    const struct cat_object *obj = catalog_extension(v, oid);
    return obj ? obj->namespace_oid : 0;
}

bool catalog_builtin_is_in(const struct catalog_view *v, uint32_t oid, const char *schema)
{
    /* This function is built in, and is also found in the schema of its extension. */
    if ((oid == FN_PG_STAT_STATEMENTS_RESET_OID_OID_INT8 ||
         oid == FN_PG_STAT_STATEMENTS_RESET_OID_OID_INT8_BOOL) &&
        schema && strcmp(schema, "pg_catalog") != 0)
        oid = EXTENSION_PG_STAT_STATEMENTS;
    if (!extension_has(oid))
        return !schema || strcmp(schema, "pg_catalog") == 0;
    if (stored_name_is_marker(schema))
        return stored_name_oid(schema) == oid;
    uint32_t named = schema ? catalog_view_namespace(v, schema) : 0;
    return (named || !schema) && catalog_builtin_is_at(v, oid, named);
}

bool catalog_builtin_is_at(const struct catalog_view *v, uint32_t oid, uint32_t schema)
{
    uint32_t own = catalog_builtin_schema(v, oid);
    if (schema)
        return own == schema;
    for (uint32_t i = 0; i < v->n_search_path; i++)
        if (v->search_path[i] == own)
            return true;
    return own == OID_PG_CATALOG;
}

const struct cat_object *catalog_builtin_holder(const struct catalog_view *v, uint32_t func)
{
    char name[16];
    if (!extension_has(func) || !v || !v->catalog)
        return NULL;
    (void)snprintf(name, sizeof name, "f%u", func);
    return catalog_view_named(v, CLASS_ACL_HOLDER, 0, name);
}

bool catalog_builtin_is_marked_immutable(const struct catalog_view *v, uint32_t func)
{
    const struct cat_object *holder = catalog_builtin_holder(v, func);
    return holder && cat_attribute(holder, "immutable");
}

const char *catalog_builtin_qualifier(const struct catalog_view *v, uint32_t oid)
{
    return catalog_builtin_is_in(v, oid, NULL)
               ? NULL
               : catalog_view_namespace_name(v, catalog_builtin_schema(v, oid));
}
