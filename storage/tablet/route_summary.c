/* route_summary.c: computes the summary of the routes, and caches it in one atomic word. */
#include "storage/tablet/route_summary.h"

#include <assert.h>

#include "storage/tablet/store_int.h"

enum { COUNT_BITS = 15, COUNT_MASK = (1 << COUNT_BITS) - 1, LEADING_BIT = 30, CHANGES_SHIFT = 32 };
static_assert(1 + PLACE_DATA_GROUPS_MAX <= COUNT_MASK, "a count of groups fits into its bits");

static struct route_summary visit_routes(const struct store *store)
{
    struct route_summary summary = {0};
    for (uint32_t i = 0; i < store->n_routes; i++) {
        const struct store_route_entry *route = &store->routes[i];
        summary.is_leading |= atomic_load(&route->leads);
        if (!store_route_has(route, store->node))
            continue;
        summary.held_count++;
        summary.moving_count += !store_route_is_settled(route);
    }
    return summary;
}

struct route_summary route_summary_get(const struct store *store)
{
    /* The cache is no part of the store's visible state. */
    struct route_summary_cache *cache = &((struct store *)store)->route_summary;
    uint64_t change_count = atomic_load(&cache->change_count);
    uint64_t packed = atomic_load(&cache->packed);
    if (packed >> CHANGES_SHIFT == change_count)
        return (struct route_summary){.held_count = packed & COUNT_MASK,
                                      .moving_count = packed >> COUNT_BITS & COUNT_MASK,
                                      .is_leading = packed >> LEADING_BIT & 1};

    /* A change during the pass raises the count, so that the next call discards this result. */
    struct route_summary summary = visit_routes(store);
    packed = change_count << CHANGES_SHIFT | (uint64_t)summary.is_leading << LEADING_BIT |
             (uint64_t)summary.moving_count << COUNT_BITS | summary.held_count;
    atomic_store(&cache->packed, packed);
    atomic_fetch_add(&cache->pass_count, 1);
    return summary;
}

void route_summary_invalidate(struct store *store)
{
    atomic_fetch_add(&store->route_summary.change_count, 1);
}
