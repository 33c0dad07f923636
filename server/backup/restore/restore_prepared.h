/* restore_prepared.h: the prepared transactions of a backup (prepared_image.h) in a restore.
 *
 * A whole cluster keeps them. Any other restore makes a copy of the tables, which the transaction
 * manager does not know, so it loses the transactions that have written to these tables.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_PREPARED_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_PREPARED_H

#include "server/backup/restore/restore.h"

/* Adds the losses to the plan of a database, a schema or tables. */
void restore_prepared_plan(struct restore_plan *p);
/* Adapts the images that the transaction of a whole cluster has received to the restored rows and
 * indexes. It deletes those that cannot be adapted, and adds them to the plan's losses. */
int restore_prepared_adapt(struct restore *r, struct err *err) MUST_CHECK;

#endif
