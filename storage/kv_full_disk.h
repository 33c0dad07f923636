/* kv_full_disk.h: lets a transaction that leads to free space commit while a disk is full. */
#ifndef CAIRN_STORAGE_KV_FULL_DISK_H
#define CAIRN_STORAGE_KV_FULL_DISK_H

#include "storage/kv.h"

/* Lets a small commit use the disk's reserve, as that of DROP TABLE does. SERIALIZABLE transactions
 * in its groups may fail because of it, so call it only after disk_full (53100). */
void kv_full_disk_use_reserve(struct kv_txn *txn);

#endif
