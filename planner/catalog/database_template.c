/* database_template.c: the definition of template0, and lookups that include it. */
#include "planner/catalog/database_template.h"

#include <string.h>

enum { OID_TEMPLATE0 = 4 };

static const struct cat_setting attributes[] = {{OID_TEMPLATE0, "is_template", "1"},
                                                {OID_TEMPLATE0, "allow_connections", "0"}};

const struct cat_object database_template0 = {.oid = OID_TEMPLATE0,
                                              .class_oid = CLASS_DATABASE,
                                              .owner = OID_ROLE_CAIRN,
                                              .name = "template0",
                                              .n_settings = sizeof attributes / sizeof *attributes,
                                              .settings = (struct cat_setting *)attributes};

const struct cat_object *database_named(const struct catalog_view *view, const char *name)
{
    const struct cat_object *stored = catalog_view_named(view, CLASS_DATABASE, 0, name);
    return !stored && strcmp(name, database_template0.name) == 0 ? &database_template0 : stored;
}

const struct cat_object *database_by_oid(const struct catalog_view *view, uint32_t oid)
{
    const struct cat_object *obj =
        oid == OID_TEMPLATE0 ? &database_template0 : catalog_view_object(view, oid);
    return obj && obj->class_oid == CLASS_DATABASE ? obj : NULL;
}
