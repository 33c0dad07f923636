/* kv_export.h: shares one snapshot among transactions on any nodes (pg_export_snapshot).
 *
 * The exporting transaction keeps the snapshot, and an importer requests it from the exporter's
 * gateway (the node that runs the exporting session). Clients see only a snapshot identifier and
 * never supply a timestamp.
 */
#ifndef CAIRN_STORAGE_KV_EXPORT_H
#define CAIRN_STORAGE_KV_EXPORT_H

#include "storage/kv.h"

struct kv_export {
    struct kv_txn_id txn;
    uint32_t number; /* Numbers the exports of the transaction, starting at 1. */
};

/* Exports the snapshot of a transaction that has begun at least one statement. Under READ COMMITTED
 * it takes a new snapshot and exports that. `realm` is an opaque tag, and kv_import accepts the
 * snapshot only if it is given the same tag. */
int kv_export(struct task *task, struct kv_txn *txn, uint32_t realm, struct kv_export *out,
              struct err *err) MUST_CHECK;

enum kv_import { KV_IMPORTED, KV_IMPORT_UNKNOWN, KV_IMPORT_OTHER_REALM };
/* Imports an exported snapshot into a REPEATABLE READ transaction that has no snapshot yet. *result
 * is KV_IMPORT_UNKNOWN if the snapshot does not exist or its exporter has ended, and
 * KV_IMPORT_OTHER_REALM if it was exported with a different `realm`. */
int kv_import(struct task *task, struct kv_txn *txn, const struct kv_export *exported,
              uint32_t realm, enum kv_import *result, struct err *err) MUST_CHECK;

#endif
