/* kv_database.h: lets a snapshot keep row versions only in its database (transactions.md, R33).
 *
 * The storage layer knows a database only as a number. Wrong numbers can make an old read fail with
 * snapshot_too_old (72000), but cannot change its result.
 */
#ifndef CAIRN_STORAGE_KV_DATABASE_H
#define CAIRN_STORAGE_KV_DATABASE_H

#include "storage/kv.h"

enum { KV_ALL_DATABASES = 0 };

struct kv_database_lookup {
    /* Returns the database of a table, or KV_ALL_DATABASES if the table is shared or unknown. It
     * runs on any core, and must not wait. */
    uint32_t (*find)(void *arg, storage_id table);
    void *arg;
};

/* Must precede kv_node_start. Without a lookup, all tables count as shared. */
void kv_set_database_lookup(struct kv *kv, struct kv_database_lookup lookup);
/* Declares that the transaction reads only this database and shared tables. The default is
 * KV_ALL_DATABASES. A return to it protects only the snapshots that are taken afterwards. */
void kv_txn_set_database(struct kv_txn *txn, uint32_t database);

#endif
