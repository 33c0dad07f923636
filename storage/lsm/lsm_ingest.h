/* lsm_ingest.h: the files of one tablet become those of another, as they are.
 *
 * Nothing is read or written but one edit of the manifest. It names each file for its new tablet
 * with a *stamp*: the timestamp that all its rows have from now on, whatever the file says. Who
 * reads a block gets it with the stamp put in (sst_file_stamp), so neither scans nor compactions
 * know of it; what a compaction writes is an ordinary file.
 *
 * To the contract of the applied index (manifest.h) an adoption is a write that is flushed at once:
 * the same edit says that the tablet's files hold everything up to its entry. So replay, snapshots
 * and mending need no rule of their own for it.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_INGEST_H
#define CAIRN_STORAGE_LSM_LSM_INGEST_H

#include "storage/lsm/lsm.h"

/* What `from` has in files is in `lsm` too afterwards, at ts, as written by the entry `index`;
 * `from` keeps it. Both belong to the calling core and are not written to or dropped meanwhile.
 * `lsm` has been flushed. `from` has the same key, one version of each, and that is newer than all
 * of the same key in `lsm`. Waits for the manifest; an error is fatal for the store. */
int lsm_adopt(struct task *task, struct lsm *lsm, struct lsm *from, hlc_time ts, uint64_t index,
              struct err *err) MUST_CHECK;

#endif
