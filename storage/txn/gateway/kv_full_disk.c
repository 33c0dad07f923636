/* kv_full_disk.c: marks a transaction as one that frees space. */
#include "storage/kv_full_disk.h"

#include "storage/txn/gateway/kv_txn.h"

void kv_full_disk_use_reserve(struct kv_txn *txn)
{
    txn->commit.drops = true;
}
