/* txn_admit.c: decides whether a request may be served. It checks leadership, the lease, the
 * sender's clock, and that the transaction still holds its locks in this group. */
#include <assert.h>

#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/leader/txn_leader.h"

void txn_result_elsewhere(const struct txn_group *g, struct txn_result *result)
{
    result->status = TXN_ELSEWHERE;
    result->hint = group_leader_node(g->group);
    if (result->hint == g->kv->self)
        result->hint = 0;
}

bool txn_is_serving(const struct txn_group *g, struct txn_result *result)
{
    if (!g->leading) {
        txn_result_elsewhere(g, result);
        return false;
    }
    if (!(g->kv->faults & TXN_FAULT_STALE_LEASE_READ) && !group_lease_ok(g->group)) {
        result->status = TXN_BUSY;
        return false;
    }
    return true;
}

int txn_merge_clock(struct task *task, struct txn_group *g, node_id gateway, hlc_time ts,
                    struct err *err)
{
    for (mono_ns limit = 0; hlc_merge(g->kv->hlc, ts) != HLC_OK;) {
        mono_ns now = env_mono_ns(g->kv->env);
        limit = limit ? limit : now + 500 * TXN_MS;
        if (now >= limit) {
            err_set(err, ERR_SYSTEM_ERROR, "clock of node %u is too far ahead", gateway);
            return err_hint(err, "Synchronize the clock of that machine (NTP).");
        }
        int code = task_sleep(task, 10 * TXN_MS, err);
        if (code)
            return code;
    }
    return 0;
}

int txn_fail_restart(struct txn_result *result, struct err *err)
{
    result->retry = KV_RETRY_STATEMENT;
    return err_set(
        err, ERR_SERIALIZATION_FAILURE,
        "could not serialize access: a row was committed while the statement was starting");
}

int txn_fail_locks_lost(struct txn_result *result, struct err *err)
{
    result->retry = KV_RETRY_TXN;
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access: locks of the transaction were lost");
    return err_hint(err, "The leader of a group changed, or it lost contact with the session's "
                         "node. The transaction might succeed if retried.");
}

bool txn_is_named(const struct txn_group *g, const struct lock_txn *txn, uint64_t lock_epoch,
                  uint64_t incarnation)
{
    if (!txn || !incarnation)
        return false;
    return lock_epoch == g->term
               ? incarnation == txn->incarnation
               : lock_epoch == txn->first_epoch && incarnation == txn->first_incarnation;
}

bool txn_has_locks(const struct txn_group *g, const struct kv_txn_id *id, uint64_t lock_epoch,
                   uint64_t incarnation)
{
    return txn_is_named(g, lock_table_txn(&g->locks, id), lock_epoch, incarnation);
}

int txn_forbid_repeat(struct txn_group *g, const struct txn_call *call, struct txn_result *result,
                      struct err *err)
{
    if (!txn_has_locks(g, &call->txn, result->lock_epoch, result->incarnation))
        return 0;
    result->retry = KV_RETRY_STATEMENT;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access: group %u accepted only part of a write",
                   group_id(g->group));
}

/* Returns whether the request may add locks to `txn`, which is NULL if there is no entry yet. */
static bool may_add_locks(struct txn_group *g, const struct lock_txn *txn,
                          const struct txn_call *call)
{
    if (call->incarnation && !txn_is_named(g, txn, call->lock_epoch, call->incarnation))
        return false;

    /* A duplicate of the first request may arrive after PREPARE TRANSACTION. The locks may by then
     * belong to the transaction that runs COMMIT PREPARED or ROLLBACK PREPARED. */
    if (!txn)
        return !txn_is_kept(g, &call->txn);

    /* The locks of a request that arrives after ROLLBACK TO would count as released (L8). */
    bool is_rolled_back = call->seq < txn->seq;
    bool is_ending = txn->phase != LOCK_ACTIVE || txn->parked || txn->dropping;
    return !is_rolled_back && !is_ending;
}

struct lock_txn *txn_find_or_add(struct txn_group *g, const struct txn_call *call,
                                 struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    if (!may_add_locks(g, txn, call)) {
        txn_fail_locks_lost(result, err);
        return NULL;
    }

    if (!txn) {
        /* Only a transaction's first request to this group, which carries no incarnation number,
         * may create its lock table entry (transactions.md, L3). */
        assert(!call->incarnation);
        txn = lock_table_txn_add(&g->locks, &call->txn);
        txn->started = call->started;
        txn->session = call->session;
        txn->anchor_group = call->anchor_group;
    }

    if (call->op == TXN_OP_LOCK && call->session)
        txn->family = call->session;
    /* Some lock requests name READ COMMITTED whatever the level of their transaction is. */
    if (call->isolation > txn->isolation)
        txn->isolation = call->isolation;

    /* A transaction's requests are served one at a time (transactions.md, L6). */
    assert(!txn->running || txn->running == call->request);
    txn->running = call->request;
    txn->seq = call->seq;

    result->lock_epoch = g->term;
    result->incarnation = txn->incarnation;
    return txn;
}
