/* lock_graph.c: joins lock waits with the sessions of their transactions. */
#include "server/monitor/lock_graph.h"

#include "server/lock/object_lock.h"

const double *lock_graph_owner(const struct record_set *locks, uint64_t txn)
{
    return record_values(locks, (struct record_key){RECORD_TXN, .id = txn});
}

uint32_t lock_graph_blockers(const struct record_set *locks, uint32_t pid, uint32_t *pids,
                             uint32_t max)
{
    uint32_t count = 0;
    list_each(struct stat_record, wait, &locks->records, link)
    {
        if (!pid || count == max)
            break;
        if (wait->key.kind != RECORD_WAIT ||
            lock_graph_owner(locks, wait->key.id)[OWNER_PID] != pid)
            continue;
        uint32_t blocker = (uint32_t)lock_graph_owner(locks, wait->key.sub_id)[OWNER_PID], at = 0;
        while (at < count && pids[at] != blocker)
            at++;
        if (at == count && (blocker || wait->values[EDGE_IS_PREPARED] > 0))
            pids[count++] = blocker;
    }
    return count;
}

uint32_t lock_graph_find_table(struct storage_owners *owners, uint32_t db_oid, storage_id storage)
{
    const struct cat_object *table;
    uint64_t loaded_mark = UINT64_MAX - db_oid;
    if (!intmap_get(&owners->tables, loaded_mark)) {
        struct catalog_view view = {.catalog = owners->catalog, .db_oid = db_oid};
        intmap_put(&owners->tables, loaded_mark, owners);
        for (uint64_t at = 0; (table = catalog_view_next(&view, CLASS_RELATION, &at));) {
            intmap_put(&owners->tables, table->relation->storage, (void *)table);
            for (uint32_t i = 0; i < table->relation->n_indexes; i++)
                intmap_put(&owners->tables, table->relation->indexes[i].storage, (void *)table);
        }
    }
    table = storage && storage <= INT64_MAX ? intmap_get(&owners->tables, storage) : NULL;
    return table ? table->oid : 0;
}

const char *lock_graph_row_mode(enum kv_lock_mode mode)
{
    static const char *const names[] = {"", "For Key Share", "For Share", "For No Key Update",
                                        "For Update"};
    return mode <= KV_LOCK_UPDATE ? names[mode] : "";
}

bool lock_graph_edge(const struct record_set *locks, const struct stat_record *wait,
                     struct storage_owners *owners, struct lock_edge *out)
{
    const double *waiter = lock_graph_owner(locks, wait->key.id), *values = wait->values;
    if (wait->key.kind != RECORD_WAIT || waiter[OWNER_PID] == 0 ||
        waiter[OWNER_AWAITED_MODE] > KV_ACCESS_EXCLUSIVE)
        return false;
    *out = (struct lock_edge){.pid = (uint32_t)waiter[OWNER_PID],
                              .db_oid = (uint32_t)waiter[OWNER_DATABASE],
                              .blocking_pid =
                                  (uint32_t)lock_graph_owner(locks, wait->key.sub_id)[OWNER_PID],
                              .blocking_node = (uint32_t)values[EDGE_BLOCKER_NODE],
                              .is_prepared = values[EDGE_IS_PREPARED] > 0};
    if (waiter[OWNER_AWAITED_MODE] > 0) {
        out->relation_oid = (uint32_t)waiter[OWNER_AWAITED_OID];
        out->type = out->relation_oid ? "relation" : "advisory";
        out->mode = object_mode_name((uint8_t)waiter[OWNER_AWAITED_MODE]);
        out->since_us = (uint64_t)waiter[OWNER_AWAITED_US];
        return true;
    }
    out->is_row = values[EDGE_ROW_MODE] > 0;
    out->relation_oid =
        lock_graph_find_table(owners, out->db_oid, (storage_id)values[EDGE_STORAGE]);
    out->type = out->is_row ? "tuple" : "virtualxid";
    out->mode = out->is_row ? lock_graph_row_mode((uint8_t)values[EDGE_ROW_MODE]) : "ShareLock";
    out->since_us = (uint64_t)values[EDGE_SINCE_US];
    return true;
}
