/* backup_merge.h: a shard's rows at a moment, in key order, out of its runs in a backup.
 *
 * Of each key the newest version at or below the moment counts. Memory is a block for each of at
 * most BACKUP_MERGE_WAYS runs: where there are more, as after days of archiving, the changes are
 * first merged into longer runs in a nameless file in $TMPDIR.
 */
#ifndef CAIRN_CLIENT_BACKUP_MERGE_H
#define CAIRN_CLIENT_BACKUP_MERGE_H

#include "client/backup/backup_file.h"

enum { BACKUP_MERGE_WAYS = 64 };

struct backup_merge;

/* newest: backup_chain_run's. */
int backup_merge_open(const struct backup_run *newest, hlc_time moment, struct backup_merge **out,
                      struct err *err) MUST_CHECK;
/* *row: a PUT, good until the next call; NULL at the end. */
int backup_merge_next(struct backup_merge *m, const struct history_version **row,
                      struct err *err) MUST_CHECK;
void backup_merge_close(struct backup_merge *m); /* NULL is fine */

#endif
