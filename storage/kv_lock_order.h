/* kv_lock_order.h: the order in which a batch of rows is locked (transactions.md, W7). */
#ifndef CAIRN_STORAGE_KV_LOCK_ORDER_H
#define CAIRN_STORAGE_KV_LOCK_ORDER_H

/* Up to this many rows, kv_lock, kv_write_unchanged and kv_write with KV_INSERT wait for locks in
 * one Raft group after another. A batch that combines several shards must not be longer. */
enum { KV_ORDERED_ROWS = 512 };

#endif
