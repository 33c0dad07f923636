/* kv_sim_sparse.c: the store of kv_sim is a small cluster, in which heartbeats are never sparse. */
#include <stdlib.h>

#include "storage/tablet/store_sparse.h"

bool store_is_sparse(const struct store *store)
{
    return false;
}

bool store_is_large(const struct store *store)
{
    return false;
}

struct node_set store_monitors(const struct store *store)
{
    return store_nodes(store);
}

uint32_t store_support_changes(const struct store *store)
{
    abort();
}
