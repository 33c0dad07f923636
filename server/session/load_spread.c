/* load_spread.c: the settings and table options that allow a load to spread. */
#include "server/session/load_spread.h"

#include "base/config/optimization.h"
#include "planner/catalog/relation_part.h"
#include "server/session/session.h"
#include "storage/kv_temp.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

enum { TABLET_BYTES_MIN = 1024 };

uint64_t load_spread_tablet_bytes(const struct sql_node *node, const struct cat_relation *table)
{
    if (!node->store || !OPTIMIZATION(spread_loads))
        return 0;
    if (!table->schema || table->schema->n_shards > 1 || kv_is_temp(table->storage) ||
        cat_option_value(table->options, table->n_options, "tablets") ||
        cat_option_value(table->options, table->n_options, "reference"))
        return 0;
    if (OPTIMIZATION(shuffle_ranges))
        return TABLET_BYTES_MIN;

    const struct settings *settings = &node->defaults->s;
    bool is_on = settings->tablet_size_max && settings->rebalance_delay >= 0;
    if (!is_on || node_set_count(store_nodes_serving(node->store)) <= PLACE_REPLICAS)
        return 0;
    return optimization_scale((uint64_t)settings->tablet_size_max * 1024, TABLET_BYTES_MIN);
}
