/* role_call.h: CALL cairn_set_role(), the old primary's side of a switchover.
 *
 *     'demoted'     Refuses all writes, waits for the commits under way, and stores final_ts.
 *     'handed over', final_ts, successor
 *                   Lets that standby be promoted. It fails if the demotion with this final_ts has
 *                   been undone, or if another cluster may have been promoted.
 *     'replaced' [, generation]
 *                   Records that a standby has been promoted, and demotes a primary at once. It has
 *                   no effect on a cluster that has passed that generation.
 *     'drained', generation
 *                   Stores the final_ts of a cluster that a marker has replaced in that generation.
 *     'applied', generation, successor
 *                   Records that the standby with the marker has every commit up to final_ts.
 *     'primary'     Undoes a demotion, unless the cluster has been handed over or replaced.
 *     'reinstated'  Makes a demoted cluster a primary in any case, because its standby is lost.
 *
 * All arguments are strings. Every call can be repeated. Only superusers may call it, and not
 * inside a transaction block. tests/model/switchover_explorer.c checks the protocol.
 */
#ifndef CAIRN_SERVER_BACKUP_ROLE_CALL_H
#define CAIRN_SERVER_BACKUP_ROLE_CALL_H

#include "server/backup/backup.h"

bool role_call_is(const struct ast_node *stmt);
int role_call_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

#endif
