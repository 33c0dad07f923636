/* kv_serial.h: what a SERIALIZABLE transaction promises (transactions.md, V1 to V9). */
#ifndef CAIRN_STORAGE_KV_SERIAL_H
#define CAIRN_STORAGE_KV_SERIAL_H

#include "storage/kv.h"

/* Counts when the snapshot is taken. read_only: it will write nothing that others read. With
 * deferrable too, kv_stmt_begin waits for a snapshot that can take part in no anomaly. */
void kv_txn_declare(struct kv_txn *txn, bool read_only, bool deferrable);

#endif
