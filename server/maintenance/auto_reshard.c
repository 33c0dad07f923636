/* auto_reshard.c: periodically looks for tables that need other shards, and copies them. */
#include "base/config/optimization.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/auto_move.h"
#include "server/maintenance/auto_split.h"
#include "server/maintenance/maintenance.h"
#include "server/maintenance/reshard_candidates.h"
#include "server/maintenance/reshard_runner.h"
#include "server/maintenance/reshard_statement.h"
#include "server/maintenance/table_shuffle.h"
#include "server/maintenance/unsplit_tables.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/rows/tablespace_sync.h"
#include "storage/kv_reshard.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"

enum {
    CHECK_MS = 2000,
    TICK_TABLE = 20,
};
#define MS UINT64_C(1000000)

struct resharder {
    struct sql_node *node;
    struct reshard_runner runner;
    uint32_t checked_success_count; /* The runner's success_count when the last check began. */
    uint64_t turn;                  /* See reshard_candidates_list. */
};

/* The ALTER TABLE statement that the check of one table asks for. */
struct step {
    const struct cat_object *table; /* The table to alter, or NULL if nothing is due. */
    uint16_t tablets;
    int32_t column;                /* If not 0, the table gets this distribution column. */
    const struct cat_object *with; /* If not NULL, the table joins the family of this table. */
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
    return (struct step){.table = due ? root : NULL, .tablets = due};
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
    return node->defaults->s.tablet_size_max && OPTIMIZATION(inferred_colocation);
}

/* When a table is to be spread and foreign keys tie it to others, the topmost of them is spread
 * first and becomes the root of a family. The others then join it (resharding.md, H4). */
static struct step choose_step(struct sql_node *node, const struct catalog_view *view,
                               const struct cat_object *table)
{
    /* If stripes followed the load, a daily peak would copy a large table twice a day. */
    if (ddl_keeps_stripes(node, table))
        return (struct step){0};
    if (distribution_family(table))
        return choose_for_member(node, view, table);
    struct step step = choose_by_demand(node, table, table);
    int32_t column = 0;
    const struct cat_object *top = may_infer(node) && !ddl_has_ranges(node, table->relation)
                                       ? distribution_infer(view, table, &column)
                                       : NULL;
    if (top && ddl_has_ranges(node, top->relation))
        return step;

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

/* Passes the step's ALTER TABLE statement to the runner. Fails only if the task is canceled. */
static int run_reshard_statement(struct task *task, struct resharder *g,
                                 const struct catalog_view *view, const struct step *step,
                                 struct err *err)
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

    struct reshard_request request = {.database = catalog_find(view->catalog, table->db_oid),
                                      .table = table,
                                      .sql = buf_text(&sql),
                                      .bytes =
                                          reshard_statement_weigh(g->node->kv, table->relation),
                                      .tablets = step->tablets};
    int rc = reshard_runner_run(task, &g->runner, &request, err);
    buf_done(&sql);
    return rc;
}

static int reshard_if_due(struct task *task, struct resharder *g, struct catalog *catalog,
                          const struct cat_object *table, struct err *err)
{
    struct sql_node *node = g->node;
    struct catalog_view view = {.catalog = catalog, .db_oid = table->db_oid};
    const struct cat_object *db = catalog_find(catalog, table->db_oid),
                            *schema = catalog_find(catalog, table->namespace_oid);
    if (!db || !schema || temp_is_schema_name(schema->name))
        return 0;
    struct step step = choose_step(node, &view, table);
    if (!step.table || !reshard_runner_is_ready(&g->runner, step.table->oid) ||
        !reshard_statement_may_run(node))
        return 0;
    return run_reshard_statement(task, g, &view, &step, err);
}

static int check_tables(struct task *task, struct resharder *g, struct err *err)
{
    struct catalog *catalog = node_catalog_get(g->node->catalog, NULL);
    struct buf oids = {0};
    int rc = 0;
    /* Small tables may have to follow one that was just resharded. */
    bool wants_all = g->checked_success_count != g->runner.success_count;
    g->checked_success_count = g->runner.success_count;
    reshard_candidates_list(task, g->node, catalog, wants_all, &g->turn, &oids);

    for (size_t i = 0; !rc && i < oids.len / sizeof(uint32_t); i++) {
        /* An earlier statement may have changed this table or its family. */
        task_tick(task, TICK_TABLE);
        catalog_unref(catalog);
        catalog = node_catalog_get(g->node->catalog, NULL);

        const struct cat_object *obj = catalog_find(catalog, ((const uint32_t *)oids.data)[i]);
        if (obj && ddl_may_reshard(obj))
            rc = reshard_if_due(task, g, catalog, obj, err);
    }
    buf_done(&oids);
    catalog_unref(catalog);
    return rc;
}

void auto_reshard_run(struct task *task, void *arg)
{
    struct resharder g = {.node = arg};
    struct err err;
    reshard_runner_init(&g.runner, task, g.node);
    struct task *watcher =
        task_spawn_joinable(task_core(task), TASK_TXN, "tablespaces", tablespace_sync_run, arg);
    struct auto_split *splitter = auto_split_create(g.node);
    struct auto_move mover = {.node = arg, .runner = &g.runner, .notes = splitter->regroup.notes};
    struct task *splitting =
        task_spawn_joinable(task_core(task), TASK_TXN, "split_tablets", auto_split_run, splitter);
    struct unsplit_sources sources = {&g.runner, splitter};
    struct task *reporter = task_spawn_joinable(task_core(task), TASK_TXN, "unsplit_tables",
                                                unsplit_tables_run, &sources);
    struct task *shuffler =
        task_spawn_joinable(task_core(task), TASK_TXN, "table_shuffle", table_shuffle_run, arg);

    while (!task_sleep(task, CHECK_MS * MS, &err)) {
        reshard_runner_prune(&g.runner);
        if (reshard_statement_may_run(g.node) &&
            (check_tables(task, &g, &err) || auto_move_check(task, &mover, &err)))
            break;
    }

    task_shut_down(task, shuffler);
    task_shut_down(task, reporter);
    task_shut_down(task, splitting);
    auto_split_destroy(splitter);
    task_shut_down(task, watcher);
    reshard_runner_done(task, &g.runner);
    auto_move_done(&mover);
}
