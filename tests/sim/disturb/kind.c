/* kind.c: the kinds of disturbance. A new kind is one more row of the table at the end. */
#include "base/config/optimization.h"
#include "parser/ast_print.h"
#include "server/maintenance/table_shuffle.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "tests/sim/disturb/disturb.h"

enum { LOCKED_ROWS_MAX = 50, RESTART_MS = 1500 };

static bool has_table(const struct pass *pass, const struct site *site)
{
    return site->table != NULL;
}

static bool may_restart(const struct pass *pass, const struct site *site)
{
    return site->may_restart;
}

/* Lets the request continue, and returns when it is in flight, is waiting or has just ended. */
static void release_request(struct task *task, struct pass *pass)
{
    pass->is_holding = false;
    pass_sleep(task, prng_below(&pass->prng, 16 * SIM_MS) >> prng_below(&pass->prng, 5));
}

/* ---- conflicts ---- */

static void lock_rows(struct task *task, struct pass *pass, const struct site *site)
{
    sql_run(task, &pass->rival.sql, "BEGIN; SELECT FROM ONLY %s LIMIT %d FOR UPDATE SKIP LOCKED",
            site->table_name, LOCKED_ROWS_MAX);
}

static const char *find_assignable_column(struct pass *pass, const struct cat_relation *table)
{
    for (uint32_t i = table->n_columns; i--;) {
        const struct cat_column *column = &table->columns[i];
        if (!column->dropped && !column->generated_expr && column->identity != 'a')
            return ast_print_name(&pass->script->arena, column->name);
    }
    return NULL;
}

/* Commits new versions of rows with the same values. The rival fires no triggers or rules. */
static void update_rows(struct task *task, struct pass *pass, const struct site *site)
{
    const char *column = find_assignable_column(pass, site->table->relation);
    pass->has_write_conflict = site->keeps_snapshot && pass->is_alone;

    /* With a fixed snapshot, the conflict is hidden only if the whole transaction can run again. */
    if (column && (pass->is_alone || !site->keeps_snapshot))
        sql_run(task, &pass->rival.sql,
                "BEGIN; UPDATE ONLY %s SET %s = %s WHERE ctid = ANY (ARRAY("
                "SELECT ctid FROM ONLY %s LIMIT %d FOR UPDATE SKIP LOCKED))",
                site->table_name, column, column, site->table_name, LOCKED_ROWS_MAX);
    else
        lock_rows(task, pass, site);

    release_request(task, pass);
    sql_run(task, &pass->rival.sql, "COMMIT");
}

/* ---- connections and leaders ---- */

/* Releases the request. In half of the cases, it may then have to wait for a row at its leader. */
static void begin_fault(struct task *task, struct pass *pass, const struct site *site)
{
    if (site->table && prng_chance(&pass->prng, 0.5))
        lock_rows(task, pass, site);
    release_request(task, pass);
}

static void end_fault(struct task *task, struct pass *pass)
{
    pass_sleep(task, 10 * SIM_MS);
    if (pass->rival.sql.status != 'I')
        sql_run(task, &pass->rival.sql, "ROLLBACK");
}

static void reset_connections(struct task *task, struct pass *pass, const struct site *site)
{
    begin_fault(task, pass, site);
    for (uint32_t other = 0; other < pass->world->n; other++)
        if (other != site->gateway_machine)
            sim_net_reset(pass->world->sim, site->gateway_machine, other);
    end_fault(task, pass);
}

static bool has_leader(const struct pass *pass, const struct site *site)
{
    return leaders_find(pass->world, site->group) != NULL;
}

static void transfer_leader(struct task *task, struct pass *pass, const struct site *site)
{
    struct world *w = pass->world;
    const struct machine *from = leaders_find(w, site->group);
    uint64_t to = ((from ? from->i : 0) + 1 + prng_below(&pass->prng, w->n - 1)) % w->n;

    if (prng_chance(&pass->prng, 0.5))
        begin_fault(task, pass, site);
    leaders_move(w, site->group, &w->machines[to], true);
    for (int ms = 0; ms < 200 && leaders_find(w, site->group) != &w->machines[to]; ms++)
        pass_sleep(task, SIM_MS);
    end_fault(task, pass);
}

static bool is_led_by_spare(const struct pass *pass, const struct site *site)
{
    return leaders_find(pass->world, site->group) == &pass->world->machines[SPARE_MACHINE];
}

static void crash_leader(struct task *task, struct pass *pass, const struct site *site)
{
    begin_fault(task, pass, site);
    world_crash(pass->world, SPARE_MACHINE, prng_below(&pass->prng, RESTART_MS * SIM_MS));
    end_fault(task, pass);
    while (!pass->world->machines[SPARE_MACHINE].ready)
        pass_sleep(task, 10 * SIM_MS);
}

/* ---- moves and DDL ---- */

static void move_table(struct task *task, struct pass *pass, const struct site *site)
{
    const struct kv_schema *schema = site->table->relation->schema;
    if (schema->n_shards > 1) {
        sql_run(task, &pass->rival.sql, "ALTER TABLE %s SET (tablets = %d)", site->table_name,
                schema->n_shards == 3 ? 2 : 3);
        return;
    }

    /* Only the node's own sessions may choose a group. No lock_timeout ends their copies. */
    sql_run(task, &pass->rival.sql, "SET statement_timeout = '3s'");
    uint32_t next = (schema->groups[0] - PLACE_DATA_GROUP_FIRST + 1) % PLACE_DATA_GROUPS_DEFAULT;
    pass->rival.server->is_background = true;
    sql_run(task, &pass->rival.sql, "ALTER TABLE %s SET (tablet_groups = '%u')", site->table_name,
            PLACE_DATA_GROUP_FIRST + next);
    pass->rival.server->is_background = false;
    sql_run(task, &pass->rival.sql, "RESET statement_timeout");
}

static void lock_table(struct task *task, struct pass *pass, const struct site *site)
{
    sql_run(task, &pass->rival.sql, "BEGIN; LOCK TABLE ONLY %s", site->table_name);
    release_request(task, pass);
    sql_run(task, &pass->rival.sql, "COMMIT");
}

static void alter_table(struct task *task, struct pass *pass, const struct site *site)
{
    sql_run(task, &pass->rival.sql,
            "ALTER TABLE %s ADD CONSTRAINT disturb CHECK (true) NOT VALID;"
            "ALTER TABLE %s DROP CONSTRAINT disturb",
            site->table_name, site->table_name);
}

static void build_index(struct task *task, struct pass *pass, const struct site *site)
{
    struct sql_client *sql = &pass->rival.sql;
    struct catalog_view view = observe_catalog(pass->rival.server);
    const char *schema = catalog_view_namespace_name(&view, site->table->namespace_oid);

    sql_run(task, sql, "SET lock_timeout = 0");
    sql_run(task, sql, "CREATE INDEX CONCURRENTLY disturb ON %s ((1))", site->table_name);
    release_request(task, pass);
    sql_run(task, sql, "DROP INDEX CONCURRENTLY IF EXISTS %s.disturb",
            ast_print_name(&pass->script->arena, schema));
    sql_run(task, sql, "SET lock_timeout = %d", RIVAL_PATIENCE_MS);
    catalog_unref(view.catalog);
}

/* ---- key ranges ---- */

struct range_change {
    struct core_msg msg;
    struct sql_node *node;
    const struct cat_relation *table;
    struct prng prng;
    enum range_shuffle_step last_step;
    bool is_done;
};

static void run_range_change(struct task *task, void *arg)
{
    struct range_change *change = arg;
    (void)table_shuffle_try(task, change->node, change->table, &change->prng,
                            RANGE_SHUFFLE_SPLIT_OFF);
    (void)table_shuffle_try(task, change->node, change->table, &change->prng, change->last_step);
    change->is_done = true;
}

static void spawn_range_change(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "ranges", run_range_change,
               container_of(msg, struct range_change, msg));
}

/* Moves a part of a tablet, and takes one more step. The gateway's directory becomes outdated,
 * because another node asks for both. */
static void change_ranges(struct task *task, struct pass *pass, const struct site *site,
                          enum range_shuffle_step last_step)
{
    struct node *node = pass->world->machines[SPARE_MACHINE].node;
    struct range_change change = {
        .node = &node->sql, .table = site->table->relation, .last_step = last_step};
    prng_init(&change.prng, prng_next(&pass->prng));
    core_post(node->runtime->cores[0], &change.msg, spawn_range_change);
    while (!change.is_done)
        pass_sleep(task, SIM_MS);
}

static void split_tablet(struct task *task, struct pass *pass, const struct site *site)
{
    change_ranges(task, pass, site, RANGE_SHUFFLE_MOVE);
}

static void join_tablets(struct task *task, struct pass *pass, const struct site *site)
{
    change_ranges(task, pass, site, RANGE_SHUFFLE_MERGE);
}

/* ---- plans and spills ---- */

static void analyze_table(struct task *task, struct pass *pass, const struct site *site)
{
    sql_run(task, &pass->rival.sql, "ANALYZE %s", site->table_name);
}

static bool has_query(const struct step *step)
{
    return step->expected.point_counts[POINT_SCAN] && !step->has_ddl && !step->expected.has_writes;
}

static void force_new_plans(struct pass *pass)
{
    optimization_values[OPTIMIZATION_ID_plan_budget_retry] = 1;
}

static void keep_plans(struct pass *pass)
{
    optimization_values[OPTIMIZATION_ID_plan_budget_retry] = 0;
}

static void limit_memory(struct pass *pass, int64_t operator_bytes, uint64_t transaction_bytes)
{
    optimization_values[OPTIMIZATION_ID_operator_memory_bytes] = operator_bytes;
    for (uint32_t i = 0; i < pass->world->n; i++)
        if (pass->world->machines[i].ready)
            intercept_set_spill_bytes(pass->world->machines[i].node->sql.kv, transaction_bytes);
}

static void force_spills(struct pass *pass)
{
    limit_memory(pass, 0, 100);
}

static void end_spills(struct pass *pass)
{
    limit_memory(pass, OPTIMIZATION_NEVER, (uint64_t)OPTIMIZATION(transaction_spill_bytes));
}

/* Expensive kinds have lower weights. A disturbance at POINT_SCAN is a read restart. */
const struct kind kinds[] = {
    {"restart", 30, POINT_SCAN, .suits_site = may_restart},
    {"conflict", 16, .suits_site = has_table, .act = update_rows},
    {"reset", 10, .act = reset_connections},
    {"leader", 10, .suits_site = has_leader, .act = transfer_leader},
    {"crash", 1, .suits_site = is_led_by_spare, .act = crash_leader},
    {"move", 4, .suits_site = has_table, .act = move_table},
    {"plan", 12, .suits_step = has_query, .begin = force_new_plans, .end = keep_plans},
    {"analyze", 3, .suits_site = has_table, .act = analyze_table},
    {"spill", 12, .inject = force_spills, .end = end_spills},
    {"lock", 6, .suits_site = has_table, .act = lock_table},
    {"alter", 5, .suits_site = has_table, .act = alter_table},
    {"index", 5, .suits_site = has_table, .act = build_index},
    {"split", 8, .suits_site = has_table, .act = split_tablet},
    {"join", 4, .suits_site = has_table, .act = join_tablets},
};
const uint32_t kind_count = sizeof kinds / sizeof *kinds;
