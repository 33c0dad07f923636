/* current_lsn.h: the LSN that clients see, and its copy for standbys (recovery/standby.md, SP1).
 *
 * Invariant: a standby that shows an LSN has every commit that was acknowledged before
 * current_lsn_get returned that LSN or a lower one, unless a promotion has lost the commit.
 */
#ifndef CAIRN_SERVER_REPLICATION_CURRENT_LSN_H
#define CAIRN_SERVER_REPLICATION_CURRENT_LSN_H

#include "server/session/session.h"

/* Returns the end of the change journal, or 0 if the cluster has had neither a slot nor an archive
 * for a standby. A standby returns the LSN that it has applied. It fails if the slots of the
 * caller's database need an unavailable group. */
int current_lsn_get(struct task *task, struct sql_node *node, uint32_t db_oid, uint64_t *lsn,
                    struct err *err) MUST_CHECK;
/* Stores the end of the journal for the round of an archive that begins next. If that fails or
 * takes too long, it logs the reason, and the round has the previous LSN. */
void current_lsn_archive(struct task *task, struct sql_node *node);

#endif
