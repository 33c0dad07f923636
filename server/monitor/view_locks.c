/* view_locks.c: cairn_lock_waits, cairn_row_locks, and the row locks in pg_locks.
 *
 * PostgreSQL shows a wait for a row as a wait for the holder's transaction ID, and monitoring
 * queries join on that column. pg_locks has the same rows here. */
#include <stdio.h>

#include "server/monitor/lock_graph.h"
#include "server/monitor/view_rows.h"
#include "server/session/activity.h"

struct listing {
    struct view *view;
    const struct record_set *locks;
    struct storage_owners owners;
    struct intmap shown; /* What already has a row, such as a transaction or a pair of sessions. */
};

static bool is_first(struct listing *l, uint64_t key)
{
    return !intmap_put(&l->shown, key, l);
}

static void begin_row(struct view *v, uint32_t pid, uint32_t db_oid, uint32_t relation_oid,
                      const char *mode)
{
    view_begin_row(v, activity_pid_node(pid));
    if (pid)
        view_set_int(v, "pid", pid);
    if (db_oid)
        view_set_int(v, "database", db_oid);
    if (relation_oid) {
        view_set_int(v, "relation", relation_oid);
        view_set_relation_name(v, relation_oid);
    }
    view_set_text(v, "mode", mode);
}

static void add_wait(struct listing *l, const struct stat_record *record)
{
    struct view *v = l->view;
    struct lock_edge edge;
    if (!lock_graph_edge(l->locks, record, &l->owners, &edge) ||
        !is_first(l, (uint64_t)edge.pid << 32 | edge.blocking_pid))
        return;
    begin_row(v, edge.pid, edge.db_oid, edge.relation_oid, edge.mode);
    if (edge.blocking_pid || edge.is_prepared)
        view_set_int(v, "blocking_pid", edge.blocking_pid);
    view_set_int(v, "blocking_node_id",
                 edge.blocking_pid ? activity_pid_node(edge.blocking_pid) : edge.blocking_node);
    view_set_text(v, "locktype", edge.type);
    view_set_time(v, "waitstart", (double)edge.since_us);
}

/* Advisory locks and sequences lock rows too, which belong to no table. */
static uint32_t find_locked_table(struct listing *l, const struct stat_record *record)
{
    uint32_t db_oid = (uint32_t)lock_graph_owner(l->locks, record->key.id)[OWNER_DATABASE];
    return record->key.kind == RECORD_ROW_LOCKS && db_oid
               ? lock_graph_find_table(&l->owners, db_oid, record->key.sub_id)
               : 0;
}

static void add_row_locks(struct listing *l, const struct stat_record *record)
{
    const struct cat_object *table = catalog_find(l->owners.catalog, find_locked_table(l, record));
    uint32_t pid = (uint32_t)lock_graph_owner(l->locks, record->key.id)[OWNER_PID];
    if (!table || table->relation->storage != record->key.sub_id)
        return;
    for (uint32_t mode = 1; mode < ROW_LOCKS_VALUE_COUNT; mode++) {
        if (record->values[mode] == 0)
            continue;
        begin_row(l->view, pid, table->db_oid, table->oid, lock_graph_row_mode(mode));
        view_set_number(l->view, "row_count", record->values[mode]);
    }
}

static void set_lock_state(struct view *v, const char *type, uint32_t pid,
                           uint64_t waiting_since_us)
{
    char name[32];
    (void)snprintf(name, sizeof name, "%u/1", pid);
    view_set_text(v, "locktype", type);
    view_set_text(v, "virtualtransaction", name);
    view_set_int(v, "granted", !waiting_since_us);
    view_set_int(v, "fastpath", false);
    view_set_time(v, "waitstart", (double)waiting_since_us);
}

/* A transaction gets an XID only if it asks for one. Any other is named by its internal ID. */
static void set_transaction(struct listing *l, uint64_t txn)
{
    uint32_t xid = (uint32_t)lock_graph_owner(l->locks, txn)[OWNER_XID];
    view_set_int(l->view, "transactionid", xid ? xid : (uint32_t)txn >> 1);
}

static void add_holder(struct listing *l, uint64_t txn)
{
    uint32_t pid = (uint32_t)lock_graph_owner(l->locks, txn)[OWNER_PID];
    if (!is_first(l, txn))
        return;
    begin_row(l->view, pid, 0, 0, "ExclusiveLock");
    set_lock_state(l->view, "transactionid", pid, 0);
    set_transaction(l, txn);
}

static void add_transaction_locks(struct listing *l, const struct stat_record *record)
{
    static const char *const tuple_modes[ROW_LOCKS_VALUE_COUNT] = {
        "", "AccessShareLock", "RowShareLock", "ExclusiveLock", "AccessExclusiveLock"};
    struct lock_edge edge;
    if (find_locked_table(l, record))
        add_holder(l, record->key.id);
    /* A wait for a table or an advisory lock is listed with the locks of its session. */
    if (!lock_graph_edge(l->locks, record, &l->owners, &edge) ||
        lock_graph_owner(l->locks, record->key.id)[OWNER_AWAITED_MODE] > 0 ||
        !is_first(l, edge.pid))
        return;
    add_holder(l, record->key.sub_id);
    begin_row(l->view, edge.pid, 0, 0, "ShareLock");
    set_lock_state(l->view, "transactionid", edge.pid, edge.since_us);
    set_transaction(l, record->key.sub_id);
    if (edge.is_row && edge.relation_oid && record->values[EDGE_ROW_MODE] < ROW_LOCKS_VALUE_COUNT) {
        begin_row(l->view, edge.pid, edge.db_oid, edge.relation_oid,
                  tuple_modes[(int)record->values[EDGE_ROW_MODE]]);
        set_lock_state(l->view, "tuple", edge.pid, 0);
    }
}

static int list_locks(struct view *v, uint32_t parts,
                      void (*add)(struct listing *l, const struct stat_record *record),
                      struct err *err)
{
    struct listing l = {.view = v};
    if (view_gather(v, parts, &l.locks, err))
        return err->code;
    l.owners.catalog = v->session->view.catalog;
    list_each(struct stat_record, record, &l.locks->records, link)
    {
        add(&l, record);
    }
    intmap_done(&l.owners.tables);
    intmap_done(&l.shown);
    return 0;
}

int view_lock_waits(struct view *v, struct err *err)
{
    return list_locks(v, GATHER_LOCKS, add_wait, err);
}

int view_row_locks(struct view *v, struct err *err)
{
    return list_locks(v, GATHER_LOCKS | GATHER_ROW_COUNTS, add_row_locks, err);
}

int view_transaction_locks(struct view *v, struct err *err)
{
    return list_locks(v, GATHER_LOCKS, add_transaction_locks, err);
}
