/* catalog_temp.c: names and recognizes temporary schemas. */
#include "planner/catalog/catalog_temp.h"

#include <stdlib.h>
#include <string.h>

#define PREFIX "pg_temp_"
#define NODE_FACTOR 10000000000ULL

const char *temp_schema_name(struct arena *arena, node_id node, uint32_t oid)
{
    return arena_printf(arena, PREFIX "%llu", node * NODE_FACTOR + oid);
}

bool temp_is_schema_name(const char *name)
{
    return strncmp(name, PREFIX, sizeof PREFIX - 1) == 0;
}

bool temp_is_schema(const struct catalog_view *v, uint32_t namespace_oid)
{
    if (namespace_oid < CATALOG_OID_FIRST)
        return false;
    const char *name = catalog_view_namespace_name(v, namespace_oid);
    return name && temp_is_schema_name(name);
}

bool temp_is_others(const struct catalog_view *v, uint32_t namespace_oid)
{
    return namespace_oid != v->temp_oid && temp_is_schema(v, namespace_oid);
}

bool temp_is_own(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_object *obj = v->temp_oid ? catalog_view_object(v, oid) : NULL;
    return obj && obj->namespace_oid == v->temp_oid;
}

int temp_check_access(const struct catalog_view *v, const struct cat_object *relation,
                      struct err *err)
{
    if (!temp_is_others(v, relation->namespace_oid))
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "cannot access temporary tables of other sessions");
}
