/* lsm_purge.h: decides when a tablet is purged of its dead rows.
 *
 * A purge flushes the memtable and merges all runs into the last one, in the background. It leaves
 * the files of the last run alone that it would not change. It starts when scans have wasted more
 * work than it costs, when the horizon or the gaps let it free a quarter of the tablet, when an
 * idle tablet may shrink by a sixth, or for VACUUM. A purge that the horizon starts for dead rows
 * is partial: it skips the key ranges with few changes (lsm_step_is_sparse). All functions run on
 * the tablet's core and never wait.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_PURGE_H
#define CAIRN_STORAGE_LSM_LSM_PURGE_H

#include "storage/lsm/lsm.h"

enum { LSM_PURGE_BYTES_MIN = 4096 }; /* A tablet below one disk page has no space to return. */

/* Returns the horizon at which a purge drops all dead rows, or 0 if they are too few for VACUUM. */
hlc_time lsm_purge_horizon(const struct lsm *lsm);
/* Starts a purge, unless the tablet has a corrupt file. */
void lsm_purge_start(struct lsm *lsm, bool rewrites_all_files);
/* Starts a flush for a VACUUM that needs no purge, unless the memtable is small. Otherwise the work
 * that a load has left behind would be done later, beside the first queries. */
void lsm_purge_start_flush(struct lsm *lsm);
/* Starts the flush, compaction or purge that pays for a tablet without recent writes. Each replica
 * calls it every few seconds (lsm_set.h), because the files of replicas differ. */
void lsm_purge_if_idle(struct lsm *lsm);

enum lsm_purge_state { LSM_PURGE_DONE, LSM_PURGE_RUNNING, LSM_PURGE_NO_SPACE };
enum lsm_purge_state lsm_purge_state(const struct lsm *lsm);

#endif
