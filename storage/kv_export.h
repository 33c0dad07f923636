/* kv_export.h: one snapshot for several transactions, on any nodes (pg_export_snapshot).
 *
 * The exporter keeps it, and is asked for it: no client ever names a timestamp.
 */
#ifndef CAIRN_STORAGE_KV_EXPORT_H
#define CAIRN_STORAGE_KV_EXPORT_H

#include "storage/kv.h"

struct kv_export {
    struct kv_txn_id txn;
    uint32_t number; /* within it, from 1 */
};

/* Of a transaction that has begun a statement; under READ COMMITTED a snapshot of this moment.
 * realm: who imports has to name the same. */
int kv_export(struct task *task, struct kv_txn *txn, uint32_t realm, struct kv_export *out,
              struct err *err) MUST_CHECK;

enum kv_import { KV_IMPORTED, KV_IMPORT_UNKNOWN, KV_IMPORT_OTHER_REALM };
/* Into a REPEATABLE READ transaction that has no snapshot yet. UNKNOWN: also when the exporter has
 * ended. */
int kv_import(struct task *task, struct kv_txn *txn, const struct kv_export *exported,
              uint32_t realm, enum kv_import *result, struct err *err) MUST_CHECK;

#endif
