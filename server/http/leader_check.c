/* leader_check.c: the route /leader, which tells a load balancer whether this node leads the data
 * of a database. It uses only what the node has in memory, and sends no request. */
#include <string.h>

#include "server/catalog/node_catalog.h"
#include "server/http/http_int.h"
#include "storage/kv_range.h"
#include "storage/tablet/store.h"

/* Returns the OID of the database with this name, or 0 if there is none. */
static uint32_t find_database(struct catalog *catalog, const char *name)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_DATABASE, &at));)
        if (strcmp(obj->name, name) == 0)
            return obj->oid;
    return 0;
}

static void count_shard(const struct sql_node *node, const struct kv_schema *schema, uint16_t shard,
                        uint64_t tablets[NODE_SET_MAX + 1])
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_ranges ranges = kv_range_list(node->kv, schema, shard, &arena);
    for (uint32_t i = 0; i < ranges.count; i++) {
        struct store_route route;
        if (store_route(node->store, ranges.items[i].group, &route))
            tablets[route.leader_node <= NODE_SET_MAX ? route.leader_node : 0]++;
    }
    arena_done(&arena);
}

/* Adds each tablet of the database's tables to tablets[n], where n is the node that leads the
 * tablet, or 0 if that is unknown. */
static void count_tablets(struct task *task, struct catalog *catalog, const struct sql_node *node,
                          uint32_t database, uint64_t tablets[NODE_SET_MAX + 1])
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_RELATION, &at));) {
        const struct kv_schema *schema = obj->relation ? obj->relation->schema : NULL;
        uint32_t n_shards =
            obj->db_oid == database && schema && schema->groups ? schema->n_shards : 0;
        for (uint32_t shard = 0; shard < n_shards; shard++)
            count_shard(node, schema, (uint16_t)shard, tablets);
        task_tick(task, 1 + n_shards);
    }
}

/* Returns whether the database exists and no other node leads more of its tablets than this one.
 * Ties pass, so that several nodes receive the clients of a database that is spread evenly. */
static bool leads_database(struct task *task, struct sql_node *node, const char *name)
{
    uint64_t number, tablets[NODE_SET_MAX + 1] = {0};
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    uint32_t database = catalog ? find_database(catalog, name) : 0;
    if (database)
        count_tablets(task, catalog, node, database, tablets);
    catalog_unref(catalog);
    uint64_t own = tablets[store_node_id(node->store)];
    for (uint32_t other = 1; other <= NODE_SET_MAX; other++)
        if (tablets[other] > own)
            return false;
    return database != 0;
}

void leader_check(struct task *task, const struct http_request *r, struct http_answer *a)
{
    char name[HTTP_NAME_BYTES];
    if (!http_decode_name(r->head.query, name))
        http_refuse(a, 400, "the query string must be a database name");
    else if (http_is_ready(task, r->node) && leads_database(task, r->node, name))
        buf_put_text(&a->body, "leader\n");
    else
        http_refuse(a, 503, "not leader");
}
