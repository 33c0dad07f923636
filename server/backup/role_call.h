/* role_call.h: CALL cairn_set_role(), the old primary's side of a switchover.
 *
 *     'demoted'     Refuses all writes, waits for the commits under way, and stores final_ts.
 *     'replaced'    Records that a standby may have been promoted. A primary is demoted at once.
 *     'primary'     Undoes a demotion, unless the cluster has been replaced.
 *     'reinstated'  Makes a demoted cluster a primary in any case, because its standby is lost.
 *
 * A second argument must equal final_ts, so that a command cannot hand over on the strength of an
 * earlier demotion that has been undone since. Every call can be repeated. Only superusers may call
 * it, and not inside a transaction block. tests/model/switchover_explorer.c checks the protocol.
 */
#ifndef CAIRN_SERVER_BACKUP_ROLE_CALL_H
#define CAIRN_SERVER_BACKUP_ROLE_CALL_H

#include "server/backup/backup.h"

bool role_call_is(const struct ast_node *stmt);
int role_call_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

#endif
