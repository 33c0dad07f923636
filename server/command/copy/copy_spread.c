/* copy_spread.c: the conditions under which a load may move the end of its table. */
#include "server/command/copy/copy_spread.h"

#include "base/config/optimization.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/relation_part.h"
#include "server/session/session.h"
#include "storage/kv_temp.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

struct kv_load *copy_spread_begin(struct session *s, const struct cat_object *table)
{
    const struct store *store = s->node->store;
    const struct settings *settings = &s->node->defaults->s;
    bool is_on = OPTIMIZATION(spread_loads) && settings->tablet_size_max &&
                 settings->rebalance_delay >= 0 && store && store_level(store) >= KV_RANGE_LEVEL;
    if (!is_on || node_set_count(store_nodes_serving(store)) <= PLACE_REPLICAS)
        return NULL;

    const struct cat_relation *r = table->relation;
    if (!r->schema || r->schema->n_shards > 1 || kv_is_temp(r->storage) ||
        cat_option_value(r->options, r->n_options, "tablets") ||
        cat_option_value(r->options, r->n_options, "reference"))
        return NULL;

    /* The tables of a family must be cut at the same keys. */
    int32_t column;
    if (distribution_family(table) || distribution_infer(&s->view, table, &column))
        return NULL;

    return kv_load_create(r->schema,
                          optimization_scale((uint64_t)settings->tablet_size_max * 1024, 1024));
}
