/* store_link.c: what a node has measured about its links to the other nodes. */
#include "storage/tablet/store_link.h"

#include "storage/tablet/store_int.h"

uint64_t store_round_trip_us(const struct store *store, uint32_t node)
{
    return node && node <= store->n_nodes ? atomic_load(&store->peers[node].round_trip_us) : 0;
}

uint64_t store_round_trip_us_max(const struct store *store)
{
    uint64_t longest_us = 0;
    for (uint32_t node = 1; node <= store->n_nodes; node++)
        if (store_round_trip_us(store, node) > longest_us && store_node_alive(store, node))
            longest_us = store_round_trip_us(store, node);
    return longest_us;
}
