/* backup_merge.h: merges a shard's runs in a backup to produce its rows at a point in time, in key
 * order.
 *
 * For each key, the merge uses the newest version at or before that time. It needs memory for one
 * block of each run, and reads at most BACKUP_MERGE_WAYS runs at once. If there are more, as after
 * days of archiving, the runs of changes are first merged into longer runs in an unnamed file in
 * $TMPDIR.
 */
#ifndef CAIRN_CLIENT_BACKUP_MERGE_H
#define CAIRN_CLIENT_BACKUP_MERGE_H

#include "client/backup/backup_file.h"

enum { BACKUP_MERGE_WAYS = 64 };

struct backup_merge;

/* Opens a merge of a shard's rows as of `moment`. `newest` is the result of backup_chain_run. */
int backup_merge_open(const struct backup_run *newest, hlc_time moment, struct backup_merge **out,
                      struct err *err) MUST_CHECK;

/* Acts as backup_merge_open, but may leave out the rows below `key`, or return outdated ones. */
int backup_merge_open_from(const struct backup_run *newest, hlc_time moment, struct buf_reader key,
                           struct backup_merge **out, struct err *err) MUST_CHECK;

struct backup_merge_range {
    hlc_time known; /* Only the runs of later rounds are read. */
    hlc_time floor; /* Only newer versions are returned. */
    hlc_time ts;
};

/* Opens a merge that returns deletions too. `newest` may be NULL. */
int backup_merge_open_changes(const struct backup_run *newest, struct backup_merge_range range,
                              struct backup_merge **out, struct err *err) MUST_CHECK;
/* Sets *row to the next version, or to NULL at the end. It is valid until the next call. */
int backup_merge_next(struct backup_merge *m, const struct history_version **row,
                      struct err *err) MUST_CHECK;
void backup_merge_close(struct backup_merge *m); /* Accepts NULL. */

#endif
