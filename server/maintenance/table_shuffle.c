/* table_shuffle.c: chooses the tables whose tablets are shuffled. */
#include "server/maintenance/table_shuffle.h"

#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "storage/kv_reshard.h"
#include "storage/tablet/store.h"

/* The longest pause of a node is this, times the number of nodes. */
#define PAUSE_NS UINT64_C(40000000)

bool table_shuffle_try(struct task *task, struct sql_node *node, const struct cat_relation *table,
                       struct prng *prng, enum range_shuffle_step step)
{
    const struct kv_schema **schemas =
        (const struct kv_schema **)mem_zalloc(table->n_indexes + 1, sizeof(struct kv_schema *));
    struct range_shuffle shuffle = {node->kv, node->store, prng, schemas, 1};
    schemas[0] = table->schema;
    for (uint32_t i = 0; i < table->n_indexes; i++)
        if (!table->indexes[i].primary && table->indexes[i].schema)
            schemas[shuffle.schema_count++] = table->indexes[i].schema;

    bool is_done = range_shuffle_try(task, &shuffle, step);
    free((void *)schemas);
    return is_done;
}

/* Half of the choices prefer the newest tables, because a test is most likely to be using them. */
static const struct cat_object *choose_table(struct task *task, struct catalog *catalog,
                                             struct prng *prng)
{
    bool prefers_newest = prng_chance(prng, 0.5);
    const struct cat_object *chosen = NULL;
    const struct cat_object *table;
    for (uint64_t at = 0, count = 0; (table = catalog_next_of(catalog, CLASS_RELATION, &at));
         task_tick(task, 1)) {
        const struct cat_relation *r = table->relation;
        if (r->system || !r->schema || r->schema->groups[0] < KV_GROUP_FIRST)
            continue;
        count++;
        if (!prng_below(prng, prefers_newest && count > 2 ? 2 : count))
            chosen = table;
    }
    return chosen;
}

void table_shuffle_run(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    while (OPTIMIZATION(shuffle_ranges)) {
        struct prng prng;
        struct err canceled;
        env_random(task->env, &prng, sizeof prng);
        if (task_sleep(task, prng_below(&prng, PAUSE_NS * node_set_count(store_nodes(node->store))),
                       &canceled))
            return;

        struct catalog *catalog = node_catalog_get(node->catalog, NULL);
        const struct cat_object *table = choose_table(task, catalog, &prng);
        if (table)
            (void)table_shuffle_try(
                task, node, table->relation, &prng,
                (enum range_shuffle_step)prng_below(&prng, RANGE_SHUFFLE_STEPS));
        catalog_unref(catalog);
    }
}
