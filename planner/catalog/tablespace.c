/* tablespace.c: looks up tablespaces. */
#include "planner/catalog/tablespace.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"

static const char *const policy_options[] = {"regions", "leaders", "survive", "read_regions"};

uint32_t tablespace_named(const struct catalog_view *view, const char *name)
{
    if (strcmp(name, "pg_default") == 0)
        return OID_TABLESPACE_DEFAULT;
    if (strcmp(name, "pg_global") == 0)
        return OID_TABLESPACE_GLOBAL;
    const struct cat_object *obj = catalog_view_named(view, CLASS_TABLESPACE, 0, name);
    return obj ? obj->oid : 0;
}

int tablespace_find(const struct catalog_view *view, const char *name, uint32_t *tablespace,
                    struct err *err)
{
    uint32_t oid = tablespace_named(view, name);
    if (!oid)
        return err_set(err, ERR_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist", name);
    if (oid == OID_TABLESPACE_GLOBAL)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "only shared relations can be placed in pg_global tablespace");
    *tablespace = oid == OID_TABLESPACE_DEFAULT ? 0 : oid;
    return 0;
}

const char *tablespace_name(const struct catalog_view *view, uint32_t oid)
{
    if (!oid || oid == OID_TABLESPACE_DEFAULT)
        return "pg_default";
    if (oid == OID_TABLESPACE_GLOBAL)
        return "pg_global";
    const struct cat_object *obj = catalog_view_object(view, oid);
    return obj && obj->class_oid == CLASS_TABLESPACE ? obj->name : NULL;
}

uint32_t tablespace_of_database(const struct cat_object *database)
{
    return database ? database_attributes_get(database).tablespace : 0;
}

uint32_t tablespace_shown(const struct catalog_view *view, const struct cat_object *relation)
{
    const struct cat_relation *r = relation->relation;
    if (!r->schema || r->system ||
        r->tablespace == tablespace_of_database(catalog_view_object(view, relation->db_oid)) ||
        temp_is_schema(view, relation->namespace_oid))
        return 0;
    return tablespace_public_oid(r->tablespace);
}

const struct cat_object *tablespace_find_user(const struct catalog_view *view,
                                              const struct cat_object *database,
                                              uint32_t tablespace)
{
    struct catalog_view inside = *view;
    const struct cat_object *table;
    if (tablespace_of_database(database) == tablespace ||
        database_attributes_get(database).former_tablespace == tablespace_public_oid(tablespace))
        return database;
    inside.db_oid = database->oid;
    for (uint64_t at = 0; (table = catalog_view_next(&inside, CLASS_RELATION, &at));
         compute_tick(1))
        if (table->relation->schema && table->relation->tablespace == tablespace)
            return table;
    return NULL;
}

bool tablespace_is_policy_option(const char *name)
{
    for (size_t i = 0; i < sizeof policy_options / sizeof *policy_options; i++)
        if (strcmp(name, policy_options[i]) == 0)
            return true;
    return false;
}

void tablespace_clear_policy(struct cat_object *tablespace)
{
    for (size_t i = 0; i < sizeof policy_options / sizeof *policy_options; i++)
        cat_set_attribute(tablespace, policy_options[i], NULL);
}
