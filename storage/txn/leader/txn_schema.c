/* txn_schema.c: checks that no table lock blocks a request, and that the tablet has the schema
 * version that the request was planned with. */
#include <assert.h>

#include "storage/kv_retry.h"
#include "storage/txn/leader/txn_leader.h"

int txn_fail_schema(uint64_t storage, struct txn_result *result, struct err *err)
{
    result->retry = KV_RETRY_SCHEMA;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "physical table %llu changed its schema or was dropped",
                   (unsigned long long)storage);
}

/* Returns whether the table locks in `row`, the table's entry in the lock table, allow the access.
 * Every read and write goes through this check, so a table lock is enforced even if the sender's
 * node does not know about it. Reads are blocked only by granted locks, not by waiting ones. */
static bool may_pass(struct txn_group *g, const struct txn_use *use, struct lock_txn *user,
                     struct lock_row *row)
{
    if (use->notes)
        return lock_use(&g->locks, user, row, use->table,
                        use->storage == use->table ? use->version : 0, use->mode);
    if (!row)
        return true;
    if (use->mode > KV_ACCESS_SHARE)
        return lock_is_free(&g->locks, user, use->table, LOCK_SHARD_CHANGES, "", 0, use->mode);

    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (h->txn != user && lock_tables_conflict(h->mode, use->mode))
            return false;
    }
    return true;
}

/* Returns a holder of a conflicting table lock if all such holders are already committing or
 * aborting. Returns NULL if one of them is still running. */
static struct lock_txn *find_ending(const struct txn_use *use, const struct lock_txn *user,
                                    const struct lock_row *row)
{
    struct lock_txn *ending = NULL;
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (h->txn == user || !lock_tables_conflict(h->mode, use->mode))
            continue;
        if (h->txn->phase == LOCK_ACTIVE && !h->txn->dropping)
            return NULL;
        ending = h->txn;
    }
    return ending;
}

int txn_check_table_locks(struct task *task, struct txn_group *g, const struct txn_use *use,
                          bool *waited, struct txn_result *result, struct err *err)
{
    struct lock_row *row = lock_table_find(&g->locks, use->table, LOCK_SHARD_CHANGES, "", 0);
    struct lock_txn *user = row || use->notes ? lock_table_txn(&g->locks, use->txn) : NULL;
    *waited = false;
    if (use->notes && !user) {
        txn_result_elsewhere(g, result); /* The transaction ended while this request was waiting. */
        return 0;
    }

    if (may_pass(g, use, user, row))
        return 0;
    assert(row); /* A conflict implies that the table has an entry in the lock table. */

    struct lock_txn *ending = find_ending(use, user, row);
    if (!ending) {
        result->retry = KV_RETRY_GATE;
        err_set(err, ERR_SERIALIZATION_FAILURE,
                "could not serialize access due to a concurrent change of the table");
        return err_detail(err, KV_TABLE_LOCKED_DETAIL);
    }

    bool ended;
    hlc_time ts;
    int code = txn_wait_end(task, g, ending, use->deadline_ns, &ended, &ts, err);
    if (code)
        return code;

    *waited = true;
    if (!ended)
        txn_result_elsewhere(g, result);
    return 0;
}

/* Returns whether the requesting transaction is itself creating or altering the table, in which
 * case the tablet does not have its schema yet. */
static bool is_changing(const struct txn_group *g, const struct txn_use *use)
{
    const struct lock_row *row =
        lock_table_find(&g->locks, use->storage, LOCK_SHARD_CHANGES, "", 0);
    return row && row->writer && kv_txn_id_equal(&row->writer->id, use->txn);
}

int txn_check_schema(struct task *task, struct txn_group *g, struct txn_use *use, struct lsm **lsm,
                     struct txn_result *result, struct err *err)
{
    const struct kv_schema *schema = NULL;
    bool waited = true;
    while (waited) {
        schema = group_tablet_schema(g->group, use->storage, use->shard);
        use->table = schema ? schema->home : use->storage;
        int code = txn_check_table_locks(task, g, use, &waited, result, err);
        if (code || result->status != TXN_OK)
            return code;
    }

    /* Any group can hold the advisory locks of a catalog table (kv_advisory.h). */
    if (!schema && use->storage < PLACE_SYSTEM_STORAGES && use->mode == KV_ROW_SHARE &&
        group_id(g->group) != PLACE_SYSTEM_GROUP) {
        *lsm = NULL;
        return 0;
    }

    /* A reader accepts any minor version, but a writer must know all indexes. */
    bool fits = schema && kv_version_form(schema->version) == kv_version_form(use->version);
    bool writes = use->mode >= KV_ROW_EXCLUSIVE && !use->is_replay;
    bool is_outdated = !fits || (writes && schema->version != use->version);
    if (is_outdated && !is_changing(g, use))
        return txn_fail_schema(use->storage, result, err);

    *lsm = group_tablet(g->group, use->storage, use->shard);
    if (use->txn->gateway != g->kv->self && !use->is_counted)
        group_tablet_count_request(g->group, use->storage, use->shard);
    return 0;
}
