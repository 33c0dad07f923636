/* temp_sweep.c: the background fiber that drops leftover temporary schemas. */
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"
#include "storage/tablet/store.h"

#define LOOK_NS UINT64_C(1000000000)
#define SILENT_NS (10 * LOOK_NS)

enum { DROPS_MAX = 64 }; /* The most schemas that one statement drops. */

struct sweep {
    struct sql_node *node;
    mono_ns last_alive[NODE_SET_MAX + 1]; /* The last time at which each node was seen alive. */
    /* The nodes that have left or are unreachable, and whose temporary schemas this node must drop.
     */
    struct node_set gone;
    bool failed;
};

static struct node_set find_gone(struct sweep *w)
{
    struct store *store = w->node->store;
    mono_ns now = env_mono_ns(w->node->env);
    struct node_set gone = NODE_SET_EMPTY;
    node_id first = 0;
    for (node_id id = 1; id <= NODE_SET_MAX; id++) {
        bool member = node_set_has(store_nodes(store), id), alive = store_node_alive(store, id);
        if (member && alive && !first)
            first = id;
        if (alive || !w->last_alive[id] || !store_has_quorum(store))
            w->last_alive[id] = now;
        if (!member || now - w->last_alive[id] > SILENT_NS)
            node_set_add(&gone, id);
    }
    return first == store_node_id(store) ? gone : NODE_SET_EMPTY;
}

static bool is_left_behind(const struct sweep *w, const struct cat_object *schema)
{
    if (!temp_is_schema_name(schema->name))
        return false;
    node_id owner = temp_schema_node(schema->name);
    return owner == store_node_id(w->node->store) || node_set_has(w->gone, owner);
}

/* Drops the listed temporary schemas. The DROP has a short lock timeout, so that it does not hold
 * up sessions that use a table that a temporary view reads. After a timeout, a later pass tries
 * again. */
static int drop_schemas(struct task *task, struct sweep *w, uint32_t db_oid, struct buf *names,
                        struct err *err)
{
    struct buf sql = {0};
    struct err failure;
    buf_printf(&sql, "SET lock_timeout = '1s'; DROP SCHEMA IF EXISTS %s CASCADE", buf_text(names));
    int rc = internal_session_run(task, w->node, db_oid, buf_text(&sql), &failure, err);
    if (!rc && failure.code) {
        w->failed = true;
        log_event(w->node->log, LOG_INFO, "temporary_objects_left",
                  LOG_TEXT("schemas", buf_text(names)), LOG_ERR(&failure));
    }
    buf_done(&sql);
    buf_reset(names);
    return rc;
}

static int sweep(struct task *task, struct sweep *w, uint64_t *number, struct err *err)
{
    struct catalog *catalog = node_catalog_get(w->node->catalog, number);
    const struct cat_object *schema;
    struct buf names = {0};
    /* After a failure, drop the schemas one at a time, because a single one may be the cause. */
    uint32_t db_oid = 0, n = 0, most = w->failed ? 1 : DROPS_MAX;
    int rc = 0;
    w->failed = false;
    for (uint64_t at = 0; !rc && (schema = catalog_next_by_trait(catalog, TRAIT_PG_SCHEMA, &at));) {
        task_tick(task, 10);
        if (!is_left_behind(w, schema))
            continue;
        if (n && (n == most || schema->db_oid != db_oid)) {
            rc = drop_schemas(task, w, db_oid, &names, err);
            n = 0;
        }
        db_oid = schema->db_oid;
        buf_put_text(&names, n++ ? ", " : "");
        system_def_name(&names, schema->name);
    }
    if (!rc && n)
        rc = drop_schemas(task, w, db_oid, &names, err);
    buf_done(&names);
    catalog_unref(catalog);
    return rc;
}

static void keep_sweeping(struct task *task, void *arg)
{
    struct sweep w = {.node = arg};
    struct err err;
    uint64_t swept = 0;
    while (task_park(task, env_mono_ns(task->env) + LOOK_NS) != PARK_CANCELED) {
        struct node_set gone = find_gone(&w);
        bool news = w.failed || !node_set_equal(gone, w.gone) ||
                    swept != node_catalog_number(w.node->catalog);
        w.gone = gone;
        if (news && !sql_node_is_in_recovery(w.node) && sweep(task, &w, &swept, &err))
            return;
    }
}

void temp_sweep_start(struct sql_node *node)
{
    node->sweeper = task_spawn_joinable(node->runtime->cores[0], TASK_BACKGROUND, "temp_sweep",
                                        keep_sweeping, node);
}

void temp_sweep_stop(struct task *task, struct sql_node *node)
{
    struct task *sweeper = node->sweeper;
    node->sweeper = NULL;
    task_shut_down(task, sweeper);
}
