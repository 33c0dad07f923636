/* cluster_setting.h: what ALTER SYSTEM has set for the whole cluster.
 *
 * They are the settings of one shared object, and so reach every node as any change of the catalog
 * does: before the client is answered. Which there are: server/sql/ddl/ddl_system.c.
 */
#ifndef CAIRN_PLANNER_CATALOG_CLUSTER_SETTING_H
#define CAIRN_PLANNER_CATALOG_CLUSTER_SETTING_H

#include "planner/catalog/catalog.h"

enum { CLASS_CLUSTER = 2964, OID_CLUSTER = 9 };

/* As committed; NULL: it is not set. It lives as long as the catalog. */
const char *cluster_setting(const struct catalog *catalog, const char *name);

#endif
