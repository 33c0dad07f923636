/* kv_serial.h: declares a SERIALIZABLE transaction READ ONLY or DEFERRABLE (transactions.md, V1 to
 * V9). */
#ifndef CAIRN_STORAGE_KV_SERIAL_H
#define CAIRN_STORAGE_KV_SERIAL_H

#include "storage/kv.h"

/* Sets the transaction's modes, which take effect when it acquires its snapshot. `read_only`
 * promises that it writes nothing that other transactions can read. If `deferrable` is also set,
 * kv_stmt_begin waits for a safe snapshot, which cannot be part of a serialization anomaly. */
void kv_txn_declare(struct kv_txn *txn, bool read_only, bool deferrable);

#endif
