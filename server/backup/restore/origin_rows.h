/* origin_rows.h: the replication origins in backups and standbys.
 *
 * The origins and the state of subscriptions are one range of keys in the table of jobs. A backup
 * has that range as the table BACKUP_ORIGINS, without the control and status rows of subscriptions.
 * A position is thus restored as of the same time as the rows that committed with it.
 * The range also has the LSN for standbys (job_archive.h), and the images of prepared
 * transactions (prepared_image.h).
 * Every file from BACKUP_FIRST_WITH_ORIGINS on has the table, even if the cluster has none.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_ORIGIN_ROWS_H
#define CAIRN_SERVER_BACKUP_RESTORE_ORIGIN_ROWS_H

#include "base/encoding/history.h"
#include "server/job/job_store.h"

/* Makes the request for a first page begin at the origins. It then points into `key`. */
void origin_rows_narrow(struct history_range *range, struct buf *key);
/* Adds to `page` what a backup copies of the page `read`, and moves `range` past `read`. Returns
 * false if the caller must read on, because only the last page may be empty. */
bool origin_rows_select(const struct buf *read, struct history_range *range, struct buf *key,
                        struct buf *page);

/* Deletes the range. `are_copied` records that a standby gets the rows of its primary instead. */
int origin_rows_clear(struct job_txn *t, bool are_copied, struct err *err) MUST_CHECK;
/* Reads what origin_rows_clear has recorded, in a transaction of its own. */
int origin_rows_are_copied(struct task *task, struct sql_node *node, bool *out,
                           struct err *err) MUST_CHECK;

#endif
