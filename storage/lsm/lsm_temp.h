/* lsm_temp.h: a tablet without a log, of a storage that dies with its session (storage/kv_temp.h).
 *
 * It is made by lsm_create, read like any other, ended by lsm_drop; it shares the node's memtable
 * budget and block cache, and is flushed and compacted. But no manifest hears of it. Its files lie
 * in the store's temp/, are never synced, and go with their last reader or at the next start.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_TEMP_H
#define CAIRN_STORAGE_LSM_LSM_TEMP_H

#include "storage/kv_temp.h"
#include "storage/lsm/lsm.h"

#define LSM_TEMP_FILE (UINT64_C(1) << 63) /* in the number of such a file */

/* Instead of lsm_write. Gives way while a long row is copied. */
void lsm_temp_write(struct task *task, struct lsm *lsm, const struct lsm_write *write);
/* Before a batch of writes: waits while flushes are behind. 53100: they will stay so. */
int lsm_temp_wait_for_room(struct task *task, struct lsm *lsm, struct err *err) MUST_CHECK;
/* Another tablet with the same versions and this schema. They share the files there are. */
int lsm_temp_fork(struct task *task, struct lsm *lsm, const struct kv_schema *schema,
                  struct lsm **out, struct err *err) MUST_CHECK;

#endif
