/* lsm_ingest.h: adds the files of one tablet to another tablet without rewriting them.
 *
 * The only I/O is one manifest edit. It assigns each file to its new tablet together with a
 * `stamp`, a timestamp that overrides the timestamps of all rows in the file. The stamp is applied
 * whenever a block is read (sst_file_stamp), so scans and compactions need no special handling. The
 * output of a compaction is an ordinary file.
 *
 * For the rules about the applied log index (manifest.h), an ingestion is a write that is flushed
 * immediately. The same edit records that the tablet's files contain everything up to the ingesting
 * log entry. Log replay, Raft snapshots and repair therefore need no special case for it.
 */
#ifndef CAIRN_STORAGE_LSM_TRANSFER_LSM_INGEST_H
#define CAIRN_STORAGE_LSM_TRANSFER_LSM_INGEST_H

#include "storage/lsm/lsm.h"

/* Adds the files of `from` to `lsm`, as if the log entry `index` had written their rows at
 * timestamp `ts`. `from` keeps its files too. Waits for the manifest write. An error is fatal for
 * the store.
 *
 * Both tablets must belong to the calling core and must not be written to or dropped during the
 * call. `lsm` must have been flushed. `from` must have the same key columns and at most one version
 * of each key, and that version must be newer than all versions of the key in `lsm`.
 */
int lsm_ingest_files(struct task *task, struct lsm *lsm, struct lsm *from, hlc_time ts,
                     uint64_t index, struct err *err) MUST_CHECK;

#endif
