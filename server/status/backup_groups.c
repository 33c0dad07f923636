/* backup_groups.c: looks for the tables of a tablespace in all databases. */
#include "server/status/backup_groups.h"

#include "server/catalog/node_catalog.h"
#include "storage/kv_availability.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

bool backup_groups_needs_tablespace(struct sql_node *node, uint32_t tablespace)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *obj;
    bool is_needed = tablespace == TABLESPACE_DEFAULT;
    for (uint64_t at = 0; !is_needed && (obj = catalog_next(catalog, &at));)
        is_needed =
            obj->relation && obj->relation->schema && obj->relation->tablespace == tablespace;
    catalog_unref(catalog);
    return is_needed;
}

uint32_t backup_groups_find_lost(struct sql_node *node)
{
    uint32_t unneeded = TABLESPACE_DROPPED;
    for (uint32_t group = 1; group <= store_group_count(node->store); group++) {
        uint32_t tablespace = store_group_tablespace(node->store, group);
        if (tablespace == unneeded || kv_group_has_quorum(node->kv, group))
            continue;
        if (backup_groups_needs_tablespace(node, tablespace))
            return group;
        unneeded = tablespace;
    }
    return 0;
}
