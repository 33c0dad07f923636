/* database.h: the attributes of a database that CREATE DATABASE and ALTER DATABASE set.
 *
 * They are stored among the database's settings, with its own OID as their db_oid. Ordinary
 * settings of a database have 0 there, so older versions keep the attributes and never apply them.
 */
#ifndef CAIRN_PLANNER_CATALOG_DATABASE_H
#define CAIRN_PLANNER_CATALOG_DATABASE_H

#include "planner/catalog/catalog.h"

struct database_attributes {
    bool is_template;
    bool allows_connections;
    int32_t connection_limit; /* The maximum number of connections, or -1 for no limit. */
};

struct database_attributes database_attributes_get(const struct cat_object *database);
/* Sets the attributes of a database object that is being built. Only values that differ from the
 * defaults are stored. */
void database_attributes_set(struct cat_object *database, struct database_attributes attributes);

#endif
