/* cluster_setting.h: the cluster-wide settings that ALTER SYSTEM sets.
 *
 * They are stored as the settings of one shared catalog object. Like every catalog change, a new
 * value therefore reaches all nodes before the client gets its response.
 * server/schema/ddl_system.c validates them.
 */
#ifndef CAIRN_PLANNER_CATALOG_CLUSTER_SETTING_H
#define CAIRN_PLANNER_CATALOG_CLUSTER_SETTING_H

#include "planner/catalog/catalog.h"

enum { OID_CLUSTER = 9 };

/* Returns the committed value of a cluster setting, or NULL if it is not set. The string is valid
 * as long as `catalog` is. */
const char *cluster_setting(const struct catalog *catalog, const char *name);
/* Acts as cluster_setting for a version of the object OID_CLUSTER, which may be NULL. */
const char *cluster_setting_in(const struct cat_object *cluster, const char *name);

#endif
