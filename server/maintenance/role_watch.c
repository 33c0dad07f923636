/* role_watch.c: confines the holders of CREATEROLE after a finalization, restore or promotion. */
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/maintenance/maintenance_ddl.h"
#include "server/schema/privilege/role_upgrade.h"
#include "server/session/session_standby.h"

#define SECOND UINT64_C(1000000000)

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

    struct err failure;
    if (!role || maintenance_ddl_run(task, node, role_upgrade_run, &failure))
        return true;
    if (failure.code)
        log_event(node->log, LOG_WARN, "role_upgrade_failed", LOG_ERR(&failure));
    return false;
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
