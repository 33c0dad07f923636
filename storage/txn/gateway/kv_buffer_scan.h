/* kv_buffer_scan.h: answers a scan of one key from the transaction's buffered writes
 * (transactions.md, W11).
 *
 * A group's buffer holds the transaction's newest writes there, without any that were rolled back.
 * The last of them that a statement can see therefore decides the row, whatever the snapshot is.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_BUFFER_SCAN_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_BUFFER_SCAN_H

#include "storage/txn/gateway/kv_scan.h"

/* Returns true if the buffer has answered the newly routed scan, which then sends no request. */
bool kv_buffer_scan_answer(struct kv_scan *scan);

#endif
