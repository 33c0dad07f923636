/* portal_snapshot.h: chooses the snapshot with which a portal's statement reads. */
#ifndef CAIRN_SERVER_SQL_RUN_PORTAL_SNAPSHOT_H
#define CAIRN_SERVER_SQL_RUN_PORTAL_SNAPSHOT_H

#include "server/sql/run/run.h"

/* Begins the portal's statement in the storage layer and fills p->read. The caller sets
 * *is_provisional if the statement will run at once and can be retried. The flag stays set only if
 * the snapshot is provisional, and the caller must then call exec_defer_snapshot. Fails with
 * KV_RETRY_GATE if a table lock is in the way. */
int portal_begin_reading(struct task *task, struct session *s, struct portal *p,
                         bool *is_provisional, struct err *err) MUST_CHECK;

#endif
