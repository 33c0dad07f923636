/* cluster_setting.c: reads cluster-wide settings from the catalog. */
#include "planner/catalog/cluster_setting.h"

#include <string.h>

const char *cluster_setting(const struct catalog *catalog, const char *name)
{
    return cluster_setting_in(catalog_find(catalog, OID_CLUSTER), name);
}

const char *cluster_setting_in(const struct cat_object *cluster, const char *name)
{
    for (uint32_t i = 0; cluster && i < cluster->n_settings; i++)
        if (strcmp(cluster->settings[i].name, name) == 0)
            return cluster->settings[i].value;
    return NULL;
}
