/* commit_header.h: begins a change set with the ID and the origin of its transaction. */
#ifndef CAIRN_SERVER_REPLICATION_COMMIT_HEADER_H
#define CAIRN_SERVER_REPLICATION_COMMIT_HEADER_H

#include "server/session/session.h"

/* Follows the last write of a transaction that commits or is prepared. It may assign the
 * transaction's ID, and it advances the session's replication origin. */
int commit_header_add(struct task *task, struct session *s, bool prepares,
                      struct err *err) MUST_CHECK;

#endif
