/* kv_sim_link.c: the store of kv_sim sends no heartbeats, so it measures no round trips. */
#include "storage/tablet/store_link.h"

uint64_t store_round_trip_us(const struct store *store, uint32_t node)
{
    return 0;
}

uint64_t store_round_trip_us_max(const struct store *store)
{
    return 0;
}
