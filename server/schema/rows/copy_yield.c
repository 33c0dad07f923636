/* copy_yield.c: finds the lock requests and the drains that an automatic copy holds up. */
#include "server/schema/rows/copy_yield.h"

#include "server/job/job.h"
#include "server/monitor/gather.h"
#include "server/monitor/lock_graph.h"
#include "server/schema/common/ddl_int.h"
#include "storage/tablet/store.h"

static int fail_in_use(const struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    return err_set(err, ERR_LOCK_NOT_AVAILABLE, "table \"%s\" is in use by other sessions",
                   table ? table->name : "");
}

uint32_t copy_yield_draining_node(const struct sql_node *node)
{
    for (uint32_t n = 0; (n = node_set_next(store_nodes(node->store), n));)
        if (store_node_drains(node->store, n) && store_node_alive(node->store, n))
            return n;
    return 0;
}

int copy_yield_check(struct ddl *d, uint32_t table_oid, struct err *err)
{
    struct sql_node *node = d->s->node;
    if (!d->s->is_background)
        return 0;

    struct kv_txn_id self = kv_txn_id_of(d->txn);
    struct object_mark met;
    if (object_marks_find_conflict(&node->locks->marks, &self, table_oid, KV_SHARE_UPDATE_EXCLUSIVE,
                                   0, env_mono_ns(node->env), &met))
        return fail_in_use(d, table_oid, err);

    /* The node could not hand over the table's groups until this transaction ends. */
    uint32_t draining = copy_yield_draining_node(node);
    if (draining)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "node %u is transferring its leaderships to other nodes", draining);
    return 0;
}

static bool has_waiter(const struct record_set *locks, uint32_t pid)
{
    list_each(struct stat_record, wait, &locks->records, link)
    {
        if (wait->key.kind != RECORD_WAIT ||
            (uint32_t)lock_graph_owner(locks, wait->key.sub_id)[OWNER_PID] != pid)
            continue;

        /* A reader or writer can only be left over from a request that the copy has withdrawn. */
        bool wants_catalog_row = wait->values[EDGE_ROW_MODE] > 0;
        double mode = lock_graph_owner(locks, wait->key.id)[OWNER_AWAITED_MODE];
        if (wants_catalog_row || mode >= KV_SHARE_UPDATE_EXCLUSIVE)
            return true;
    }
    return false;
}

int copy_yield_check_waiters(struct ddl *d, uint32_t table_oid, struct err *err)
{
    if (!d->s->is_background)
        return 0;

    struct record_set locks;
    struct node_set missing = NODE_SET_EMPTY;
    record_set_init(&locks, NULL);
    int rc = gather_cluster(d->task, d->s->node, GATHER_LOCKS, &locks, &missing, err);
    if (!rc && has_waiter(&locks, d->s->pid))
        rc = fail_in_use(d, table_oid, err);
    record_set_done(&locks);
    return rc;
}
