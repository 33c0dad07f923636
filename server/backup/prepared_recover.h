/* prepared_recover.h: prepares the transactions of a restore or a promotion again, from their
 * images (transactions.md, K9).
 *
 *     the restore or the promotion commits with a mark ──> prepare each image ──> remove the mark
 *
 * While the mark is set (planner/catalog/cluster_mark.h), the nodes refuse writes, so no
 * session can take a row that an image locks. An image is read under the lock on its name, and
 * stays until its transaction ends. Any node can therefore continue after a failure, and none
 * prepares a transaction twice.
 *
 * backup.h declares the functions that run the recovery.
 */
#ifndef CAIRN_SERVER_BACKUP_PREPARED_RECOVER_H
#define CAIRN_SERVER_BACKUP_PREPARED_RECOVER_H

#include "server/schema/common/ddl_int.h"

/* Sets the mark in the transaction, if the transaction sees any image. */
int prepared_recover_schedule(struct ddl *d, struct err *err) MUST_CHECK;
/* Runs a superuser's ROLLBACK PREPARED of a transaction that has only its image yet. `err` has the
 * error of the missing transaction, which is returned if there is no such image either. */
int prepared_recover_give_up(struct task *task, struct session *s, struct bytes_view name,
                             struct err *err) MUST_CHECK;
/* If the cluster is a standby, releases the transactions that it had prepared as a primary, and
 * leaves their images to the follower. The transaction must have locked the standby's head. */
int prepared_recover_discard(struct ddl *d, struct err *err) MUST_CHECK;

#endif
