/* backup_call.h: CALL cairn_backup(), the server side of the backup protocol in
 * base/encoding/backup_wire.h.
 *
 * Only superusers may call it, and not inside a transaction block. A restore runs in the
 * statement's transaction, so it commits only if the statement succeeds. The statement succeeds
 * only after the client has sent the protocol's COMMIT request.
 */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_CALL_H
#define CAIRN_SERVER_BACKUP_BACKUP_CALL_H

#include "server/query/portal/portal.h"

/* Returns true if the statement is CALL cairn_backup(). */
bool backup_call_is(const struct ast_node *stmt);
/* Serves backup or restore requests from the client until a restore is complete or an error ends
 * the statement. */
int backup_call_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

#endif
