/* kv_late_groups.h: chooses the groups of a statement that its snapshot does not ask, because they
 * are distant or lost (transactions.md, R35). The first request to such a *late group* checks the
 * table locks, and R4 protects its reads. No answer therefore depends on the choice. */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_LATE_GROUPS_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_LATE_GROUPS_H

#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_txn.h"

/* Moves the late groups to the end of txn->statement.groups, and sets txn->late. */
void kv_late_groups_choose(struct kv_txn *txn, const struct kv_statement *statement);

/* Returns how many groups at the start of txn->statement.groups are not late. */
static inline uint32_t kv_late_groups_start(const struct kv_txn *txn)
{
    return txn->late.count ? txn->late.first : txn->statement.n_groups;
}

/* Returns whether the group is late in the statement that began last. */
static inline bool kv_late_groups_include(const struct kv_txn *txn, uint32_t group)
{
    for (uint32_t i = 0; i < txn->late.count; i++)
        if (txn->statement.groups[txn->late.first + i] == group)
            return true;
    return false;
}

#endif
