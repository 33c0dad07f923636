/* auto_reshard.c: periodically looks for tables that need more tablets and reshards them. */
#include "base/config/optimization.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/auto_move.h"
#include "server/maintenance/maintenance.h"
#include "server/maintenance/reshard_candidates.h"
#include "server/maintenance/reshard_statement.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/rows/index_hash.h"
#include "server/schema/rows/tablespace_sync.h"
#include "server/statement/statement.h"
#include "storage/kv_reshard.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum {
    CHECK_MS = 2000,
    /* The interval between checks doubles after each check in which something failed, up to this
     * limit. */
    CHECK_MS_MAX = 3600000,
    REST_MS = 600000,
    RESTING_MAX = 64,
    TICK_TABLE = 20,
};
#define MS UINT64_C(1000000)

/* The cooldown of a table that has just been resharded. Freshly copied rows are still in memory,
 * where they take many times their size on disk. The table is therefore left alone for a while,
 * unless its row count doubles or the number of groups changes. */
struct rest {
    uint32_t oid, n_groups;
    uint64_t rows;
    mono_ns until;
};

struct resharder {
    struct sql_node *node;
    bool has_failed; /* True if a reshard has failed during the current check. */
    uint32_t n_spread;
    uint32_t n_spread_before; /* The value of n_spread when the last check began. */
    uint64_t turn;            /* See reshard_candidates_list. */
    /* A ring buffer of the cooldowns of the most recently resharded tables. */
    struct rest rests[RESTING_MAX];
};

static struct rest begin_cooldown(const struct resharder *g, const struct cat_object *table)
{
    struct rest rest = {
        .oid = table->oid,
        .n_groups = store_tablespace_groups(g->node->store, table->relation->tablespace, NULL),
        .until = env_mono_ns(g->node->env) + REST_MS * MS};
    uint64_t bytes;
    kv_size_est(g->node->kv, table->relation->schema, &rest.rows, &bytes);
    return rest;
}

static bool is_in_cooldown(const struct resharder *g, const struct rest *now)
{
    for (const struct rest *r = g->rests; r < g->rests + RESTING_MAX; r++)
        if (r->oid == now->oid && r->n_groups == now->n_groups && now->rows < 2 * r->rows &&
            env_mono_ns(g->node->env) < r->until)
            return true;
    return false;
}

/* The ALTER TABLE statement that the check of one table asks for. */
struct step {
    const struct cat_object *table; /* The table to alter, or NULL if nothing is due. */
    uint16_t tablets;
    int32_t column;                /* If not 0, the table gets this distribution column. */
    const struct cat_object *with; /* If not NULL, the table joins the family of this table. */
    /* True if the checked table has grown or shrunk, so that its cooldown applies. */
    bool is_by_size;
};

/* Returns the step that reshards `root` if `table`, which may be the same, calls for it. */
static struct step choose_by_demand(struct sql_node *node, const struct cat_object *root,
                                    const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    enum heat heat = controller_table_load(node->placement_controller, r->schema->id);
    /* It is enough that the root proposes a merge, which all members must agree with. */
    if (root != table && heat == TABLE_LOAD_COLD)
        heat = TABLE_LOAD_NORMAL;
    uint16_t due = ddl_tablets_due(node, root->relation, r, heat);
    if (!due || (ddl_tablets_requested(root->relation) &&
                 !ddl_is_worth_moving(node, reshard_statement_weigh(node->kv, r))))
        return (struct step){0};
    return (struct step){.table = root,
                         .tablets = due,
                         .is_by_size =
                             due == ddl_tablets_due(node, root->relation, r, TABLE_LOAD_NORMAL)};
}

static struct step choose_for_member(struct sql_node *node, const struct catalog_view *view,
                                     const struct cat_object *table)
{
    const struct cat_object *root = distribution_root(view, table);
    const struct kv_schema *shared = root->relation->schema;
    if (!distribution_is_aligned(table->relation->schema, shared))
        return (struct step){.table = table, .tablets = shared->n_shards};
    struct step step = choose_by_demand(node, root, table);
    if (step.table)
        step.tablets = ddl_family_tablets_due(node, view, root, true);
    return step.tablets ? step : (struct step){0};
}

static bool may_infer(const struct sql_node *node)
{
    return store_level(node->store) >= KV_LEVEL_ROUND_TRIPS && node->defaults->s.tablet_size_max &&
           OPTIMIZATION(inferred_colocation);
}

/* When a table is to be spread and foreign keys tie it to others, the topmost of them is spread
 * first and becomes the root of a family. The others then join it (resharding.md, H4). */
static struct step choose_step(struct sql_node *node, const struct catalog_view *view,
                               const struct cat_object *table)
{
    if (distribution_family(table))
        return choose_for_member(node, view, table);
    struct step step = choose_by_demand(node, table, table);
    int32_t column = 0;
    const struct cat_object *top =
        may_infer(node) ? distribution_infer(view, table, &column) : NULL;
    if (top && distribution_family(top)) {
        uint16_t shared = distribution_root(view, top)->relation->schema->n_shards;
        if (shared > 1 || step.tablets > 1)
            return (struct step){.table = table, .tablets = shared, .column = column, .with = top};
    } else if (top && step.tablets > 1) {
        step.table = top;
        step.column = phys_primary(top->relation)->keys[0].attnum;
    }
    return step;
}

/* Runs the ALTER TABLE statement that reshards a table. An error of that statement is returned in
 * *failure, and does not make this function fail. */
static int run_reshard_statement(struct task *task, struct sql_node *node,
                                 const struct catalog_view *view, const struct step *step,
                                 struct err *failure, struct err *err)
{
    const struct cat_object *table = step->table;
    struct buf sql = {0};
    uint16_t ordered =
        distribution_root(view, table) == table ? ddl_tablets_requested(table->relation) : 0;
    reshard_statement_begin(&sql, view, table);
    if (step->column) {
        buf_put_text(&sql, " SET (");
        reshard_statement_put_distribution(&sql, view, cat_column_at(table->relation, step->column),
                                           step->with);
    } else if (ordered) {
        buf_printf(&sql, " SET (tablets = %u", ordered);
    } else {
        buf_put_text(&sql, " RESET (tablets");
    }
    buf_put_text(&sql, ")");
    int rc = internal_session_run_with_timeout(task, node, table->db_oid, buf_text(&sql), "0",
                                               failure, err);
    buf_done(&sql);
    return rc;
}

/* Sets *is_stale if a change of a family makes `catalog` useless for the remaining tables. */
static int reshard_if_due(struct task *task, struct resharder *g, struct catalog *catalog,
                          const struct cat_object *table, bool *is_stale, struct err *err)
{
    struct sql_node *node = g->node;
    struct catalog_view view = {.catalog = catalog, .db_oid = table->db_oid};
    const struct cat_object *db = catalog_find(catalog, table->db_oid),
                            *schema = catalog_find(catalog, table->namespace_oid);
    if (!db || !schema || temp_is_schema_name(schema->name))
        return 0;
    struct step step = choose_step(node, &view, table);
    if (!step.table && node->defaults->s.tablet_size_max &&
        index_hash_is_due(node, table->relation))
        step = (struct step){table, table->relation->schema->n_shards, .is_by_size = true};
    if (!step.table)
        return 0;
    uint64_t bytes = reshard_statement_weigh(node->kv, step.table->relation);
    struct rest rest = begin_cooldown(g, table);
    struct err failure;
    if ((step.is_by_size && is_in_cooldown(g, &rest)) || !reshard_statement_may_run(node))
        return 0;
    if (!reshard_statement_check_room(node, bytes, &failure) &&
        run_reshard_statement(task, node, &view, &step, &failure, err))
        return err->code;
    g->has_failed |= failure.code != 0;
    if (failure.code) {
        log_event(node->log, LOG_WARN, "table_not_spread", LOG_TEXT("database", db->name),
                  LOG_TEXT("table", step.table->name), LOG_ERR(&failure));
        return 0;
    }
    g->rests[g->n_spread++ % RESTING_MAX] = rest;
    *is_stale = !step.with && (step.column || (distribution_family(step.table) &&
                                               distribution_root(&view, step.table) == step.table));
    log_event(node->log, LOG_INFO, "table_spread", LOG_TEXT("database", db->name),
              LOG_TEXT("table", step.table->name), LOG_U64("bytes", bytes),
              LOG_U64("tablets", step.tablets));
    return 0;
}

static int check_tables(struct task *task, struct resharder *g, struct err *err)
{
    struct catalog *catalog = node_catalog_get(g->node->catalog, NULL);
    struct buf oids = {0};
    int rc = 0;
    /* Small tables may have to follow one that was just resharded. */
    reshard_candidates_list(task, g->node, catalog, g->n_spread != g->n_spread_before, &g->turn,
                            &oids);
    g->n_spread_before = g->n_spread;
    for (size_t i = 0; !rc && i < oids.len / sizeof(uint32_t); i++) {
        const struct cat_object *obj = catalog_find(catalog, ((const uint32_t *)oids.data)[i]);
        bool is_stale = false;
        task_tick(task, TICK_TABLE);
        if (obj && ddl_may_reshard(obj))
            rc = reshard_if_due(task, g, catalog, obj, &is_stale, err);
        if (is_stale) {
            catalog_unref(catalog);
            catalog = node_catalog_get(g->node->catalog, NULL);
        }
    }
    buf_done(&oids);
    catalog_unref(catalog);
    return rc;
}

void auto_reshard_run(struct task *task, void *arg)
{
    struct resharder g = {.node = arg};
    struct auto_move mover = {.node = arg};
    struct err err;
    struct task *watcher =
        task_spawn_joinable(task_core(task), TASK_TXN, "tablespaces", tablespace_sync_run, arg);
    for (uint64_t ms = CHECK_MS; !task_sleep(task, ms * MS, &err);) {
        g.has_failed = false;
        if (reshard_statement_may_run(g.node) &&
            (check_tables(task, &g, &err) || auto_move_check(task, &mover, &err)))
            break;
        ms = !g.has_failed ? CHECK_MS : 2 * ms < CHECK_MS_MAX ? 2 * ms : CHECK_MS_MAX;
    }
    task_shut_down(task, watcher);
    auto_move_done(&mover);
}
