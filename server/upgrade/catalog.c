/* catalog.c: takes the steps that migrate the catalog, in order.
 *
 * Each step finds its work in the objects themselves, and commits it in ordinary transactions. A
 * step can therefore be interrupted or repeated on any node, and it covers what a restore adds.
 */
#include <inttypes.h>

#include "base/hashmap.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/older_results.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance_ddl.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/privilege/role_upgrade.h"
#include "server/schema/table/reshard_job.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"
#include "server/upgrade/repair/login_syntax.h"
#include "server/upgrade/results.h"
#include "server/upgrade/upgrade.h"

#define SECOND UINT64_C(1000000000)

enum {
    START_POLLS_MAX = 1000,
    START_POLL_NS = 10 * 1000 * 1000,
    PAUSE_DOUBLINGS_MAX = 12, /* The longest pause is about an hour. */
    /* Repeated comparisons pause for a multiple of their duration, plus some seconds. */
    COMPARISON_PAUSE_FACTOR = 20,
    COMPARISON_PAUSE_S = 5,
};

struct pass {
    struct task *task;
    struct sql_node *node;
    struct catalog *catalog;
    struct intmap *compared; /* The storage IDs of the indexes whose comparison still holds. */
    struct intmap *busy;     /* The OIDs of the tables that could not be given stamps. */
    bool is_retry;           /* The pause after unfinished work has ended. */
    bool has_failed;         /* Some work is left. */
};

static void note_failure(struct pass *pass, const char *step, const char *object,
                         const struct err *failure)
{
    pass->has_failed = true;
    if (failure->code)
        log_event(pass->node->log, LOG_WARN, "upgrade_step_failed", LOG_TEXT("step", step),
                  LOG_TEXT("object", object), LOG_ERR(failure));
}

static bool change(struct pass *pass, const char *step, const struct cat_object *object,
                   maintenance_ddl_fn *fn)
{
    struct err failure;
    if (!maintenance_ddl_run(pass->task, pass->node, object, fn, &failure)) {
        note_failure(pass, step, object->name, &failure);
        return false;
    }
    pass->node->upgraded_count++;
    return true;
}

/* ---- the steps ---- */

static int store_login_rules(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *old = NULL;
    if (ddl_take(d, oid, &old, err))
        return err->code;

    struct cat_object *copy = cat_object_copy(old);
    (void)login_syntax_repair(copy);
    return ddl_put(d, old, copy, err);
}

static void rewrite_login_rules(struct pass *pass)
{
    const struct cat_object *cluster = catalog_find(pass->catalog, OID_CLUSTER);
    if (!cluster)
        return;

    struct cat_object *copy = cat_object_copy(cluster);
    if (login_syntax_repair(copy))
        change(pass, "login rules", cluster, store_login_rules);
    cat_object_unref(copy);
}

static bool has_unexamined_index(const struct cat_relation *table)
{
    bool has_one = false;
    for (uint32_t i = 0; i < table->n_indexes; i++)
        has_one |= table->indexes[i].valid && table->indexes[i].keys->results == RESULTS_UNEXAMINED;
    return has_one;
}

static void examine_indexes(struct pass *pass)
{
    const struct cat_object *table = NULL;
    for (uint64_t at = 0; (table = catalog_next_by_trait(pass->catalog, TRAIT_LIBRARY, &at));) {
        if (has_unexamined_index(table->relation) && !task_is_cancelled(pass->task))
            change(pass, "indexes", table, results_examine_indexes);
        task_tick(pass->task, 1 + table->relation->n_indexes);
    }
    if (!pass->has_failed)
        pass->node->has_examined_indexes = true;
}

/* The leader may still run the previous release, so the first upgraded node does such work. */
static bool is_first_upgraded(struct sql_node *node)
{
    for (node_id id = 0; (id = node_set_next(store_nodes(node->store), id));) {
        if (id == store_node_id(node->store))
            break;
        if (store_node_alive(node->store, id) && rpc_version_of(node->rpc, id).level >= RPC_LEVEL)
            return false;
    }
    return true;
}

static bool is_mixed(struct sql_node *node)
{
    bool has_one = false;
    for (node_id id = 0; (id = node_set_next(store_nodes(node->store), id));)
        has_one |=
            id != store_node_id(node->store) && rpc_version_of(node->rpc, id).level < RPC_LEVEL;
    return has_one && store_level(node->store) < RPC_LEVEL;
}

static void compare_table(struct pass *pass, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    bool is_due = false;
    bool stops_writers = false;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        if (!results_need_comparison(x))
            continue;
        is_due |= !intmap_get(pass->compared, x->storage);
        stops_writers |= x->keys->results == RESULTS_UNCOMPARED;
    }

    /* A node that leaves the first comparison to another would start by refusing writes. */
    bool is_ours = stops_writers || (is_due && is_first_upgraded(pass->node));
    if (!is_ours || task_is_cancelled(pass->task) ||
        !change(pass, "constraints", table, results_compare_indexes))
        return;

    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++)
        if (results_need_comparison(x))
            intmap_put(pass->compared, x->storage, pass->compared);
}

/* Writers find conflicts through an index, which misleads them if its keys are outdated. */
static void compare_constraints(struct pass *pass)
{
    const struct cat_object *table = NULL;
    for (uint64_t at = 0; (table = catalog_next_by_trait(pass->catalog, TRAIT_LIBRARY, &at));) {
        compare_table(pass, table);
        task_tick(pass->task, 1 + table->relation->n_indexes);
    }
}

/* Up to cluster version 8, temporary schemas were in the shared catalog. Their sessions are
 * gone. */
static void drop_temporary_schemas(struct pass *pass)
{
    const struct cat_object *schema = NULL;
    for (uint64_t at = 0; (schema = catalog_next_by_trait(pass->catalog, TRAIT_PG_SCHEMA, &at));) {
        if (!temp_is_schema_name(schema->name))
            continue;

        /* The timeout spares the users of a table that a temporary view reads. */
        struct buf sql = {0};
        struct err failure;
        struct err canceled;
        buf_put_text(&sql, "SET lock_timeout = '1s'; DROP SCHEMA IF EXISTS ");
        system_def_name(&sql, schema->name);
        buf_put_text(&sql, " CASCADE");
        int rc = internal_session_run(pass->task, pass->node, schema->db_oid, buf_text(&sql),
                                      &failure, &canceled);
        buf_done(&sql);
        if (rc)
            return;
        if (failure.code)
            note_failure(pass, "temporary schemas", schema->name, &failure);
    }
}

static int store_admin_options(struct ddl *d, uint32_t oid, struct err *err)
{
    return role_upgrade_run(d, err);
}

static void confine_roles(struct pass *pass)
{
    const struct catalog_view view = {.catalog = pass->catalog};
    const struct cat_object *role = NULL;
    for (uint64_t at = 0; (role = catalog_view_next(&view, CLASS_ROLE, &at));) {
        if (role_is_unconfined(role->role))
            break;
        task_tick(pass->task, 1);
    }
    if (role)
        change(pass, "roles", role, store_admin_options);
}

/* One node reads the tables. It looks at a reported one again only after a pause. */
static void verify_rows(struct pass *pass)
{
    const struct cat_object *table = NULL;
    for (uint64_t at = 0; (table = catalog_next_by_trait(pass->catalog, TRAIT_LIBRARY, &at));) {
        enum older_results results = table->relation->results;
        task_tick(pass->task, 1);
        if (!results)
            continue;

        bool is_due = results == RESULTS_UNEXAMINED || pass->is_retry;
        pass->has_failed |= results == RESULTS_AFFECTED;
        if (is_due && store_leads_roster(pass->node->store) && !task_is_cancelled(pass->task))
            change(pass, "rows", table, results_verify_rows);
    }
}

/* Only the schema changes, as for ADD COLUMN. A job may be copying rows without stamps. */
static int store_stamps(struct ddl *d, uint32_t oid, struct err *err)
{
    uint64_t job_id = 0;
    if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (!table || table->relation->has_stamps)
        return 0;

    if (reshard_job_find_any(d, table, &job_id, err))
        return err->code;
    if (job_id)
        return err_set(err, ERR_OBJECT_IN_USE, "job %" PRIu64 " is changing the table", job_id);

    struct cat_object *copy = cat_object_copy(table);
    copy->relation->has_stamps = true;
    return ddl_put_unless(ddl_alter_storage(d, table, copy, err), d, table, copy, err);
}

static void stamp_tables(struct pass *pass)
{
    const struct cat_object *table = NULL;
    for (uint64_t at = 0; (table = catalog_next_by_trait(pass->catalog, TRAIT_NO_STAMPS, &at));) {
        if (!store_leads_roster(pass->node->store) || task_is_cancelled(pass->task))
            break;

        /* The changes of this step would otherwise repeat it at once for a table that is busy. */
        if (!pass->is_retry && intmap_get(pass->busy, table->oid))
            pass->has_failed = true;
        else if (!change(pass, "stamps", table, store_stamps))
            intmap_put(pass->busy, table->oid, pass->busy);
    }
}

static const struct step {
    void (*take)(struct pass *pass);
    uint32_t version;       /* The cluster version that it needs. */
    bool precedes_sessions; /* Logins or other nodes could go wrong without it. */
} steps[] = {
    {rewrite_login_rules, CLUSTER_VERSION_OLDEST, true},
    {examine_indexes, CLUSTER_VERSION_OLDEST, true},
    {compare_constraints, CLUSTER_VERSION_OLDEST, true},
    {drop_temporary_schemas, CLUSTER_VERSION_OLDEST},
    {confine_roles, ROLE_ADMIN_LEVEL},
    {stamp_tables, ROW_STAMP_LEVEL},
    {verify_rows, RESULTS_LEVEL},
};

/* ---- the fiber ---- */

/* Returns whether work is left. */
static bool take_steps(struct task *task, struct sql_node *node, struct intmap *compared,
                       struct intmap *busy, bool is_retry)
{
    bool has_failed = false;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        if (!steps[i].precedes_sessions)
            node->is_upgrading = false;

        /* A standby's catalog belongs to its primary, except for its own settings. */
        bool may_write = steps[i].take == rewrite_login_rules || !sql_node_is_in_recovery(node);
        if (!may_write || store_level(node->store) < steps[i].version)
            continue;

        struct pass pass = {task,     node, node_catalog_get(node->catalog, NULL),
                            compared, busy, is_retry};
        steps[i].take(&pass);
        catalog_unref(pass.catalog);
        has_failed |= pass.has_failed;
    }
    return has_failed;
}

/* The steps can have new work only if one of these has changed. */
struct inputs {
    uint64_t catalog_number;
    uint32_t version;
    bool is_standby, is_leader, is_first, is_mixed;
};

static bool update_inputs(struct inputs *known, struct sql_node *node)
{
    struct inputs now = {
        node_catalog_number(node->catalog), store_level(node->store), sql_node_is_in_recovery(node),
        store_leads_roster(node->store),    is_first_upgraded(node),  is_mixed(node)};
    bool has_changed = now.catalog_number != known->catalog_number ||
                       now.version != known->version || now.is_standby != known->is_standby ||
                       now.is_leader != known->is_leader || now.is_first != known->is_first;
    *known = now;
    return has_changed;
}

static void watch(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    struct inputs known = {0};
    mono_ns retry_at = 0;
    mono_ns compare_at = 0;
    uint32_t doublings = 0;
    struct intmap compared;
    struct intmap busy;
    intmap_init(&compared);
    intmap_init(&busy);
    do {
        struct inputs before = known;
        mono_ns began = env_mono_ns(task->env);
        bool is_retry = began >= retry_at;
        bool has_changed = update_inputs(&known, node);

        /* The previous release adds entries until its last node is upgraded. */
        bool compares_again = known.version != before.version ||
                              (known.is_mixed ? began >= compare_at : before.is_mixed);
        if (compares_again)
            intmap_clear(&compared);
        if (!has_changed && !is_retry && !compares_again)
            continue;

        bool has_failed = take_steps(task, node, &compared, &busy, is_retry);
        mono_ns ended = env_mono_ns(task->env);
        if (compares_again)
            compare_at =
                ended + (COMPARISON_PAUSE_S * SECOND) + (COMPARISON_PAUSE_FACTOR * (ended - began));

        if (!has_failed) {
            retry_at = TASK_FOREVER;
            doublings = 0;
        } else if (is_retry || retry_at == TASK_FOREVER) {
            retry_at = ended + (SECOND << doublings);
            doublings += doublings < PAUSE_DOUBLINGS_MAX;
        }
    } while (task_park(task, env_mono_ns(task->env) + SECOND) != PARK_CANCELED);
    intmap_done(&busy);
    intmap_done(&compared);
}

struct task *upgrade_catalog_start(struct task *task, struct sql_node *node)
{
    node->is_upgrading = true;
    struct task *fiber =
        task_spawn_joinable(task_core(task), TASK_BACKGROUND, "upgrade_catalog", watch, node);

    /* The node waits only while the steps finish tables. A lock, a lost group or the scan of one
     * large table must not keep it from serving the others. */
    struct err canceled;
    task_yield(task);
    for (uint32_t idle_polls = 0; node->is_upgrading && idle_polls < START_POLLS_MAX;) {
        uint64_t count = node->upgraded_count;
        if (task_sleep(task, START_POLL_NS, &canceled))
            break;
        idle_polls = node->upgraded_count == count ? idle_polls + 1 : 0;
    }
    return fiber;
}
