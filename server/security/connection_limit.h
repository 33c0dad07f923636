/* connection_limit.h: the limits on client sessions, for both the SQL port and the HTTP port. */
#ifndef CAIRN_SERVER_SECURITY_CONNECTION_LIMIT_H
#define CAIRN_SERVER_SECURITY_CONNECTION_LIMIT_H

#include "server/session/session.h"

/* Checks a new session against superuser_reserved_connections and the limits of its role and its
 * database. Fails with too_many_connections (53300), or with object_not_in_prerequisite_state
 * (55000) if the database accepts no connections. */
MUST_CHECK int connection_limit_check(struct task *task, const struct session *s, struct err *err);

#endif
