/* encryption_watch.c: keeps the catalog's list of the nodes that encrypt their stores.
 *
 * Each node maintains its own entry, and one node removes those of former members.
 */
#include "base/cluster_version.h"
#include "base/crypto/keyring.h"
#include "planner/catalog/cluster_mark.h"
#include "planner/catalog/cluster_setting.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/maintenance/maintenance_ddl.h"
#include "server/schema/common/ddl_access.h"
#include "server/status/encryption_rule.h"
#include "storage/kv_fence.h"
#include "storage/tablet/store.h"

#define LOOK_NS UINT64_C(1000000000)

static struct node_set correct_list(const struct sql_node *node, struct node_set listed)
{
    uint32_t self = store_node_id(node->store);
    if (store_leads_roster(node->store))
        listed = node_set_intersect(listed, store_nodes(node->store));
    return keyring_of(node->env) ? node_set_with(listed, self) : node_set_without(listed, self);
}

static bool is_list_outdated(struct sql_node *node)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct node_set listed = encryption_rule_list_nodes(catalog_find(catalog, OID_CLUSTER));
    catalog_unref(catalog);
    return store_level(node->store) >= ENCRYPTED_LIST_LEVEL &&
           !node_set_equal(listed, correct_list(node, listed));
}

static int store_list(struct ddl *d, uint32_t oid, struct err *err)
{
    /* A standby and a demoted cluster have backups too. */
    kv_txn_pass_fence(d->txn);
    const struct cat_object *old;
    if (ddl_take(d, OID_CLUSTER, &old, err))
        return err->code;

    struct node_set nodes = correct_list(d->s->node, encryption_rule_list_nodes(old));
    struct buf text = {};
    for (uint32_t id = 0; (id = node_set_next(nodes, id));)
        buf_printf(&text, "%u ", id);

    struct cat_object *new =
        old ? cat_object_copy(old) : cat_object_create(CLASS_CLUSTER, OID_CLUSTER, 0, "cluster");
    cluster_mark_set(new, CLUSTER_MARK_ENCRYPTED, text.len ? buf_text(&text) : NULL);
    buf_done(&text);
    return ddl_put(d, old, new, err);
}

static void keep_list(struct task *task, void *sql_node)
{
    struct sql_node *node = sql_node;
    struct err failure;
    do {
        if (is_list_outdated(node) &&
            !maintenance_ddl_run(task, node, NULL, store_list, &failure) && failure.code)
            log_event(node->log, LOG_WARN, "encryption_not_recorded", LOG_ERR(&failure));
    } while (!task_sleep(task, LOOK_NS, &failure));
}

void encryption_watch_tick(struct task *task, struct sql_node *node, struct task **fiber)
{
    if (!*fiber && is_list_outdated(node))
        *fiber = task_spawn_joinable(task->core, TASK_TXN, "encryption_watch", keep_list, node);
}
