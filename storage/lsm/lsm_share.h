/* lsm_share.h: snapshots that other cores can take without a message (transactions.md, R25).
 *
 * Each core has a map of snapshots that the tablets' own cores have left for it. A tablet withdraws
 * its snapshots before it changes its memtables, files or schema. A snapshot in a map is therefore
 * as good as a new one, and keeps nothing alive that the tablet has given up.
 *
 * A map's lock is contended only while a tablet adds or withdraws a snapshot. The design follows
 * the thread-local super versions of RocksDB.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SHARE_H
#define CAIRN_STORAGE_LSM_LSM_SHARE_H

#include "storage/lsm/lsm.h"

/* Leaves a snapshot for the core with this index, and returns the number of counted reads of the
 * one that it replaces. It must be called on the tablet's core. */
uint32_t lsm_share(struct lsm *lsm, uint32_t core_index);
/* Returns a reference to the snapshot that was left for a core, or NULL if there is none or the
 * tablet's core should share a new one. That is also due after some reads with `is_counted`. */
struct lsm_snapshot *lsm_take_shared(struct lsm_node *node, uint32_t core_index,
                                     struct tablet_id id, bool is_counted);
/* Returns whether the snapshot has all versions that a read at `read_ts` needs, under the same
 * major schema version. */
bool lsm_snapshot_serves(const struct lsm_snapshot *snapshot, const struct kv_schema *schema,
                         hlc_time read_ts);

#endif
