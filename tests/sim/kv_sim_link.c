/* kv_sim_link.c: the store of kv_sim sends no heartbeats, so it measures no round trips. It has
 * neither regions nor quiescent groups. */
#include "storage/tablet/group_follower.h"
#include "storage/tablet/placement_pin.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"

uint64_t store_round_trip_us(const struct store *store, uint32_t node)
{
    return 0;
}

uint64_t store_round_trip_us_max(const struct store *store)
{
    return 0;
}

bool store_node_is_appearing(const struct store *store, uint32_t node)
{
    return false;
}

bool store_has_regions(const struct store *store)
{
    return false;
}

struct placement_pin placement_pin_take(struct store *store)
{
    return (struct placement_pin){0};
}

void placement_pin_release(struct store *store, struct placement_pin pin)
{
}

struct node_set store_group_home_region(const struct store *store, uint32_t group_id)
{
    return NODE_SET_EMPTY;
}

bool store_group_is_in_place(const struct store *store, uint32_t group_id)
{
    return true;
}

struct node_set store_region_nodes(const struct store *store, uint32_t node)
{
    return NODE_SET_EMPTY;
}

struct node_set store_group_readers(const struct store *store, uint32_t group_id)
{
    return NODE_SET_EMPTY;
}

void group_keep_awake(struct group *group)
{
}
