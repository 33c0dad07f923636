/* role_watch.c: confines the holders of CREATEROLE after a finalization, restore or promotion. */
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/schema/privilege/role_upgrade.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"

#define SECOND UINT64_C(1000000000)

static int confine_in_session(struct task *task, struct session *s, void *arg, struct err *err)
{
    struct command_result result = {0};
    struct arena arena;
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    arena_init(&arena, &s->account);

    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = role_upgrade_run(&d, err);
    ddl_done(&d);

    if (rc)
        txn_abort(task, s);
    else
        rc = txn_commit(task, s, err);
    session_message_end(s, true);
    return rc;
}

/* Returns false if the catalog has a holder that this call could not confine. */
static bool confine_holders(struct task *task, struct sql_node *node, struct catalog *catalog)
{
    const struct catalog_view view = {.catalog = catalog};
    const struct cat_object *role;
    for (uint64_t at = 0; (role = catalog_view_next(&view, CLASS_ROLE, &at));) {
        if (role_is_unconfined(role->role))
            break;
        task_tick(task, 1);
    }
    const struct cat_object *database = catalog_view_next(&view, CLASS_DATABASE, &(uint64_t){0});
    if (!role || !database)
        return true;

    struct err failure = {0}, canceled;
    if (internal_session_call(task, node, database->oid, confine_in_session, NULL, &failure,
                              &canceled))
        return false;
    if (failure.code)
        log_event(node->log, LOG_WARN, "role_upgrade_failed", LOG_ERR(&failure));
    return !failure.code;
}

void role_watch_run(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    hlc_time examined = 0;
    while (task_park(task, env_mono_ns(task->env) + SECOND) != PARK_CANCELED) {
        if (!role_upgrade_is_possible(node) || sql_node_is_in_recovery(node))
            continue;

        struct catalog *catalog = node_catalog_get(node->catalog, NULL);
        if (catalog_version(catalog) != examined && confine_holders(task, node, catalog))
            examined = catalog_version(catalog);
        catalog_unref(catalog);
    }
}
