/* database.c: reads and writes the attributes of a database. */
#include "planner/catalog/database.h"

#include <stdlib.h>
#include <string.h>

enum { OID_TEMPLATE1 = 1, ATTRIBUTE_COUNT = 3 };

static int32_t get_attribute(const struct cat_object *database, const char *name, int32_t absent)
{
    for (uint32_t i = 0; i < database->n_settings; i++)
        if (database->settings[i].db_oid && strcmp(database->settings[i].name, name) == 0)
            return (int32_t)strtol(database->settings[i].value, NULL, 10);
    return absent;
}

struct database_attributes database_attributes_get(const struct cat_object *database)
{
    return (struct database_attributes){
        .is_template = get_attribute(database, "is_template", database->oid == OID_TEMPLATE1),
        .allows_connections = get_attribute(database, "allow_connections", true),
        .connection_limit = get_attribute(database, "connection_limit", -1)};
}

static void add_attribute(struct cat_object *database, const char *name, int32_t value)
{
    database->settings[database->n_settings++] =
        (struct cat_setting){database->oid, name, arena_printf(database->arena, "%d", value)};
}

void database_attributes_set(struct cat_object *database, struct database_attributes attributes)
{
    const struct cat_setting *old = database->settings;
    uint32_t n_old = database->n_settings;
    database->settings = arena_array(database->arena, struct cat_setting, n_old + ATTRIBUTE_COUNT);
    database->n_settings = 0;
    for (uint32_t i = 0; i < n_old; i++)
        if (!old[i].db_oid)
            database->settings[database->n_settings++] = old[i];
    struct database_attributes defaults = database_attributes_get(database);
    if (attributes.is_template != defaults.is_template)
        add_attribute(database, "is_template", attributes.is_template);
    if (attributes.allows_connections != defaults.allows_connections)
        add_attribute(database, "allow_connections", attributes.allows_connections);
    if (attributes.connection_limit != defaults.connection_limit)
        add_attribute(database, "connection_limit", attributes.connection_limit);
}
