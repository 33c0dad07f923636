/* kv_sim_placement.c: the modeled cluster offers no group in which a load could continue. */
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

uint32_t store_group_tablespace(const struct store *store, uint32_t group_id)
{
    return 0;
}

uint32_t store_tablespace_groups(const struct store *store, uint32_t tablespace, uint32_t *groups)
{
    return 0;
}

struct node_set store_group_holders(const struct store *store, uint32_t group_id)
{
    return store_nodes(store);
}

struct node_set store_nodes_serving(const struct store *store)
{
    return store_nodes(store);
}

struct store_report store_report_of(const struct store *store, uint32_t node)
{
    return (struct store_report){0};
}
