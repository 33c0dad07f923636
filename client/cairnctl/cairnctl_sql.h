/* cairnctl_sql.h: opens a SQL connection to a node, for the commands that change or copy data.
 *
 * An address such as 127.0.0.1 may lead to a different cluster from this machine. The caller must
 * therefore check the cluster ID in the first response.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SQL_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SQL_H

#include "base/config/tool_session.h"
#include "client/cairnctl/cairnctl_cluster.h"

/* Opens an administrative session (base/config/tool_session.h) as $PGUSER in `database`, or in
 * $PGDATABASE if `database` is NULL. Both default to "cairn". The node's SQL address must be known.
 * The caller checks PQstatus and calls PQfinish. */
struct pg_conn *ctl_sql_connect(const struct ctl_cluster *c, const struct ctl_node *node,
                                const char *database);
/* Acts as ctl_sql_connect, but with other startup options, such as TOOL_SESSION_DATA. */
struct pg_conn *ctl_sql_connect_with(const struct ctl_cluster *c, const struct ctl_node *node,
                                     const char *database, const char *options);

#endif
