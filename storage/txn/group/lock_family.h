/* lock_family.h: the transactions through which one session holds one advisory lock, and which
 * therefore do not wait for each other (transactions.md, L12). */
#ifndef CAIRN_STORAGE_TXN_GROUP_LOCK_FAMILY_H
#define CAIRN_STORAGE_TXN_GROUP_LOCK_FAMILY_H

#include "storage/txn/group/lock_table.h"

/* Returns whether `holder` is `txn` itself, or belongs to its family. `txn` may be NULL. */
static inline bool lock_family_includes(const struct lock_txn *txn, const struct lock_txn *holder)
{
    if (!txn || !(txn->family || holder->family))
        return txn == holder;

    bool has_same_gateway =
        txn->id.gateway == holder->id.gateway && txn->id.boot_epoch == holder->id.boot_epoch;
    uint64_t family = txn->family ? txn->family : txn->id.number;
    return has_same_gateway && family == (holder->family ? holder->family : holder->id.number);
}

/* Returns whether the transaction or the family that it has joined holds the row. Its request is
 * then an upgrade, which goes before all other waiters. */
static inline bool lock_family_holds(const struct lock_row *row, const struct lock_txn *txn)
{
    if (!txn || !txn->family)
        return lock_held(row, txn) != KV_LOCK_NONE;

    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        if (lock_family_includes(txn, holder->txn))
            return true;
    }
    return false;
}

#endif
