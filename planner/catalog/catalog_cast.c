/* catalog_cast.c: converts between cast objects in the catalog and struct cast_info. */
#include "planner/catalog/catalog_cast.h"

#include <stdio.h>
#include <stdlib.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/dependency.h"

enum { NAME_BYTES = 24 };

const struct cat_object *catalog_cast(const struct catalog_view *v, uint32_t from, uint32_t to)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "%u,%u", from, to);
    return catalog_view_named(v, CLASS_CAST, 0, name);
}

struct cast_info cat_cast_info(const struct cat_object *cast)
{
    const char *func = cat_attribute(cast, "function"), *context = cat_attribute(cast, "context"),
               *method = cat_attribute(cast, "method");
    char *rest;
    struct cast_info info = {.oid = cast->oid, .from = (uint32_t)strtoul(cast->name, &rest, 10)};
    info.to = *rest ? (uint32_t)strtoul(rest + 1, NULL, 10) : 0;
    info.func = func ? (uint32_t)strtoul(func, NULL, 10) : 0;
    info.context = context ? context[0] : 'e';
    info.method = method ? method[0] : 'i';
    return info;
}

void cat_cast_set_listed(struct cat_object *cast)
{
    cat_set_attribute(cast, "listed", "true");
}

bool cat_cast_is_listed(const struct cat_object *cast)
{
    return cat_attribute(cast, "listed") != NULL;
}

struct cat_object *cat_cast_create(const struct cast_info *info, uint32_t db_oid)
{
    char text[NAME_BYTES];
    snprintf(text, sizeof text, "%u,%u", info->from, info->to);
    struct cat_object *cast = cat_object_create(CLASS_CAST, info->oid, db_oid, text);
    snprintf(text, sizeof text, "%u", info->func);
    cat_set_attribute(cast, "function", text);
    cat_set_attribute(cast, "context", (char[]){info->context, 0});
    cat_set_attribute(cast, "method", (char[]){info->method, 0});
    cat_uses_add(cast, info->from);
    cat_uses_add(cast, info->to);
    cat_uses_add(cast, info->func);
    return cast;
}
