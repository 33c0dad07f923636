/* backup_call.h: CALL cairn_backup(), the node's side of base/encoding/backup_wire.h. For
 * superusers, outside blocks. A restore is the statement's transaction: it commits when the
 * statement ends well, which only COMMIT makes it do. */
#ifndef CAIRN_SERVER_SQL_BACKUP_CALL_H
#define CAIRN_SERVER_SQL_BACKUP_CALL_H

#include "server/sql/run/run.h"

bool backup_call_is(const struct ast_node *stmt);
int backup_call_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

#endif
