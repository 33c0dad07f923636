/* prepared_watch.c: finishes the recovery of prepared transactions if the restore or the promotion
 * that began it was interrupted (transactions.md, K9). */
#include "planner/catalog/database.h"
#include "server/backup/backup.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/statement/statement.h"
#include "storage/tablet/store.h"

#define LOOK_NS UINT64_C(1000000000)

static int recover_in_session(struct task *task, struct session *s, void *unused, struct err *err)
{
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    int rc = prepared_recover_run(task, s, err);
    session_fail(task, s);
    session_message_end(s, true);
    return rc;
}

/* Returns the OID of any database that accepts sessions, or 0. */
static uint32_t choose_database(struct sql_node *node)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *obj;
    uint32_t oid = 0;
    for (uint64_t at = 0; !oid && (obj = catalog_next(catalog, &at));)
        if (obj->class_oid == CLASS_DATABASE && database_attributes_get(obj).allows_connections)
            oid = obj->oid;
    catalog_unref(catalog);
    return oid;
}

/* The choice of one node only avoids wasted work. */
static void keep_watching(struct task *task, void *sql_node)
{
    struct sql_node *node = sql_node;
    struct err err, failure;
    while (!task_sleep(task, LOOK_NS, &err)) {
        if (!store_leads_roster(node->store) || !prepared_recover_is_due(node))
            continue;
        if (internal_session_call(task, node, choose_database(node), recover_in_session, NULL,
                                  &failure, &err))
            return;
        if (failure.code)
            log_event(node->log, LOG_ERROR, "prepared_recovery_failed", LOG_ERR(&failure));
    }
}

void prepared_watch_tick(struct task *task, struct sql_node *node, struct task **fiber)
{
    if (!*fiber && prepared_recover_is_due(node))
        *fiber = task_spawn_joinable(task->core, TASK_TXN, "prepared_watch", keep_watching, node);
}
