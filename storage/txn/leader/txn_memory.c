/* txn_memory.c: decides when a transaction spills early or gets no more memory. */
#include "storage/txn/leader/txn_memory.h"

#include "base/mem_budget.h"
#include "storage/tablet/place.h"
#include "storage/txn/group/txn_prepared_set.h"

/* A spill tablet would take as much memory as a transaction of this size. */
enum { SMALL_BYTES = 64 * 1024 };
/* A new leader rebuilds the lock of each prepared row without yielding. */
enum { PREPARED_ROWS_MAX = 1700000 };

bool txn_memory_should_spill(const struct txn_group *g, const struct lock_txn *txn)
{
    /* A spilled transaction can be neither prepared nor given back. A copy may have the rows of
     * several groups of its source in this one. */
    if (txn->started == TXN_STARTED_AS_COPY || txn->adopted.gateway)
        return false;
    return txn->bytes >= g->kv->spill_bytes ||
           (txn->bytes >= SMALL_BYTES && mem_budget_should_shrink(BUDGET_LOCKS));
}

int txn_memory_check(const struct txn_group *g, const struct kv_txn_id *id, struct err *err)
{
    if (mem_budget_has_room(BUDGET_LOCKS, g->locks.bytes) ||
        group_id(g->group) == PLACE_SYSTEM_GROUP)
        return 0;
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    if (!txn || (txn->bytes < SMALL_BYTES && !(txn->spill && txn->replaced)))
        return 0;
    /* A single long value may exceed the share, because it spills at the end of its request. */
    if (mem_budget_used(BUDGET_LOCKS) <= mem_budget_share(BUDGET_LOCKS) + txn->bytes &&
        mem_budget_stays_below(MEM_PRESSURE_CANCEL, txn->bytes))
        return 0;
    return mem_budget_check(BUDGET_LOCKS, txn->bytes, "more uncommitted rows", err);
}

int txn_memory_check_prepare(const struct txn_group *g, const struct lock_txn *txn, size_t bytes,
                             struct err *err)
{
    static const char what[] = "another prepared transaction";
    if (txn->has_spilled_early) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory: the node has no memory for %s", what);
        err_detail(err, "The transaction's rows were moved to disk because memory was short.");
    } else if (g->locks.row_count > PREPARED_ROWS_MAX) {
        err_set(err, ERR_OUT_OF_MEMORY,
                "prepared transactions would exceed their limit of %d rows in group %u",
                PREPARED_ROWS_MAX, group_id(g->group));
    } else if (!mem_budget_check(BUDGET_PREPARED, bytes, what, err) &&
               /* Prepared rows cannot spill, so they must leave room for other transactions. */
               !mem_budget_check(BUDGET_LOCKS, g->locks.parked_bytes, what, err)) {
        return 0;
    }
    return err_hint(err, "Commit or roll back some of the transactions in pg_prepared_xacts.");
}
