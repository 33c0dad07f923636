/* lsm_temp.h: unlogged tablets for temporary tables, which last only as long as their session
 * (storage/kv_temp.h).
 *
 * Such a tablet is created with lsm_create, read like any other, and deleted with lsm_drop. It
 * shares the node's memtable budget and block cache, and it is flushed and compacted, but it is not
 * recorded in the manifest. Its files are in the store's temp/ directory and are never synced. They
 * are deleted when their last reader releases them, or at the next startup.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_TEMP_H
#define CAIRN_STORAGE_LSM_LSM_TEMP_H

#include "storage/kv_temp.h"
#include "storage/lsm/lsm.h"

/* This bit is set in the file numbers of temporary tablets. */
#define LSM_TEMP_FILE (UINT64_C(1) << 63)

/* Writes one row version to a temporary tablet, in place of lsm_write. Yields while it copies a
 * long row. */
void lsm_temp_write(struct task *task, struct lsm *lsm, const struct lsm_write *write);
/* Applies backpressure before a batch of writes, by waiting while flushes are behind. Fails with
 * disk_full (53100) if they cannot catch up because the disk is full. */
int lsm_temp_wait_for_room(struct task *task, struct lsm *lsm, struct err *err) MUST_CHECK;
/* Creates a new tablet with the same row versions as `lsm` and the given schema. The two tablets
 * share the existing files. */
int lsm_temp_fork(struct task *task, struct lsm *lsm, const struct kv_schema *schema,
                  struct lsm **out, struct err *err) MUST_CHECK;

#endif
