/* unsplit_tables.c: finds the tables with oversized tablets, and writes them as JSON. */
#include "server/maintenance/unsplit_tables.h"

#include "base/json_writer.h"
#include "base/runtime/periodic.h"
#include "planner/catalog/distribution.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/reshard_candidates.h"
#include "server/maintenance/reshard_runner.h"
#include "server/maintenance/reshard_statement.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session_standby.h"
#include "storage/kv_skew.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

enum {
    LISTED_MAX = 200,
    /* The limit is for the average, so a single tablet is reported only at this multiple. */
    SKEW_FACTOR = 2,
    TICK_TABLE = 20,
};
#define REFRESH_NS UINT64_C(2000000000)

/* Returns the state of the table's statement in words, or NULL if it has none. */
static const char *describe_statement(const struct reshard_runner *runner,
                                      const struct cat_object *table, struct arena *arena)
{
    switch (reshard_runner_state(runner, table->oid)) {
    case RESHARD_WORKING:
        return arena_printf(arena, "table \"%s\" is being copied; see cairnctl job ls",
                            table->name);
    case RESHARD_DETACHED:
        return arena_printf(arena, "the copy waits for the transactions that use table \"%s\"",
                            table->name);
    case RESHARD_FAILED:
        return reshard_runner_failure(runner, table->oid);
    default:
        return NULL;
    }
}

/* Returns why a table has not been split, although its tablets are too large on average. */
static const char *find_reason(const struct reshard_runner *runner, const struct catalog_view *view,
                               const struct cat_object *table, struct arena *arena)
{
    const struct cat_object *root = distribution_root(view, table);
    const struct kv_schema *schema = table->relation->schema;
    if (table->namespace_oid == OID_PG_CATALOG)
        return "system tables are not split";
    if (ddl_tablets_requested(root->relation) == schema->n_shards)
        return arena_printf(arena, "table \"%s\" has the option \"tablets\"", root->name);
    if (schema->n_shards + ddl_count_groups(schema) > DDL_TABLETS_MAX)
        return "the table has the highest possible number of tablets";

    /* The root of its family, or of the family that it will join, is resharded first. */
    int32_t column;
    const struct cat_object *first =
        distribution_family(table) ? root : distribution_infer(view, table, &column);
    const char *reason = describe_statement(runner, table, arena);
    if (!reason && first)
        reason = describe_statement(runner, first, arena);
    if (reason)
        return reason;

    if (!reshard_statement_may_run(runner->node))
        return "resharding waits until all nodes are up and have disk space, and no replica is "
               "moving";
    return "the table waits for its turn, or was resharded in the last ten minutes";
}

static bool has_oversized_tablet(const struct sql_node *node, const struct kv_schema *schema)
{
    uint64_t rows, bytes;
    kv_size_est(node->kv, schema, &rows, &bytes);
    uint64_t largest_bytes = rows ? bytes / rows * kv_largest_tablet_est(node->kv, schema) : 0;
    return largest_bytes > SKEW_FACTOR * ddl_tablet_bytes_max(node);
}

/* Appends the table to the JSON array `out`, and returns true, if it should be split. */
static bool put_table(const struct reshard_runner *runner, struct catalog *catalog,
                      const struct cat_object *table, struct buf *out)
{
    const struct cat_object *database = catalog_find(catalog, table->db_oid);
    const struct kv_schema *schema = table->relation->schema;
    uint64_t rows, bytes;
    kv_size_est(runner->node->kv, schema, &rows, &bytes);
    bool has_outgrown = bytes > schema->n_shards * ddl_tablet_bytes_max(runner->node);
    if (!database || !(has_outgrown || has_oversized_tablet(runner->node, schema)))
        return false;

    struct arena arena;
    arena_init(&arena, NULL);
    const struct catalog_view view = {.catalog = catalog, .db_oid = table->db_oid};
    const char *name =
        arena_printf(&arena, "%s.%s.%s", database->name,
                     catalog_view_namespace_name(&view, table->namespace_oid), table->name);
    const char *reason =
        has_outgrown ? find_reason(runner, &view, table, &arena)
                     : "too many rows have the same value in the column that chooses their tablet";

    json_printf(out, "%s{\"name\":\"%s\",\"bytes\":%llu,\"tablet_count\":%u,\"reason\":\"%s\"}",
                out->len ? "," : "[", name, (unsigned long long)bytes, schema->n_shards, reason);
    arena_done(&arena);
    return true;
}

/* Leaves `out` empty if there is no such table. */
static void put_tables(struct task *task, const struct reshard_runner *runner, struct buf *out)
{
    struct catalog *catalog = node_catalog_get(runner->node->catalog, NULL);
    struct buf oids = {0};
    reshard_candidates_list_urgent(task, runner->node, catalog, &oids);

    uint32_t count = 0;
    for (size_t i = 0; i < oids.len / sizeof(uint32_t) && count < LISTED_MAX; i++) {
        const struct cat_object *table = catalog_find(catalog, ((const uint32_t *)oids.data)[i]);
        count += put_table(runner, catalog, table, out);
        task_tick(task, TICK_TABLE);
    }
    if (count)
        buf_put_text(out, "]");

    buf_done(&oids);
    catalog_unref(catalog);
}

/* A small cluster has nowhere to put more tablets, and a standby follows its primary. */
static bool is_responsible(const struct sql_node *node)
{
    return store_leads_roster(node->store) && ddl_tablet_bytes_max(node) &&
           node_set_count(store_nodes_counted(node->store)) >= PLACE_REPLICAS &&
           !sql_node_is_in_recovery(node);
}

void unsplit_tables_run(struct task *task, void *arg)
{
    const struct reshard_runner *runner = arg;
    struct buf *published =
        balancer_unsplit_tables(controller_balancer(runner->node->placement_controller));
    struct err canceled;
    while (!periodic_sleep(task, REFRESH_NS, &canceled)) {
        /* Building the list yields, and a reader must not see a part of it. */
        struct buf list = {0};
        if (is_responsible(runner->node))
            put_tables(task, runner, &list);
        buf_done(published);
        *published = list;
    }
}
