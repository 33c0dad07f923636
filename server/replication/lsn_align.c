/* lsn_align.c: measures the LSN of a database against the cluster's, and files the difference. */
#include "server/replication/lsn_align.h"

#include "server/catalog/node_catalog.h"
#include "server/job/job_store.h"
#include "server/replication/slot_owner.h"

struct alignment {
    uint32_t db_oid;
    uint64_t own_lsn, shared_lsn; /* Both are from one timestamp. */
};

static int measure(struct task *task, struct sql_node *node, struct alignment *a, struct err *err)
{
    struct kv_journal_position own, shared;
    if (slot_current_position(task, node, a->db_oid, &own, err) ||
        kv_journal_position_at(task, node->kv, 0, kv_journal_position_ts(&own), &shared, err))
        return err->code;

    a->own_lsn = own.lsn;
    a->shared_lsn = shared.lsn;
    return 0;
}

/* The lock keeps two callers from filing the same difference. */
static int file_difference(struct job_txn *t, void *arg, struct err *err)
{
    const struct alignment *first = arg;
    struct alignment now = {first->db_oid};
    t->changes_job = true; /* A full disk must not prevent it. */
    if (slot_store_begin_creation(t, err) || measure(t->task, t->node, &now, err))
        return err->code;

    /* The previous holder of the lock may have done enough. */
    if (now.shared_lsn >= first->own_lsn && now.shared_lsn <= now.own_lsn)
        return 0;
    return kv_journal_align(t->task, t->kv, now.db_oid, now.own_lsn, now.shared_lsn, err);
}

int lsn_align_database(struct task *task, struct sql_node *node, uint32_t db_oid, struct err *err)
{
    /* A database is behind only if a recovery has lost its changes. It then takes a second step. */
    struct alignment a = {db_oid};
    do {
        if (measure(task, node, &a, err) ||
            (a.own_lsn != a.shared_lsn && job_store_run(task, node, file_difference, &a, err)))
            return err->code;
    } while (a.own_lsn < a.shared_lsn);
    return 0;
}

static bool has_database(struct sql_node *node, uint32_t db_oid)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    bool is_found = catalog_find(catalog, db_oid) != NULL;
    catalog_unref(catalog);
    return is_found;
}

int lsn_align_all(struct task *task, struct sql_node *node, uint32_t needed_oid, struct err *err)
{
    struct buf scopes = {0};
    int rc = kv_journal_list_scopes(task, node->kv, &scopes, err);
    for (size_t at = 0; !rc && at < scopes.len; at += sizeof(uint32_t)) {
        uint32_t db_oid = load_le32(scopes.data + at);
        if (!has_database(node, db_oid))
            continue;

        bool is_needed = needed_oid == db_oid || needed_oid == LSN_ALIGN_NEEDS_ALL;
        rc = lsn_align_database(task, node, db_oid, err);
        if (rc == ERR_SYSTEM_ERROR && !is_needed) {
            err_clear(err);
            rc = 0;
        }
    }
    buf_done(&scopes);
    return rc;
}
