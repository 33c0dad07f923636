/* lsm_shrinkage.h: estimates by how much recent writes have shortened a tablet's rows.
 *
 * Row counts miss the deletion of a few rows that hold most of the bytes. This module samples the
 * versions outside the last run, and compares each with the version that it supersedes.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SHRINKAGE_H
#define CAIRN_STORAGE_LSM_LSM_SHRINKAGE_H

#include "storage/lsm/lsm.h"

/* Sets *share to the lost bytes relative to all rows in files, both before compression. It runs on
 * the tablet's core, and fails if a file cannot be read. */
MUST_CHECK int lsm_shrinkage_sample(struct task *task, struct lsm *lsm, double *share,
                                    struct err *err);

#endif
