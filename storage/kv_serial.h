/* kv_serial.h: the calls that only SERIALIZABLE transactions need (transactions.md, V1 to V9). */
#ifndef CAIRN_STORAGE_KV_SERIAL_H
#define CAIRN_STORAGE_KV_SERIAL_H

#include "storage/kv.h"

/* Sets the transaction's modes, which take effect when it acquires its snapshot. `read_only`
 * promises that it writes nothing that other transactions can read. If `deferrable` is also set,
 * kv_stmt_begin waits for a safe snapshot, which cannot be part of a serialization anomaly. */
void kv_txn_declare(struct kv_txn *txn, bool read_only, bool deferrable);

/* Makes a SERIALIZABLE `read` count as a read of the whole table, in all its groups. It takes the
 * arguments of kv_scan_open, and fails as a scan does. */
int kv_predicate_lock_table(struct task *task, struct kv *kv, struct kv_txn *txn,
                            const struct kv_read *read, const struct kv_schema *table,
                            struct err *err) MUST_CHECK;

#endif
